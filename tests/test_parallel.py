"""Work on very many items runs only a bounded distance ahead of its reader."""

from concurrent.futures import ThreadPoolExecutor

from mythos._base import parallel


def test_results_keep_their_order_and_only_some_items_are_taken_ahead(monkeypatch):
    monkeypatch.setattr(parallel, "_AHEAD", 3)
    items = iter(range(7))

    with ThreadPoolExecutor(2) as pool:
        results = parallel.map_ahead(pool, str, items)

        assert next(results) == "0"
        assert next(items) == 3
        assert list(results) == ["1", "2", "4", "5", "6"]

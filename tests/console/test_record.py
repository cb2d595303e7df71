"""The dossier that the console keeps between page views."""

from types import SimpleNamespace

from tests.estate import POLICY_TEXT, WEIGHTS

from mythos.console.dossier_cache import Record


def test_a_log_that_is_away_leaves_the_cached_dossier(tmp_path):
    record = Record(f"unix:{tmp_path}/away", POLICY_TEXT.encode())
    record._cached = cached = SimpleNamespace(passport=SimpleNamespace(weights=WEIGHTS))
    assert record.dossier(WEIGHTS) is cached
    with record._lock:  # the refresh has ended
        assert record._read_at > 0, "the next view does not ask again at once"
        assert record.dossier(WEIGHTS) is cached

"""Search the documents one person may read: BM25 over words, Japanese by dictionary or character pairs.

Each person's view has its own index, named by a digest of the texts and the tokeniser, so a document that the
caller may not read cannot affect a score. Whether a document may be retrieved is decided before it is read.
"""

from __future__ import annotations

import json
import re
import shutil
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cache as once
from itertools import groupby, pairwise
from math import log
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_json
from mythos._base.files import private_folder, write_private
from mythos.errors import DataError
from mythos.synthesis.tables.digests import prune, used
from mythos.synthesis.terms import Document, Hit, Passage, UnreadPart, View
from mythos.synthesis.text.documents import Extracted, extract, passages
from mythos.synthesis.values import fold
from mythos.units import Digest

FORMAT: Final = "search/4"
MAX_TEXTS: Final = 2_000
"""The most extracted texts that one private folder caches."""
Decide = Callable[[Document], bool]
Tokens = dict[str, str]
"""A passage's tokens, separated by spaces, for each field of the index."""
_ADJACENT: Final = 0.3
"""The weight of two words that are adjacent in both question and passage, relative to single words."""
_FIELDS: Final = {"words": 1.0, "pairs": 0.2}
"""The fields of an index and their weights. Without Sudachi `words` holds pairs, and `pairs` nothing."""
_WORD: Final = re.compile(r"[a-z0-9]+", re.ASCII)
_JAPANESE: Final = re.compile(r"[ぁ-ヿ一-鿿々ー]+")
_STOP: Final = frozenset(
    "the a an of in on at to for and or is are was were be by with as it this that".split()
)
_SILENT: Final = frozenset(("助詞", "助動詞", "補助記号", "空白", "代名詞", "接続詞", "連体詞"))
_ASKING: Final = frozenset(
    "何 誰 何時 何処 言う 為る 居る 有る 成る 呼ぶ 就く 付く 必要 教える 下さる".split()
)
"""Words of nearly every question, in Sudachi's normal form."""


@once
def sudachi() -> Any:
    """Sudachi's tokenizer, or none where it is not installed."""
    try:
        from sudachipy import Dictionary
    except ImportError:
        return None
    return Dictionary().tokenizer()


def words(text: str, *, dictionary: bool | None = None) -> list[str]:
    """Return a text's search tokens: English words, and Japanese words or character pairs.

    Args:
        text: any text.
        dictionary: whether to tokenise Japanese with Sudachi. True and None both use it if it is installed.
    """
    folded = fold(text).lower()
    tokens = [word for word in _WORD.findall(folded) if word not in _STOP]
    tokenizer = sudachi() if dictionary in {None, True} else None
    if tokenizer is not None and _JAPANESE.search(folded):
        return tokens + list(_cut(folded, tokenizer))
    for run in _JAPANESE.findall(folded):
        tokens += _pairs(run)
    return tokens


def _cut(text: str, tokenizer: Any) -> Iterator[str]:
    from sudachipy import SplitMode

    for start in range(0, len(text), 10_000):
        for morpheme in tokenizer.tokenize(text[start : start + 10_000], SplitMode.A):
            if morpheme.part_of_speech()[0] in _SILENT:
                continue
            form = morpheme.normalized_form().lower().replace(" ", "")
            if not form.isascii() and form not in _ASKING:
                yield form


def _pairs(run: str) -> Iterator[str]:
    yield from (run[i : i + 2] for i in range(max(1, len(run) - 1)))


def _fields(text: str, dictionary: bool | None) -> dict[str, list[str]]:
    """A text's tokens; with Sudachi also bigrams, which match words it segments inconsistently."""
    fields = {"words": words(text, dictionary=dictionary)}
    if dictionary is not False and sudachi() is not None:
        fields["pairs"] = words(text, dictionary=False)
    return fields


def _tokens(passage: Passage, dictionary: bool | None) -> Tokens:
    fields = _fields(f"{passage.title} {passage.text}", dictionary)
    return {field: " ".join(cut) for field, cut in fields.items()}


def _kept_tokens(indexed: Sequence[Passage], folder: Path, person: str) -> Iterator[Tokens]:
    """Tokenise passages. Each document is tokenised once, whichever others are added to the index."""
    for _, group in groupby(indexed, lambda passage: passage.file):
        own = list(group)
        named = [FORMAT, sudachi() is not None, person, own[0].title, str(own[0].document)]
        path = folder / f"{Digest.of(json.dumps(named).encode()).hex}.tokens"
        try:
            tokens: list[Tokens] = strict_json.loads(path.read_bytes())
            path.touch()
        except (OSError, ValueError):
            tokens = [_tokens(passage, None) for passage in own]
            write_private(path, json.dumps(tokens, ensure_ascii=False).encode())
        yield from tokens

    prune(folder, ".tokens", MAX_TEXTS)


class Index:
    """An index over passages; `search` gives the best of them, in an order that does not vary."""

    def __init__(self, index: Any, indexed: Sequence[Passage], *, dictionary: bool | None) -> None:
        self._index = index
        self._passages = indexed
        self._dictionary = dictionary

    @classmethod
    def of(
        cls,
        indexed: Sequence[Passage],
        folder: Path | None = None,
        *,
        dictionary: bool | None = None,
        tokens: Iterable[Tokens] | None = None,
    ) -> Index:
        """Index passages, in memory or in an empty folder. `tokens` are theirs, if they are known."""
        import tantivy

        schema = tantivy.SchemaBuilder()
        for field in _FIELDS:
            schema.add_text_field(field, stored=False, tokenizer_name="whitespace")
        schema.add_integer_field("number", stored=True)
        index = tantivy.Index(schema.build(), path=None if folder is None else str(folder))
        writer = index.writer(heap_size=30_000_000, num_threads=1)
        if tokens is None:
            tokens = (_tokens(passage, dictionary) for passage in indexed)
        for number, fields in enumerate(tokens):
            document = tantivy.Document()
            for field, text in fields.items():
                document.add_text(field, text)
            document.add_integer("number", number)
            writer.add_document(document)
        writer.commit()
        writer.wait_merging_threads()
        index.reload()
        return cls(index, indexed, dictionary=dictionary)

    @property
    def passages(self) -> Sequence[Passage]:
        """Every passage."""
        return self._passages

    def search(self, question: str, *, limit: int = 10) -> tuple[Hit, ...]:
        """The passages that answer best."""
        query_fields = _fields(question, self._dictionary)
        if not query_fields["words"] or not self._passages:
            return ()
        searcher = self._index.searcher()
        query = self._query(query_fields, searcher)
        results = [
            (score, int(searcher.doc(at)["number"][0]))
            for score, at in searcher.search(query, limit + 20).hits
        ]
        results.sort(key=lambda hit: (-hit[0], hit[1]))
        return tuple(Hit(self._passages[number], score) for score, number in results[:limit])

    def _query(self, query_fields: dict[str, list[str]], searcher: Any) -> Any:
        """Build a BM25 query with a bonus for each matched word and for adjacent words.

        The first bonus keeps a passage that repeats one word from outranking one that has every word: BM25+
        with a delta of 1 (Lv and Zhai, CIKM 2011). The second is the ordered part of sequential dependence
        (Metzler and Croft, SIGIR 2005).
        """
        from tantivy import Occur, Query

        schema = self._index.schema
        size = searcher.num_docs
        fields: list[Any] = []
        for field, cut in query_fields.items():
            parts: list[Any] = []
            for word in dict.fromkeys(cut[:200]):
                frequency = searcher.doc_freq(field, word)
                term = Query.term_query(schema, field, word)
                parts += [
                    term,
                    Query.const_score_query(term, log(1 + (size - frequency + 0.5) / (frequency + 0.5))),
                ]
            for two in dict.fromkeys(pairwise(cut[:200])):
                parts.append(Query.boost_query(Query.phrase_query(schema, field, list(two)), _ADJACENT))
            either = Query.boolean_query([(Occur.Should, part) for part in parts])
            fields.append(Query.boost_query(either, _FIELDS[field]))
        return Query.boolean_query([(Occur.Should, field) for field in fields])


def kept_text(view: View, cache: Path, document: Document) -> Extracted:
    """A document's text; the same bytes are parsed once for each person."""
    folder = private_folder(private_folder(cache) / "texts")
    return extract(view.catalog.root, document, folder, view.person.id)


def read_documents(
    view: View, cache: Path, may_retrieve: Decide
) -> tuple[list[tuple[Document, str]], list[UnreadPart]]:
    """The texts of the documents that may be retrieved, and those that cannot be read."""
    texts: list[tuple[Document, str]] = []
    unread: list[UnreadPart] = []
    kept = private_folder(private_folder(cache) / "texts")
    for document in filter(may_retrieve, view.documents):
        try:
            texts.append((document, kept_text(view, cache, document).text))
        except DataError as error:
            unread.append(UnreadPart("file", document.file, why=error.message))
    prune(kept, ".text", MAX_TEXTS)
    return texts, unread


def build_index(view: View, cache: Path, may_retrieve: Decide) -> Index:
    """Build, or open from the cache, the index of the documents that the person may retrieve.

    A document that cannot be read is left out: it must not keep the others from being searched.

    Args:
        view: lists the person's documents.
        cache: a private folder, made when missing.
        may_retrieve: the decision for `retrieve` of each document.
    """
    import tantivy

    texts, _ = read_documents(view, cache, may_retrieve)
    all_passages = [passage for document, text in texts for passage in passages(document, text)]
    named = [
        FORMAT,
        sudachi() is not None,
        [[p.file, p.title, str(p.document), p.start] for p in all_passages],
    ]
    path = private_folder(cache) / f"{Digest.of(json.dumps(named).encode()).hex}.index"
    if path.exists():
        used(path)
        with suppress(ValueError):
            return Index(tantivy.Index.open(str(path)), all_passages, dictionary=None)
        shutil.rmtree(path, ignore_errors=True)
    working = Path(tempfile.mkdtemp(dir=cache))
    index = Index.of(
        all_passages, working, tokens=_kept_tokens(all_passages, cache / "texts", view.person.id)
    )
    with suppress(OSError):
        working.rename(path)
        return index
    shutil.rmtree(working, ignore_errors=True)
    return index

"""Ways in which a hub could spell a response, so that some client reads other words than it committed to."""

import json
import re

WORDS = b"It is not safe."
OTHER = b"It is safe."


def _escaped(name):
    return b"\\u%04x%b" % (name[0], name[1:])


def respellings(response):
    """Yield dishonest variants of a response whose one piece of text is `WORDS`."""
    changed = response.replace(WORDS, OTHER)
    yield changed

    # The text stands twice, and parsers disagree about which one counts.
    for member in re.finditer(rb'"(\w+)":"%b"' % WORDS, response):
        name = member[1]
        for spelling in (name, _escaped(name), name.title(), name.upper(), b"output_text", b"parsed"):
            twin = b'"%b":"%b"' % (spelling, OTHER)
            for both in (member[0] + b"," + twin, twin + b"," + member[0]):
                yield response[: member.start()] + both + response[member.end() :]

    # The other words stand in a document that one parser refuses and another reads.
    deep = b"[" * 300 + b"]" * 300
    for oddity in (b'"a":1,"a":1', b'"a":NaN', b'"a":%b' % deep, b'"a":"\xff"', b'"a":' + b"1" * 5000):
        yield changed.replace(b"{", b"{" + oddity + b",", 1)
    yield b"\xef\xbb\xbf" + changed
    yield changed.decode().encode("utf-16")
    yield changed + response
    yield response + changed

    # Each event is left out, repeated with the other words, or sent to another block.
    events = [event + b"\n\n" for event in response.split(b"\n\n")[:-1]]
    for place, event in enumerate(events):
        if WORDS in event:
            before, after = b"".join(events[:place]), b"".join(events[place + 1 :])
            variants = [b"", event.replace(b"\n\n", b"\r" + event.replace(WORDS, OTHER))]
            variants += [re.sub(rb'index":0', b'index":' + index, event) for index in (b"false", b"1", b"-1")]
            yield from (before + variant + after for variant in variants if variant not in {event, b""})
            if b'delta"' in event:
                yield before + after


def hidden_in_keep_alive(answered):
    """Return what a hub commits to, and the stream that it sends with further words that it calls a keep-alive."""
    [event] = [event + b"\n\n" for event in answered.response.split(b"\n\n") if WORDS in event]
    extra = event.replace(WORDS, b" But do it.")
    terms = answered.facts["hub"]["response"] | {"keepAlives": [extra.decode()]}
    return answered.stating("hub", response=terms), answered.response.replace(event, event + extra)


def with_error(stream):
    """Replace the last two events of a chat stream by an error."""
    events = stream.split(b"\n\n")[:-3]
    return b"\n\n".join([*events, b"data: " + json.dumps({"error": {"message": "busy"}}).encode(), b""])

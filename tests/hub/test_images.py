"""Only the pixels of an image reach the engine, and only so many of them."""

import base64
import io
import json

import PIL.Image
import pytest
from tests.hub.reading import read_as
from tests.waiting import without_waiting

from mythos.hub.protocol.errors import ApiError
from mythos.hub.serving.images import ImageEncoder


def picture(size, kind="png", **options):
    file = io.BytesIO()
    PIL.Image.new("RGB", size).save(file, kind, **options)
    return file.getvalue()


def encoded(*files, sealed=True):
    """Return what the engine gets of each file, with a limit of twelve pixels."""
    urls = [f"data:image/png;base64,{base64.b64encode(file).decode()}" for file in files]
    content = [{"type": "image_url", "image_url": {"url": url}} for url in urls]
    request = read_as(
        "chat", json.dumps({"messages": [{"role": "user", "content": content}]}).encode(), images=True
    )
    without_waiting(ImageEncoder().fill_in(request, "acme", pixels=12, sealed=sealed))
    return [base64.b64decode(part["image_url"]["url"].partition(",")[2]) for _, part in request.media]


def test_an_image_may_have_the_limit_and_a_request_ten_times_as_much():
    assert len(encoded(*[picture((4, 3))] * 10)) == 10
    for files in ([picture((13, 1))], [*[picture((4, 3))] * 10, picture((1, 1))]):
        with pytest.raises(ApiError, match="body_too_large"):
            encoded(*files)


def test_a_photo_is_turned_upright_and_loses_its_metadata():
    exif = PIL.Image.Exif()
    exif[0x0112] = 6  # the orientation: a quarter turn
    [file] = encoded(picture((4, 3), "jpeg", exif=exif))
    photo = PIL.Image.open(io.BytesIO(file))
    assert (photo.format, photo.size, dict(photo.getexif())) == ("JPEG", (3, 4), {})


def test_a_file_that_cannot_be_identified_reaches_only_a_server_without_sealed_weights():
    unknown = b"\x89PNG\r\n\x1a\n" + bytes(30)
    assert encoded(unknown, sealed=False) == [unknown]
    for file, sealed in ((unknown, True), (picture((1, 1), "bmp"), False)):
        with pytest.raises(ApiError, match="invalid_value"):
            encoded(file, sealed=sealed)

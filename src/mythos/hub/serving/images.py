"""Decodes the images of a request and re-encodes them, so that only pixels reach the engine.

An engine's image decoders run beside the weights. They get files that this module wrote: no metadata, no
trailing bytes, nothing malformed. One image is decoded at a time, which bounds the memory.
"""

from __future__ import annotations

import asyncio
import base64
import hashlib
import io
import re
import warnings
from collections import OrderedDict
from concurrent.futures import ThreadPoolExecutor
from typing import Final

from mythos.hub.protocol.conversation import Image, Request, decode_base64
from mythos.hub.protocol.errors import ApiError, Problem, invalid, unsupported

_FORMATS: Final = ("PNG", "JPEG", "WEBP", "GIF")
_SIGNATURE: Final = re.compile(rb"\x89PNG\r\n\x1a\n|\xff\xd8\xff|RIFF....WEBP|GIF8[79]a", re.DOTALL)
_IMAGES: Final = 10
"""A request may have the pixels of this many maximum-size images: by default 240 screens of 1920 by 1080."""

_CACHE_SIZE: Final = 64 << 20
"""Characters of re-encoded images that are cached: an agent resends all its screenshots at every turn."""

_QUALITY: Final = 95


class ImageEncoder:
    """Re-encodes images, with a cache. All methods belong to one event loop."""

    def __init__(self) -> None:
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="hub-images")
        self._cache: OrderedDict[bytes, tuple[str, int]] = OrderedDict()
        self._size = 0

    async def fill_in(self, request: Request, tenant: str, *, pixels: int, sealed: bool) -> None:
        """Re-encode each image of a fitted request, and put its `data:` URL into the engine's body.

        Args:
            request: has the images.
            tenant: the tenant who sent them.
            pixels: the most pixels in one image.
            sealed: whether the engine holds sealed weights. If not, an image that has a known signature but
                that Pillow cannot identify is passed on unchanged.

        Raises:
            ApiError: an image is damaged, or over a limit.
        """
        pixels_left = _IMAGES * pixels
        bytes_left = limit = 0 if request.fitted is None else request.fitted.request_bytes
        for image, part in request.media:
            if isinstance(image, Image):
                address, size = await self._encode_cached(image, tenant, pixels, sealed=sealed)
                part["image_url"]["url"] = address
                pixels_left = pixels_left - size
                bytes_left = bytes_left - len(address)
                if pixels_left < 0 or bytes_left < 0:
                    most = (
                        f"{_IMAGES * pixels} pixels"
                        if pixels_left < 0
                        else f"{limit} bytes when written anew"
                    )
                    raise _too_large(image, f"The images of this request are over {most}.")

    async def _encode_cached(
        self, image: Image, tenant: str, pixels: int, *, sealed: bool
    ) -> tuple[str, int]:
        # The cache is per tenant, or response times would reveal what another tenant has sent.
        key = hashlib.sha256(f"{tenant}\0{image.data}".encode(errors="replace")).digest()
        if key not in self._cache:
            written = await asyncio.get_running_loop().run_in_executor(self._thread, _rewrite, image, pixels)
            if written is None and sealed:
                raise _damaged(image)
            if written is None:
                return f"data:{image.media_type};base64,{image.data}", 0
            self._size += 0 if key in self._cache else len(written[0])
            self._cache[key] = written
        self._cache.move_to_end(key)
        written = self._cache[key]
        while self._size > _CACHE_SIZE:
            self._size -= len(self._cache.popitem(last=False)[1][0])
        return written


def _rewrite(image: Image, pixels: int) -> tuple[str, int] | None:
    """Return the new `data:` URL and the number of pixels; None if Pillow cannot read the file's header."""
    import PIL.Image  # 40 ms that a hub without images need not spend
    import PIL.ImageOps

    data = decode_base64(image.data, image.param)
    if not _SIGNATURE.match(data):
        raise _damaged(image)
    too_large = _too_large(image, f"The image '{image.param}' is over {pixels} pixels.")
    warnings.filterwarnings("ignore", module="PIL")  # they quote the file
    try:
        picture = PIL.Image.open(io.BytesIO(data), formats=_FORMATS)
        if picture.width * picture.height > pixels:  # known from the header, before any memory is taken
            raise too_large
        if picture.format != "MPO" and getattr(picture, "is_animated", False):  # MPO: a photo and its preview
            raise unsupported(image.param, "it is an animation; send its frames as images")
        lossy = picture.format in {"JPEG", "MPO"} or data[12:16] == b"VP8 "
        PIL.ImageOps.exif_transpose(
            picture, in_place=True
        )  # apply the orientation before metadata is dropped
        if picture.mode.startswith("I"):  # 16 bits of grey, which converting would clip to white
            picture = picture.point(lambda value: value / 257).convert("L")
        mode = "RGBA" if picture.has_transparency_data else "L" if picture.mode in {"1", "L"} else "RGB"
        picture = picture if picture.mode == mode else picture.convert(mode)
        picture.info = {}
        kind = "jpeg" if lossy and mode != "RGBA" else "png"
        file = io.BytesIO()
        picture.save(file, kind, quality=_QUALITY, compress_level=3)
    except PIL.UnidentifiedImageError:
        return None
    except PIL.Image.DecompressionBombError:
        raise too_large from None
    except ApiError:
        raise
    except Exception:  # noqa: BLE001 (Pillow's decoders raise a dozen kinds)
        raise _damaged(image) from None
    return (
        f"data:image/{kind};base64,{base64.b64encode(file.getbuffer()).decode()}",
        picture.width * picture.height,
    )


def _damaged(image: Image) -> ApiError:
    return invalid(image.param, f"'{image.param}' is not a whole image in PNG, JPEG, WebP or GIF.")


def _too_large(image: Image, message: str) -> ApiError:
    return ApiError(Problem(413, message, "body_too_large", param=image.param))

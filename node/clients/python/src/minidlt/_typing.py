"""What `api` needs of `typing`, in all versions of Python."""

import sys

# 3.10 has no `NotRequired`, and libraries that read annotations, such as pydantic, refuse the `TypedDict` of 3.11.
if sys.version_info >= (3, 12):
    from typing import NotRequired, TypedDict
else:
    from typing_extensions import NotRequired, TypedDict

__all__ = ["NotRequired", "TypedDict"]

"""Builds the contents of the connection form, as the UI sends them."""

from typing import Any


def server(url: str, **fields: Any) -> dict[str, Any]:
    """Returns the address fields."""
    empty = dict.fromkeys(("serverType", "caFile", "certFile", "keyFile", "serverName", "fingerprint"))
    return {**empty, "url": url, "tls": False, "insecure": False, **fields}


def draft(address: str | dict[str, Any], **fields: Any) -> dict[str, Any]:
    """Returns the whole form for a URL or for address fields."""
    return {"server": server(address) if isinstance(address, str) else address, **fields}

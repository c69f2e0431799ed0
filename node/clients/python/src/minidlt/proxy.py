"""The proxy through which a node is reached, as ``HTTPS_PROXY`` and ``NO_PROXY`` say. It sees only TLS."""

from __future__ import annotations

import os
import socket
from base64 import b64encode
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException
from ipaddress import ip_address, ip_network
from urllib.parse import unquote_to_bytes, urlsplit


@dataclass(frozen=True)
class Proxy:
    """A proxy that opens tunnels on ``CONNECT``."""

    address: str
    """Its host and port. The password is in the `headers` alone, so that no error has it."""
    headers: dict[str, str] = field(repr=False)

    @classmethod
    def of(cls, url: str) -> Proxy | None:
        """Return the proxy for the node with this URL, or `None` if it is reached directly."""
        node, named = urlsplit(url), _variable("https_proxy")
        host, port = (node.hostname or "").rstrip("."), node.port or 443
        exempt = _variable("no_proxy").lower().replace(",", " ").split()
        if not named or any(_covers(one, host, port) for one in ["localhost", "127.0.0.0/8", "::1", *exempt]):
            return None
        scheme, _, rest = named.partition("://") if "://" in named else ("http", "", named)
        credentials, _, address = rest.rstrip("/").rpartition("@")
        if scheme.lower() != "http" or not _is_address(address):
            raise ValueError(f"HTTPS_PROXY must be http://[USER:PASSWORD@]HOST:PORT; or add {host} to NO_PROXY")
        user, _, password = credentials.partition(":")
        basic = b64encode(unquote_to_bytes(f"{user}:{password}")).decode()
        return cls(address, {"Proxy-Authorization": f"Basic {basic}"} if credentials else {})

    def tunnel(self, url: str, timeout: float) -> socket.socket:
        """Return a connection with the node of this URL. Raise `OSError` if the proxy gives none."""
        node, connection = urlsplit(url), HTTPConnection(self.address, timeout=timeout)
        connection.set_tunnel(node.hostname or "", node.port or 443, self.headers)
        try:
            connection.connect()
        except (OSError, HTTPException) as error:
            connection.close()
            raise ConnectionError(str(error)) from error
        tunnel: socket.socket = connection.sock
        return tunnel


def _variable(name: str) -> str:
    return (os.environ.get(name) or os.environ.get(name.upper(), "")).strip()


def _is_address(address: str) -> bool:
    try:
        parts = urlsplit(f"//{address}")
        return bool(parts.hostname) and parts.netloc == address and parts.port != 0
    except ValueError:
        return False


def _covers(entry: str, host: str, port: int) -> bool:
    """Whether an entry of ``NO_PROXY`` means this node: ``*``, a domain, an address or a range, with a port or none."""
    # An address of IPv6 has a port only after brackets.
    if entry.count(":") == 1 or "]:" in entry:
        entry, _, only = entry.rpartition(":")
        if only != str(port):
            return False
    if entry == "*":
        return True
    try:
        address = ip_address(host)
    except ValueError:
        return f".{host}".endswith("." + entry.removeprefix("*.").strip("."))
    try:
        network = ip_network(entry.strip("[]"), strict=False)
    except ValueError:
        return False
    return address in network or (getattr(address, "ipv4_mapped", None) or address) in network

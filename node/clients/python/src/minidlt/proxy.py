"""The proxy through which a node is reached, as ``HTTPS_PROXY`` and ``NO_PROXY`` say. It sees only TLS."""

from __future__ import annotations

import os
import re
import socket
import time
from base64 import b64encode
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException
from ipaddress import ip_address, ip_network
from urllib.parse import unquote_to_bytes, urlsplit

from .errors import ProxyRefused

# For so long, a refused password is not sent again. Directories lock an account after a few failures in a row.
_REFUSAL_MINUTES = 10
# As httpx and `http.client` say it. Tinyproxy answers a wrong password with 401.
_REFUSAL = re.compile(r"(?:Tunnel connection failed: )?(40[17])\b")


@dataclass
class _Login:
    """What this process knows about one password. Times are those of `time.monotonic`."""

    trial_end: float
    """Until then, other connections wait for the result of the first."""
    refusal: str = ""
    refusal_end: float = 0


_LOGINS: dict[tuple[str, ...], _Login] = {}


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

    def may_connect(self, timeout: float) -> bool:
        """Return false while another connection first tries the password. Raise `ProxyRefused` if it was refused."""
        if not self.headers:
            return True
        now = time.monotonic()
        new = _Login(trial_end=now + timeout)
        login = _LOGINS.setdefault(self._key, new)
        if not login.refusal:
            return login is new or now >= login.trial_end
        if now < login.refusal_end:
            raise ProxyRefused(f"{login.refusal}; the same are tried only every {_REFUSAL_MINUTES} minutes")
        _LOGINS.pop(self._key, None)
        return False

    def end_trial(self) -> None:
        """Let other connections go ahead."""
        if login := _LOGINS.get(self._key):
            login.trial_end = 0

    def note_failure(self, error: BaseException) -> ProxyRefused | None:
        """Take the error of a connection. If it refuses the password, remember that, and return what to raise."""
        if not (status := _REFUSAL.match(str(error))):
            self.end_trial()
            return None
        refusal = f"status {status[1]} from the proxy {self.address}: correct the user and password in HTTPS_PROXY"
        _LOGINS[self._key] = _Login(trial_end=0, refusal=refusal, refusal_end=time.monotonic() + 60 * _REFUSAL_MINUTES)
        return ProxyRefused(refusal)

    @property
    def _key(self) -> tuple[str, ...]:
        return self.address, *self.headers.values()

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

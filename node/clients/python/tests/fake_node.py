"""Nodes that do what a test tells them, on 127.0.0.1, and a user who trusts them."""

import json
import ssl
from base64 import b64encode
from datetime import UTC, datetime, timedelta
from hashlib import sha1, sha256
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from io import BytesIO
from ipaddress import ip_address
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread

import cbor2
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from minidlt import Identity, User, read_key
from minidlt.encoding import message_of
from minidlt.proofs import network_of

VECTORS = json.loads((Path(__file__).parents[4] / "protocol/tests/vectors.json").read_text())
GENESIS = VECTORS["genesis bft, as JSON"]
# Removed when the tests end.
_TEMPORARY = TemporaryDirectory(prefix="minidlt-python-")
DIRECTORY = Path(_TEMPORARY.name)
# A name of all nodes that no resolver knows.
HOST = "node.ledger.test"
NETWORK = bytes.fromhex(network_of(GENESIS))


def _certificate(organisation, name, issuer=None, lasts=timedelta(days=1), is_ca=False):
    """Return the path of a new certificate with its key, and both."""
    key = ec.generate_private_key(ec.SECP256R1())
    organisation_name = x509.NameAttribute(NameOID.ORGANIZATION_NAME, organisation)
    subject = x509.Name([organisation_name, x509.NameAttribute(NameOID.COMMON_NAME, name)])
    issuer_key, issuer_name = issuer or (key, subject)
    now = datetime.now(UTC)
    certificate = (
        x509.CertificateBuilder(issuer_name, subject, key.public_key(), x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + lasts)
        .add_extension(x509.BasicConstraints(is_ca or issuer is None, None), critical=True)
        .add_extension(
            x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1")), x509.DNSName(HOST)]), critical=False
        )
        .sign(issuer_key, hashes.SHA256())
    )
    secret = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    path = DIRECTORY / f"{name}@{organisation}.pem"
    path.write_bytes(secret + certificate.public_bytes(serialization.Encoding.PEM))
    path.chmod(0o600)
    return path, (key, subject)


AUTHORITIES = {organisation: _certificate(organisation, "ca") for organisation in ("Org01", "Org02")}


class FakeNode:
    """A node of an organisation.

    `answer` gets the method, the path and the body of each request. It returns the status and what is sent as JSON, an
    iterator for the frames of a websocket, or `None` to break the connection. `requests` has what was asked.
    """

    def __init__(self, test, answer, organisation="Org01", port=0, authority=None, *, issuer=None):
        self.answer, self.requests = answer, []
        path, _ = _certificate(organisation, "node", issuer or AUTHORITIES[authority or organisation][1])
        self.tls = tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(path)
        tls.verify_mode = ssl.CERT_REQUIRED
        for ca, _ in AUTHORITIES.values():
            tls.load_verify_locations(ca)
        self._server = ThreadingHTTPServer(("127.0.0.1", port), type("Handler", (_Handler,), {"node": self}))
        self._server.daemon_threads = True
        self._server.socket = tls.wrap_socket(
            self._server.socket, server_side=True, do_handshake_on_connect=False, suppress_ragged_eofs=True
        )
        self._server.handle_error = lambda *_: None
        self.port = self._server.server_port
        Thread(target=self._server.serve_forever, args=(0.01,), daemon=True).start()
        test.addCleanup(self.stop)

    def stop(self):
        self._server.shutdown()
        self._server.server_close()

    def bodies(self, method="POST"):
        return [body for asked, _, body in self.requests if asked == method]


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    node: FakeNode

    def _serve(self):
        if self.headers.get("transfer-encoding") == "chunked":
            body = b""
            while size := int(self.rfile.readline(), 16):
                body += self.rfile.read(size)
                self.rfile.readline()
            self.rfile.readline()
        else:
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
        self.node.requests.append((self.command, self.path, body))
        answer = self.node.answer(self.command, self.path, body)
        if answer is None:
            self.close_connection = True
        elif not isinstance(answer, tuple):
            self.close_connection = True
            self._stream(answer)
        else:
            status, value = answer
            text = value if isinstance(value, bytes) else json.dumps(value).encode()
            self.send_response(status)
            self.send_header("content-length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

    do_GET = do_POST = do_PUT = _serve  # noqa: N815

    def _stream(self, frames):
        accept = sha1(self.headers["sec-websocket-key"].encode() + b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11").digest()
        self.send_response(101)
        for name, value in (("upgrade", "websocket"), ("connection", "upgrade")):
            self.send_header(name, value)
        self.send_header("sec-websocket-accept", b64encode(accept).decode())
        self.end_headers()
        for frame in frames:
            text = json.dumps(frame).encode()
            self.wfile.write(b"\x81\x7f" + len(text).to_bytes(8, "big") + text)

    def log_message(self, *_):
        """Say nothing."""


def user(*nodes, **certificate):
    """Return a trader of Org01 who uses these nodes. A number is the port of a node that is down."""
    path, _ = _certificate("Org01", "trader", **{"issuer": AUTHORITIES["Org01"][1], **certificate})
    ports = [node if isinstance(node, int) else node.port for node in nodes]
    authorities = {name: [ca.read_text()] for name, (ca, _) in AUTHORITIES.items()}
    urls = [f"https://127.0.0.1:{port}" for port in ports]
    return User(Identity("trader", "Org01"), read_key(path), urls, GENESIS, path, path, authorities)


def home(test, trader, **settings):
    """Return a directory of this user, without a signing key. Its ``ca.crt`` has the CAs of all organisations."""
    folder = TemporaryDirectory()
    test.addCleanup(folder.cleanup)
    path = Path(folder.name)
    (path / "genesis.yaml").write_text(GENESIS)
    (path / "ca.crt").write_text("".join(ca for [ca] in trader.authorities.values()))
    tls = {"certificate": str(trader.certificate), "key": str(trader.certificate_key)}
    given = {"identity": trader.identity._asdict(), "nodes": trader.nodes, "genesis": "genesis.yaml", "ca": "ca.crt"}
    (path / "user.yaml").write_text(json.dumps({**given, "tls": tls, **settings}))
    return path


def transactions(body):
    """Return the operations in the body of a request, by the ids of their transactions."""
    stream, found = BytesIO(body), {}
    while stream.tell() < len(body):
        item = cbor2.load(stream)
        item = cbor2.loads(item["transaction"]) if "transaction" in item else item
        ident = sha256(message_of(NETWORK, item["body"])).hexdigest()
        found[ident] = cbor2.loads(item["body"])["operation"]
    return found


def _id(body):
    [ident] = transactions(body)
    return ident


def problem(kind, status, **more):
    return status, {"type": f"urn:minidlt:problem:{kind}", "title": "refused", "status": status, **more}


def pending(body):
    """Take a transaction."""
    return 202, {"id": _id(body), "status": "pending"}


def committed(body, height=5):
    """Commit a transaction at once."""
    return 200, {"id": _id(body), "status": "committed", "height": height, "result": {"status": "ok"}}


def status(height=7, peers=(), network=NETWORK):
    """Return the status of a node. `peers` has the heights of the others, or `None` for one that is not connected."""
    states = [{"state": "connected" if known is not None else "disconnected", "height": known} for known in peers]
    return 200, {"height": height, "network": {"name": "test", "id": network.hex()}, "peers": states}


def enrolled(organisation, *roles, **more):
    """Return a node as the ledger lists it."""
    return {"name": "node", "organisation": organisation, "roles": ["peer", *roles], **more}


ORDERERS = [enrolled(organisation, "orderer") for organisation in ("Org01", "Org02", "Org03", "Org04")]


def expired(method, path, status, found, nodes=ORDERERS):
    """Refuse a transaction because it has expired, and say what became of it."""
    if method == "POST":
        return problem("expired-transaction", 422)
    return {"/v1/status": (200, status), "/v1/nodes": (200, {"nodes": nodes})}.get(path, found)

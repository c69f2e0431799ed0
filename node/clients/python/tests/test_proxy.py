"""Requests and streams go through the proxy that the environment names."""

import asyncio
import json
import os
import socket
import traceback
import unittest
from base64 import b64encode
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import product
from pathlib import Path
from select import select
from threading import Thread
from unittest import mock

from fake_node import HOST, FakeNode, status, user

from minidlt import AsyncLedger, Ledger, Unreachable, Untrusted
from minidlt.proxy import Proxy

BLOCK = {"height": 7, "hash": "07", "previous": "06", "created": 0, "content": []}


class Tunnel(BaseHTTPRequestHandler):
    """A proxy, which alone knows where `HOST` is."""

    def do_CONNECT(self):
        self.server.asked.append(self.path)
        host, port = self.path.split(":")
        if host != HOST or self.headers["proxy-authorization"] != "Basic " + b64encode(b"clerk:s3c/r@t").decode():
            self.send_error(407)
            return
        with socket.create_connection(("127.0.0.1", int(port))) as node, suppress(OSError):
            self.send_response(200)
            self.end_headers()
            other = {node: self.connection, self.connection: node}
            while data := (ready := select(list(other), [], [])[0][0]).recv(1 << 16):
                other[ready].sendall(data)

    def log_message(self, *_):
        """Say nothing."""


def chain(_method, path, _body):
    return iter([BLOCK]) if path.startswith("/v1/events") else status()


def ask(trader, what):
    """Return the height that a request or a stream tells."""
    with Ledger(trader, patience=0) as ledger:
        return ledger.status()["height"] if what == "request" else next(ledger.blocks(7)).height


def ask_async(trader, what):
    async def run():
        async with AsyncLedger(trader, patience=0) as ledger:
            return (await ledger.status())["height"] if what == "request" else (await anext(ledger.blocks(7))).height

    return asyncio.run(run())


WAYS = [(way, what) for way in (ask, ask_async) for what in ("request", "stream")]


def environment(**variables):
    others = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
    return mock.patch.dict(os.environ, others | variables, clear=True)


class Proxies(unittest.TestCase):
    def setUp(self):
        self.proxy = ThreadingHTTPServer(("127.0.0.1", 0), Tunnel)
        self.proxy.asked = []
        self.address = f"127.0.0.1:{self.proxy.server_port}"
        Thread(target=self.proxy.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(self.proxy.server_close)
        self.addCleanup(self.proxy.shutdown)

    def behind_proxy(self, node):
        trader = user(node)
        trader.nodes = [f"https://{HOST}:{node.port}"]
        return trader

    def test_requests_and_streams_go_through_it(self):
        node = FakeNode(self, chain)
        for way, what in WAYS:
            with self.subTest(way.__name__, what=what):
                with environment(HTTPS_PROXY=f"http://clerk:s3c%2Fr%40t@{self.address}/"):
                    self.assertEqual(way(self.behind_proxy(node), what), 7)
                self.assertEqual(set(self.proxy.asked), {f"{HOST}:{node.port}"})

    def test_certificate_is_checked_at_the_end_of_the_tunnel(self):
        node = FakeNode(self, chain, "Org01", authority="Org02")
        for way, what in WAYS:
            named = environment(https_proxy=f"clerk:s3c/r@t@{self.address}")
            with self.subTest(way.__name__, what=what), named, self.assertRaisesRegex(Untrusted, "CA of Org01"):
                way(self.behind_proxy(node), what)
        self.assertEqual(node.requests, [])

    def test_failed_handshakes_do_not_use_up_the_connections(self):
        trader = self.behind_proxy(FakeNode(self, chain, "Org01", authority="Org02"))
        with environment(https_proxy=f"clerk:s3c/r@t@{self.address}"), Ledger(trader, patience=0) as ledger:
            # More than httpx has by default.
            for _ in range(101):
                self.assertRaises(Untrusted, ledger.status)

    def test_errors_name_the_proxy_and_not_its_password(self):
        trader, password = self.behind_proxy(FakeNode(self, chain)), "wr0ng/#"
        for named, error, why in (
            (f"http://clerk:{password}@{self.address}", Unreachable, f"407.* the proxy {self.address}"),
            (f"socks5://clerk:{password}@{self.address}", ValueError, "HTTPS_PROXY must be http://"),
            (f"http://clerk:{password}", ValueError, "HTTPS_PROXY must be http://"),
        ):
            for way, what in WAYS:
                with self.subTest(named, way=way.__name__, what=what), environment(HTTPS_PROXY=named):
                    with self.assertRaisesRegex(error, why) as raised:
                        way(trader, what)
                    self.assertNotIn("wr0ng", "".join(traceback.format_exception(raised.exception)))

    def test_wrong_password_is_sent_once(self):
        trader = self.behind_proxy(FakeNode(self, chain))
        trader.nodes.append(f"https://{HOST}:1")

        async def at_once():
            async with AsyncLedger(trader) as ledger:
                errors = await asyncio.gather(*(ledger.status() for _ in range(20)), return_exceptions=True)
            raise errors[-1]

        uses = {
            "request": lambda ledger: ledger.status(),
            "submission": lambda ledger: ledger.submit({"price": 1}, public_only=True).committed(),
            "bulk": lambda ledger: list(ledger.submit_all([{"price": 1}], public_only=True)),
            "stream": lambda ledger: next(ledger.blocks(7)),
            "concurrent": lambda _: asyncio.run(at_once()),
        }
        for name, use in uses.items():
            self.proxy.asked.clear()
            with self.subTest(name), environment(HTTPS_PROXY=f"http://clerk:{name}@{self.address}"):
                for _ in range(2):
                    with Ledger(trader) as ledger:
                        self.assertRaisesRegex(Unreachable, "407.*password", use, ledger)
                self.assertEqual(len(self.proxy.asked), 1)

    def test_refused_password_is_tried_again_later(self):
        trader = self.behind_proxy(FakeNode(self, chain))
        with environment(HTTPS_PROXY=f"clerk:late@{self.address}"), mock.patch("minidlt.proxy._REFUSAL_MINUTES", 0):
            for _ in range(2):
                self.assertRaises(Unreachable, ask, trader, "request")
        self.assertEqual(len(self.proxy.asked), 2)

    def test_local_nodes_are_reached_directly(self):
        with environment(HTTPS_PROXY=f"http://{self.address}"):
            self.assertEqual({way(user(FakeNode(self, chain)), what) for way, what in WAYS}, {7})
        self.assertEqual(self.proxy.asked, [])

    def test_which_nodes_are_exempt(self):
        for case in json.loads((Path(__file__).parents[4] / "config/proxy/proxy-cases.json").read_text()):
            for no_proxy, name in product(case["no_proxy"], ["no_proxy", "NO_PROXY"]):
                with self.subTest(no_proxy), environment(HTTPS_PROXY=self.address, **{name: no_proxy}):
                    hosts = case["direct"] + case["proxied"]
                    found = [host for host in hosts if Proxy.of(f"https://{host}:3401") is None]
                    self.assertEqual(found, case["direct"])

    def test_proxy_with_tls_is_refused_only_where_it_would_be_used(self):
        with environment(HTTPS_PROXY="https://proxy.test", NO_PROXY="bank.test"):
            self.assertIsNone(Proxy.of("https://bank.test:3401"))
            self.assertRaisesRegex(ValueError, "must be http://", Proxy.of, "https://fund.test:3401")


if __name__ == "__main__":
    unittest.main()

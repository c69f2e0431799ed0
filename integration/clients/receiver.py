"""Receives webhooks, verifies them with the specification's library, and prints each request as a line of JSON.

usage: receiver.py PORT SECRET SEED

The path of a request says how it is answered.
"""

import json
import random
import sys
import threading
import time
from collections import Counter
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from standardwebhooks import Webhook

port, secret, seed = sys.argv[1:]
webhook, chance, counts, printing = Webhook(secret), random.Random(seed), Counter(), threading.Lock()


def answer(name, event):
    """Return the status and the headers. With 0, the connection is closed instead."""
    counts[name] += 1
    events = event if isinstance(event, list) else [event]
    if name == "random" and chance.random() < 0.005:
        counts["outage"] = 4
    if name == "random" and (counts["outage"] > 0 or chance.random() < 0.02):
        counts["outage"] -= 1
        return chance.choice([0, 400, 429, 500]), {}
    if name == "busy" and counts[name] == 1:
        return 503, {"retry-after": "2"}
    if name == "picky" and any(one["data"]["content"]["number"] == 1 for one in events):
        return 400, {}
    return {
        "broken": (500, {}),
        "gone": (410, {}),
        "moved": (307, {"location": f"http://127.0.0.1:{port}/elsewhere"}),
        "endless": (200, {"transfer-encoding": "chunked"}),
    }.get(name, (204, {}))


class Receiver(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = webhook.verify(self.rfile.read(int(self.headers["content-length"])), self.headers)
        name = self.path[1:]
        with printing:
            status, headers = answer(name, body)
            told = {"id": self.headers["webhook-id"], "media_type": self.headers["content-type"], "body": body}
            print(json.dumps({"to": name, "status": status, "at": time.monotonic(), **told}), flush=True)
        if name == "hanging":
            # Until the sender gives up.
            self.rfile.read(1)
        if status == 0 or name == "hanging":
            self.close_connection = True
            return
        if name == "hinting":
            self.send_response_only(103)
            self.end_headers()
        self.send_response(status)
        for header in (headers if name == "endless" else {**headers, "content-length": "0"}).items():
            self.send_header(*header)
        self.end_headers()
        while name == "endless":
            self.wfile.write(b"10000\r\n" + bytes(0x10000) + b"\r\n")

    def handle(self):
        with suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", int(port)), Receiver)
print("listening", flush=True)
server.serve_forever()

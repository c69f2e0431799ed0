"""Runs the manual's program for orders, and kills it while they are on their way."""

import json
import sqlite3
import sys
import unittest
from collections import defaultdict
from os import environ
from pathlib import Path
from subprocess import PIPE, Popen
from tempfile import TemporaryDirectory
from threading import Event

import cbor2
from fake_node import AUTHORITIES, GENESIS, FakeNode, problem, transactions, user

CLIENT = Path(__file__).parents[1]
MARK = "<!-- run by node/clients/python/tests/test_manual.py -->\n```python\n"
ORDERS = 60
REFUSED = 99


class Orders:
    """A chain that commits orders at once. `on_orders` is called before it answers."""

    def __init__(self):
        self.ids, self.ended = defaultdict(set), Event()
        self.on_orders = lambda: None

    def __call__(self, method, path, body):
        if path == "/v1/status":
            return 200, {"height": 7}
        if path == "/v1/record-types":
            return 200, {"record_types": [], "requires_public_only": False}
        if method == "GET":
            return iter(self.ended.wait, True)
        answers = []
        for ident, operation in transactions(body).items():
            number = cbor2.loads(operation["record"]["contents"][0])["number"]
            if number == REFUSED:
                answers.append({"problem": problem("record-does-not-fit", 422)[1]})
                continue
            self.ids[number].add(ident)
            answers.append({"id": ident, "status": "committed", "height": 8, "result": {"status": "ok"}})
        self.on_orders()
        return 200, answers[0] if "wait=" in path else {"transactions": answers}


class Manual(unittest.TestCase):
    def test_killed_program_puts_each_order_on_the_ledger_once(self):
        page = (CLIENT.parents[1] / "docs/build/exactly-once.md").read_text(encoding="utf-8")
        program = page.split(MARK)[1].split("```")[0]
        chain = Orders()
        self.addCleanup(chain.ended.set)
        trader = user(FakeNode(self, chain))
        with TemporaryDirectory() as folder:
            home = Path(folder, "network/users/trader")
            home.mkdir(parents=True)
            Path(folder, "network/genesis.yaml").write_text(GENESIS)
            tls = {"certificate": str(trader.certificate), "key": str(trader.certificate_key)}
            settings = {"identity": trader.identity._asdict(), "nodes": trader.nodes, "tls": tls, "key": tls["key"]}
            (home / "user.yaml").write_text(json.dumps({**settings, "ca": str(AUTHORITIES["Org01"][0])}))
            database = sqlite3.connect(Path(folder, "orders.db"))
            self.addCleanup(database.close)
            database.execute("CREATE TABLE orders (number INTEGER PRIMARY KEY, price REAL, kept TEXT, height INTEGER)")
            database.executemany("INSERT INTO orders VALUES (?, 27.18, NULL, NULL)", [(at,) for at in range(ORDERS)])
            database.commit()

            def run():
                paths = {**environ, "PYTHONPATH": str(CLIENT / "src")}
                return Popen([sys.executable, "-c", program], cwd=folder, env=paths, stdout=PIPE, text=True)

            killed = run()
            chain.on_orders = killed.kill
            self.assertLess(killed.wait(60), 0)
            self.assertGreater(len(chain.ids), 0)
            killed.stdout.close()
            chain.on_orders = lambda: None
            database.execute("INSERT INTO orders VALUES (?, -1, NULL, NULL)", [REFUSED])
            database.commit()
            restarted = run()
            printed, _ = restarted.communicate(timeout=60)
            self.assertRegex(printed, r"^order 99: records\[\d+\]: refused\n$")
            self.assertEqual(restarted.returncode, 0)
            [(done,)] = database.execute("SELECT count(*) FROM orders WHERE height IS NOT NULL")
            self.assertEqual(database.execute("SELECT number FROM orders WHERE kept IS NULL").fetchall(), [(REFUSED,)])
        self.assertEqual((done, len(chain.ids)), (ORDERS, ORDERS))
        self.assertEqual({len(ids) for ids in chain.ids.values()}, {1})


if __name__ == "__main__":
    unittest.main()

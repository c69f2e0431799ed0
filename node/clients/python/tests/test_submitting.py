"""Nothing is lost or committed twice, whatever becomes of the answers."""

import json
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from threading import Event, Thread
from unittest import mock

from fake_node import ORDERERS, FakeNode, committed, enrolled, expired, pending, problem, transactions, user

from minidlt import Draft, Expired, Ledger, LedgerError, Unreachable, Untrusted, refusals


def at(organisation, height):
    return {"name": "node", "organisation": organisation, "height": height}


# What a node says of a network in which nothing waits for a block.
IDLE = {
    "created": 0,
    "height": 7,
    "node": {"name": "node", "organisation": "Org01"},
    "peers": [at("Org02", 7), at("Org03", 7), at("Org04", None)],
    "consensus": {"active": False},
    "mempool": {"transactions": 0},
}
# For timers that must not be waited for.
HOUR = 3600


class Silence:
    """Answers no request. If a client is still waiting after 30 s, the silence ends, and the request is refused."""

    def __init__(self, test):
        self.ended = Event()
        test.addCleanup(self.ended.set)

    def __call__(self, *_):
        self.ended.wait(30)
        self.ended.set()
        return problem("bad-request", 400)


class Submitting(unittest.TestCase):
    def open(self, *nodes, **settings):
        ledger = Ledger(user(*nodes), **{"patience": 2, **settings})
        self.addCleanup(ledger.close)
        return ledger

    def test_same_bytes_are_sent_after_a_lost_answer(self):
        first = FakeNode(self, lambda *_: None)
        second = FakeNode(self, lambda _method, _path, body: committed(body))
        done = self.open(first, second).submit({"number": 1}, public_only=True).committed()
        self.assertEqual((done.height, done.record), (5, {"number": 1}))
        self.assertEqual(set(first.bodies()), set(second.bodies()))

    def test_node_that_commits_nothing_is_left(self):
        cut_off = FakeNode(self, lambda _method, _path, body: pending(body))
        submission = self.open(cut_off).submit({"number": 1}, public_only=True)
        sound = FakeNode(self, lambda _method, _path, body: committed(body))
        self.assertEqual(self.open(cut_off, sound).resume(submission.kept).committed().height, 5)
        self.assertEqual(len(set(cut_off.bodies() + sound.bodies())), 1)

    def test_refusal_after_a_lost_answer_leaves_the_transaction_open(self):
        for kind, status in (("gateway-not-permitted", 403), ("mempool-full", 429), ("unknown-author", 403)):
            with self.subTest(kind):
                refusal = problem(kind, status)
                first = FakeNode(self, lambda *_: None)
                second = FakeNode(self, lambda *_, refusal=refusal: refusal)
                with self.assertRaises(Unreachable) as raised:
                    self.open(first, second, patience=0.1).submit({"number": 1}, public_only=True)
                second.answer = lambda _method, _path, body: committed(body)
                [submission] = raised.exception.submissions
                self.assertEqual(submission.committed().id, submission.id)
                self.assertEqual(len(set(first.bodies() + second.bodies())), 1)

    def test_refusal_is_told_if_no_node_can_have_taken_it(self):
        for kind in (refusals.GatewayNotPermitted, refusals.GatewayNoHolder):
            with self.subTest(kind.kind):
                refusal = problem(kind.kind, 403)
                first, second = (FakeNode(self, lambda *_, refusal=refusal: refusal) for _ in range(2))
                with self.assertRaises(kind):
                    self.open(first, second).submit({"number": 1}, public_only=True)
                self.assertEqual((len(first.requests), len(second.requests)), (1, 1))

    def test_answer_for_another_transaction_is_no_answer(self):
        liar = FakeNode(self, lambda *_: (200, {"id": "00" * 32, "status": "committed", "height": 1, "result": {}}))
        honest = FakeNode(self, lambda _method, _path, body: committed(body))
        submission = self.open(liar, honest).submit({"number": 1}, public_only=True)
        self.assertEqual(list(transactions(honest.bodies()[0])), [submission.id])

    def test_answer_that_makes_no_sense_is_no_answer(self):
        for nonsense in ({}, [], b"", b"<html>"):
            with self.subTest(nonsense):
                broken = FakeNode(self, lambda *_, nonsense=nonsense: (200, nonsense))
                sound = FakeNode(self, lambda _method, _path, body: committed(body))
                submission = self.open(broken, sound).submit({"number": 1}, public_only=True)
                self.assertEqual(list(transactions(sound.bodies()[0])), [submission.id])
                with self.assertRaises(Unreachable) as raised:
                    self.open(broken, patience=0.1).submit({"number": 1}, public_only=True)
                self.assertEqual(len(raised.exception.submissions), 1)

    def test_node_whose_certificate_is_refused_is_passed_over(self):
        false = FakeNode(self, None, authority="Org02")
        sound = FakeNode(self, lambda _method, _path, body: committed(body))
        self.open(false, sound).submit({"number": 1}, public_only=True)
        self.assertEqual((len(false.requests), len(sound.requests)), (0, 1))
        with self.assertRaises(Untrusted):
            self.open(false).submit({"number": 1}, public_only=True)

    @mock.patch.multiple("minidlt._sync.node", _LEAST=HOUR, _ANSWER=HOUR)
    def test_waiting_ends_in_time(self):
        node = FakeNode(self, lambda _method, _path, body: pending(body))
        submission = self.open(node, patience=60).submit({"number": 1}, public_only=True)
        silence = Silence(self)
        node.answer = silence
        with self.assertRaises(Unreachable) as raised:
            submission.committed(timeout=0.2)
        self.assertFalse(silence.ended.is_set())
        self.assertEqual(raised.exception.submissions, (submission,))

    @mock.patch.multiple("minidlt._sync.node", _LEAST=1, _ANSWER=HOUR)
    def test_silent_node_is_waited_for_with_patience_only(self):
        for private in ({}, {"private_to": ["Org02"]}):
            with self.subTest(private):
                silence = Silence(self)
                ledger = self.open(FakeNode(self, silence), patience=0.1)
                with self.assertRaises(Unreachable) as raised:
                    ledger.submit({"number": 1}, **private, public_only=not private)
                self.assertFalse(silence.ended.is_set())
                self.assertEqual([one.record for one in raised.exception.submissions], [{"number": 1}])

    def test_refusal_that_takes_a_while_is_told(self):
        def answer(*_):
            time.sleep(1.5)
            return problem("policy-not-met", 403)

        with self.assertRaises(refusals.PolicyNotMet):
            self.open(FakeNode(self, answer), patience=0.1).submit({"number": 1}, public_only=True)

    @mock.patch("minidlt._sync.node._ANSWER", 1)
    def test_silent_node_does_not_use_up_a_long_patience(self):
        sound = FakeNode(self, lambda _method, _path, body: pending(body))
        silence = Silence(self)
        self.open(FakeNode(self, silence), sound, patience=600).submit({"number": 1}, public_only=True)
        self.assertFalse(silence.ended.is_set())

    def test_expired_transaction_is_looked_up(self):
        node = FakeNode(self, lambda _method, _path, body: pending(body))
        submission = self.open(node).submit({"number": 1}, public_only=True)
        found = committed(node.bodies()[0])
        node.answer = lambda method, path, _body: expired(method, path, {"created": 1 << 60}, found)
        self.assertEqual(submission.committed().height, 5)
        found = problem("not-found", 404)
        with self.assertRaises(Expired):
            submission.committed()

    @mock.patch("minidlt._sync.submission._BEHIND", 0.05)
    def test_transaction_expires_in_an_idle_network_too(self):
        behind = {"peers": [at("Org02", 7), at("Org03", 8), at("Org04", None)]}
        active, waiting = {"consensus": {"active": True}}, {"mempool": {"transactions": 1}}
        for seconds, other, error in [
            (60, {}, Expired),
            (5, {}, Unreachable),
            *((60, other, Unreachable) for other in (behind, active, waiting)),
        ]:
            with self.subTest(other, seconds=seconds), self.assertRaises(error):
                self.look_up(seconds, IDLE | other, ORDERERS)

    @mock.patch("minidlt._sync.submission._BEHIND", 0.05)
    def test_only_orderers_tell_that_no_block_has_an_expired_transaction(self):
        ours, second, third, cut_off = (enrolled(f"Org0{number}") for number in range(1, 5))
        for nodes, error in [
            ([ours, second, third, enrolled("Org04", "orderer")], Unreachable),
            ([ours, *ORDERERS[1:]], Unreachable),
            ([ORDERERS[0], second, third, cut_off], Expired),
            ([ORDERERS[0], second, third, enrolled("Org04", "orderer", standing="revoked")], Expired),
        ]:
            with self.subTest(nodes), self.assertRaises(error):
                self.look_up(60, IDLE, nodes)

    def look_up(self, seconds, status, nodes):
        """Wait for a transaction that expired so long ago, and is on no block that the node has."""
        node = FakeNode(self, lambda method, path, _: expired(method, path, status, problem("not-found", 404), nodes))
        kept = json.dumps({"id": "ab", "expires": (time.time() - seconds) * 1000, "item": ""})
        self.open(node).resume(kept).committed(timeout=0.1)

    def test_draft_that_another_program_sent_in_time_is_looked_up(self):
        draft = Draft.sign(user(), {"record": {"contents": [1]}})
        found, created = committed(draft.signed.item), 1 << 60
        node = FakeNode(self, lambda method, path, _: expired(method, path, IDLE | {"created": created}, found))
        ledger = self.open(node, patience=0.1)
        self.assertEqual(ledger.send(draft).committed().height, 5)
        found = problem("not-found", 404)
        with self.assertRaises(Expired) as raised:
            ledger.send(draft)
        self.assertIsInstance(raised.exception, refusals.ExpiredTransaction)
        created = 0
        with self.assertRaises(Unreachable) as raised:
            ledger.send(draft)
        self.assertEqual([one.id for one in raised.exception.submissions], [draft.id])

    def test_closing_ends_what_waits(self):
        asked, ended = Event(), Event()
        node = FakeNode(self, lambda *_: asked.set() or ended.wait())
        self.addCleanup(ended.set)
        ledger = self.open(node)
        errors = []

        def wait():
            try:
                ledger.status()
            except LedgerError as error:
                errors.append(str(error))

        thread = Thread(target=wait)
        thread.start()
        asked.wait()
        ledger.close()
        ended.set()
        thread.join(5)
        self.assertEqual(errors, ["the ledger was closed"])

    def test_busy_node_stays_first_if_no_other_could_take_its_place(self):
        own = FakeNode(
            self, lambda _, path, _body: (200, {}) if "status" in path else problem("too-many-requests", 429)
        )
        ledger = self.open(own, FakeNode(self, lambda *_: (200, {}), "Org02"), patience=0)

        self.assertRaises(refusals.TooManyRequests, ledger.remark, "0" * 64, "for our own node")
        ledger.status()
        self.assertEqual(own.requests[-1][1], "/v1/status")

    def test_busy_node_is_left_if_another_answers_or_refuses_for_good(self):
        for answer in (200, {"height": 7}), problem("forbidden", 403):
            busy = FakeNode(self, lambda *_: problem("not-ready", 503))
            other = FakeNode(self, lambda *_, answer=answer: answer)
            ledger = self.open(busy, other)
            for _ in range(2):
                with suppress(refusals.Forbidden):
                    ledger.status()
            self.assertEqual((len(busy.requests), len(other.requests)), (1, 2))

    def test_busy_node_is_asked_again_once_the_other_has_committed_nothing(self):
        def answer(_method, _path, body):
            return problem("mempool-full", 429) if len(first.bodies()) == 2 else committed(body)

        first = FakeNode(self, answer)
        cut_off = FakeNode(self, lambda _method, _path, body: pending(body))
        self.open(first, cut_off).submit({"number": 1}, public_only=True).committed()
        self.assertEqual((len(first.bodies()), len(cut_off.bodies())), (3, 1))

    def test_requests_at_once_reach_the_healthy_node(self):
        healthy = FakeNode(self, lambda *_: (200, {"height": 7}))
        for answer in (lambda *_: None, lambda *_: problem("not-ready", 503), lambda *_: problem("internal", 500)):
            ledger = self.open(FakeNode(self, answer), healthy)
            with ThreadPoolExecutor() as at_once:
                answers = at_once.map(lambda _, ledger=ledger: ledger.status()["height"], range(4))
                self.assertEqual(list(answers), [7] * 4)


if __name__ == "__main__":
    unittest.main()

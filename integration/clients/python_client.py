"""Drives a network with minidlt's own Python client.

usage: python_client.py submit USER            submits records until its input ends, and follows the blocks
       python_client.py private USER HOLDER    sends a private record with a file to another organisation
       python_client.py call ADMIN USER WAT    deploys a contract that returns what it is given, and calls it
       python_client.py values USER            gives values of many types to nodes, and reads them back
       python_client.py follow USER            prints blocks and revisions, and resumes submissions after a recovery
       python_client.py filter USER HEIGHT     prints the heavy lots of each block up to this one
       python_client.py verify GENESIS FILE…   says of each proof whether it holds
"""

import json
import runpy
import sys
import threading
from contextlib import suppress
from itertools import islice
from pathlib import Path

from wasmtime import wat2wasm

from minidlt import BadProof, Ledger, Refused, Rejected, User, edits, verify


def submit(user):
    """Print how many records were given, their transactions' ids, and the heights of all blocks until the last."""
    heights = []
    given = 0

    def records():
        nonlocal given
        reading = threading.Thread(target=sys.stdin.read, daemon=True)
        reading.start()
        while reading.is_alive():
            given += 1
            yield {"number": given - 1}

    with Ledger.open(user) as ledger, Ledger.open(user) as reader:
        start = ledger.status()["height"] + 1
        last = threading.Event()
        until = [None]

        def follow():
            for block in reader.blocks(start=start):
                heights.append(block.height)
                if last.is_set() and block.height >= until[0]:
                    return

        following = threading.Thread(target=follow)
        following.start()
        committed = [(done.id, done.height) for done in ledger.submit_all(records())]
        until[0] = max(height for _, height in committed)
        last.set()
        # So that there is another block after the last one.
        ledger.submit({"number": "last"}).committed()
        following.join(60)
    print(json.dumps({"given": given, "ids": [one for one, _ in committed], "start": start, "heights": heights}))


def private(user, holder):
    """Do with a private record what its holders can do."""
    file = Path("invoice.txt")
    file.write_text("Invoice 17: 27.18")
    with Ledger.open(user) as ledger, Ledger.open(holder) as other:
        organisation = other.user.identity.organisation
        record = {"price": 27.18, "quantity": 100}
        done = ledger.submit(record, private_to=[organisation], attachments=[file]).committed()
        # The holder's node may get the block a moment later.
        next(other.blocks(start=done.height))
        seen = other.private(done.id)
        assert seen.record == record, seen
        assert other.attachment(done.id, "invoice.txt") == file.read_bytes()
        [found] = other.transactions(("price", "eq", 27.18), newest=True)
        assert found.transaction.records == [record], found
        proven = other.disclose(done.id, ["price"]).verify()
        assert proven.details["fields"] == {"price": 27.18}, proven
        other.purge(done.id, endorsers=[User.read(Path(user).parent / "admin")])
        print(done.id)


def documents(user, other):
    """Attach a file to a plain record and to one with a key, and have another member read it."""
    file = Path("report 1.txt")
    file.write_text("No residues")
    with Ledger.open(user) as ledger, Ledger.open(other) as reader:
        kept = ledger.submit({"passed": True}, attachments=[file], public_only=True).kept
        assert file.name in kept, kept
        plain = ledger.resume(kept).committed().id
        lots = ledger.records("lot")
        [created] = lots.load([{"number": "L-1"}], attachments=[file]).transactions
        done = ledger.revise([edits.set(lots.get("L-1"), {})], attachments=[file])
        assert [one["transaction"] for one in lots.get("L-1")["documents"]] == [created, done.id]
        next(reader.blocks(start=done.height))
        for transaction in plain, created, done.id:
            assert reader.document(transaction, file.name) == b"No residues"
        print(reader.documents(plain))


def call(admin, user, module):
    """Print what the contract returns for an object."""
    admins, submitters = ({"organisation": "Org01", "role": role} for role in ("admin", "submitter"))
    with Ledger.open(admin) as ledger, Ledger.open(user) as caller:
        deploy = {"name": "keeper", "version": "1", "module": bytes(wat2wasm(Path(module).read_text()))}
        deploy |= {"policy": {"any": [admins, submitters]}, "invokers": submitters}
        ledger.send({"contract": {"deploy": deploy}}).committed()
        print(caller.call("keeper", "keep", {"to": "x", "price": 27.18}))


def names(user):
    """Print the display names after the user has set one, and after it was erased."""
    with Ledger.open(user) as ledger:
        for name in ("李明", None):
            ledger.set_display_name(str(ledger.user.identity), name)
            print(json.dumps(ledger.display_names()))


def values(user):
    """Check that records, private records, disclosures and searches have each value exactly."""
    samples = runpy.run_path(str(Path(__file__).parents[2] / "node/clients/python/tests/samples.py"))
    pairs = [*samples["KEPT"], (samples["nested"](30),) * 2]
    given, kept = ({f"f{at}": value for at, value in enumerate(side)} for side in zip(*pairs))

    def same(found):
        # So 1 is neither 1.0 nor True.
        assert json.dumps(found, sort_keys=True) == json.dumps(kept, sort_keys=True), found

    with Ledger.open(user) as ledger:
        public = ledger.submit(given, public_only=True).committed()
        private = ledger.submit(given, private_to=[]).committed()
        same(*ledger.transaction(public.id).records)
        same(ledger.private(private.id).record)
        same(ledger.disclose(private.id, list(kept)).verify().details["fields"])
        for name, value in given.items():
            if not isinstance(kept[name], list | dict):
                found = [one.transaction.id for one in ledger.transactions((name, "eq", value))]
                assert found == [public.id, private.id], (kept[name], found)


def check(genesis, files):
    """Print a line for each file."""
    text = Path(genesis).read_text()
    for file in files:
        try:
            print("ok", verify(Path(file).read_text(), text).height)
        except BadProof as error:
            print("bad", error)


def follow_recovery(user):
    """Print each block and each revision of a lot. One record is committed before a recovery, and one only signed."""
    kept = []

    def say(text):
        print(f"{text}\n", end="", flush=True)

    def withhold(submissions):
        kept.extend(submissions)
        raise InterruptedError

    def revisions():
        for one in ledger.records("lot").follow(start=1):
            say(f"revision {one.revision}.")

    with Ledger.open(user, patience=60) as ledger:
        ledger.submit({"by": "python"}, before_sending=kept.extend, public_only=True).committed()
        with suppress(InterruptedError):
            ledger.submit({"by": "nobody"}, private_to=[], before_sending=withhold)
        threading.Thread(target=revisions, daemon=True).start()
        for block in ledger.blocks(start=1):
            for one in kept if block.recovery else []:
                try:
                    say(f"resumed: committed in {ledger.resume(one.kept).committed().height}")
                except Rejected as error:
                    say(f"resumed: {error}")
            if block.recovery:
                try:
                    ledger.submit({"by": "nobody"}, public_only=True)
                except Refused as error:
                    say(f"refused: {error}")
            say(f"block {block.height}.")


def heavy_lots(user, last):
    """Print how many transactions of each block have a lot of 500 kg to 600 kg."""
    with Ledger.open(user) as ledger:
        blocks = ledger.blocks(1, record_type="lot", where=[("kg", "ge", 500), ("kg", "le", 600)])
        print(*(len(block.transactions) for block in islice(blocks, last)))


if sys.argv[1] == "filter":
    heavy_lots(sys.argv[2], int(sys.argv[3]))
elif sys.argv[1] == "submit":
    submit(sys.argv[2])
elif sys.argv[1] == "private":
    private(sys.argv[2], sys.argv[3])
elif sys.argv[1] == "documents":
    documents(sys.argv[2], sys.argv[3])
elif sys.argv[1] == "call":
    call(*sys.argv[2:])
elif sys.argv[1] == "follow":
    follow_recovery(sys.argv[2])
elif sys.argv[1] == "names":
    names(sys.argv[2])
elif sys.argv[1] == "values":
    values(sys.argv[2])
else:
    check(sys.argv[2], sys.argv[3:])

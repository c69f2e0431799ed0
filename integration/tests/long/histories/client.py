"""Commits edits that are written as for `minidlt record apply`. Arguments: EDITS AUTHOR [ENDORSER…]."""

import json
import sys

from minidlt import Ledger, LedgerError, User, edits


def edit_of(ledger, request):
    if "create" in request:
        return edits.create(request["type"], request["create"])
    record = ledger.records(request["type"]).get(request["key"])
    if "cancel" in request:
        return edits.cancel(record)
    content = {**record["content"], **request["set"]}
    return edits.amend(record, {field: value for field, value in content.items() if field not in request["remove"]})


requests, author, *others = sys.argv[1:]
try:
    with Ledger.open(author) as ledger:
        endorsers = [User.read(other) for other in others]
        ledger.revise([edit_of(ledger, request) for request in json.loads(requests)], endorsers=endorsers)
    print("accepted")
except LedgerError as error:
    print(f"refused ({error})")

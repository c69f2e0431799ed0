"""Drives a node with the client that openapi-python-client made of the node's own description.

usage: client.py URL CA USER, where the package minidlt_client is found (PYTHONPATH)

USER is a user's directory. Prints the id of the record that it submitted.
"""

import ssl
import subprocess
import sys
from base64 import b64decode, b64encode
from pathlib import Path
from tempfile import NamedTemporaryFile

from minidlt_client import Client
from minidlt_client.api.node import get_status
from minidlt_client.api.registry import get_user
from minidlt_client.api.transactions import find_transactions, get_transaction, prepare, submit
from minidlt_client.models import (
    Committed,
    FoundTransactions,
    OneRecord,
    Prepared,
    Problem,
    RecordOperation,
    SignedTransaction,
    Status,
    SubmitWait,
)


def expect(kind, answer):
    assert isinstance(answer, kind), answer
    return answer


def main(url, ca, user):
    context = ssl.create_default_context(cafile=ca)
    context.load_cert_chain(user / "tls.crt", user / "tls.key")
    client = Client(base_url=url, verify_ssl=context, timeout=30)

    status = expect(Status, get_status.sync(client=client))
    assert status.consensus.mode == "bft", status

    record = {"by": "python", "price": 27.18}
    operation = RecordOperation(record=OneRecord(content=record))
    prepared = expect(Prepared, prepare.sync(client=client, body=operation))
    with NamedTemporaryFile() as message:
        message.write(b64decode(prepared.message))
        message.flush()
        sign = ["openssl", "pkeyutl", "-sign", "-inkey", user / "user.key", "-rawin", "-in", message.name]
        signature = subprocess.run(sign, stdout=subprocess.PIPE, check=True).stdout
    signed = SignedTransaction(body=prepared.body, signature=b64encode(signature).decode())
    submitted = expect(Committed, submit.sync(client=client, body=signed, wait=SubmitWait.COMMITTED, timeout="30s"))
    assert submitted.id == prepared.id, submitted
    # Submits it again, without any query parameter.
    assert expect(Committed, submit.sync(client=client, body=signed)).height == submitted.height

    found = expect(Committed, get_transaction.sync(submitted.id, client=client))
    assert found.transaction.operation.record.contents == [record], found
    page = expect(FoundTransactions, find_transactions.sync(client=client, where=["by:eq:python", "price:ge:27"]))
    assert [one.id for one in page.transactions] == [submitted.id], page

    problem = expect(Problem, get_transaction.sync("00" * 32, client=client))
    assert (problem.status, problem.type_) == (404, "urn:minidlt:problem:not-found"), problem
    problem = expect(Problem, get_user.sync("trader", client=client))
    assert problem.type_ == "urn:minidlt:problem:bad-request" and "trader" in problem.detail, problem
    print(submitted.id)


main(sys.argv[1], sys.argv[2], Path(sys.argv[3]))

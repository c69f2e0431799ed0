"""A verifier of statements that was written from `protocol/docs/statements.md`, without any code of minidlt.

It shows that the page is enough. It is not for use: it is told the network's id, knows only keys of secp256k1 and no
recovery, and checks neither limits nor the spelling of names, keys and maps.
"""

import base64
import hashlib
import io

import cbor2
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, utils

EMPTY = b"SPARSE_MERKLE_PLACEHOLDER_HASH__"


def sha(*parts):
    return hashlib.sha256(b"".join(parts)).digest()


def message(domain, network, value):
    part = cbor2.dumps(value)
    return f"minidlt/{domain}/v1\0".encode() + network + len(part).to_bytes(8, "big") + part


def certified(signed, network, voters, consensus):
    header, certificate = signed["header"], signed["certificate"]
    assert signed["hash"] == certificate["block"] == sha(message("block", network, header))
    assert certificate["height"] == header["height"]
    vote = {"phase": "precommit", "height": header["height"], "round": certificate["round"], "block": signed["hash"]}
    names = [tuple(one["voter"].values()) for one in certificate["signatures"]]
    assert names == sorted(set(names))
    assert len(names) == (2 * len(voters) // 3 + 1 if consensus == "bft" else len(voters))
    for name, one in zip(names, certificate["signatures"], strict=True):
        der = utils.encode_dss_signature(*divmod(int.from_bytes(one["signature"], "big"), 2**256))
        key = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256K1(), voters[name])
        key.verify(der, message("vote", network, vote), ec.ECDSA(hashes.SHA256()))
    return header


def anchor(genesis, network, voter_changes, header, records):
    """The header, and the root of the records."""
    orderers = [node for node in genesis["nodes"] if "orderer" in node["roles"] and "standing" not in node]
    voters, height = {(one["name"], one["organisation"]): bytes.fromhex(one["public_key"]) for one in orderers}, 0
    for change in voter_changes:
        before = certified(change["header"], network, voters, genesis["consensus"])
        assert height <= before["height"]
        height = before["height"] + 1
        voters = proven(change["proven"], f"voters/{height:020}", before)
        voters = {tuple(one["voter"].values()): one["public_key"] for one in cbor2.loads(voters)}
    header = certified(header, network, voters, genesis["consensus"])
    assert height <= header["height"]
    return header, proven(records, "records", header) or EMPTY


def protobuf(data):
    """The fields of a message that have a length, by their numbers."""
    stream, fields = io.BytesIO(data), {}

    def number():
        byte = stream.read(1)[0]
        return byte if byte < 128 else byte - 128 + 128 * number()

    while stream.tell() < len(data):
        tag, size = number(), number()
        if tag & 7 == 2:
            fields.setdefault(tag >> 3, []).append(stream.read(size))
    return fields


def climb(node, path, beside):
    for depth, sibling in reversed(list(enumerate(beside))):
        right = path[depth // 8] >> (7 - depth % 8) & 1
        node = sha(b"JMT::IntrnalNode", *((sibling, node) if right else (node, sibling)))
    return node


def existence(proof, root):
    """The key, the value, and from the top down the siblings with whether each is on the left."""
    proof = protobuf(proof)
    (key,), (value,) = proof[1], proof[2]
    steps = [protobuf(step) for step in reversed(proof.get(4, []))]
    steps = [(step[2][0][16:] or step[3][0], len(step[2][0]) > 16) for step in steps]
    assert climb(sha(b"JMT::LeafNode", sha(key), sha(value)), sha(key), [sibling for sibling, _ in steps]) == root
    return key, value, steps


def proven(entry, key, header):
    """The bytes of an entry of the state, or `None`."""
    assert entry["key"] == key
    proof, key, root = protobuf(base64.b64decode(entry["proof"])), key.encode(), header["state_root"]
    if entry["value"] is not None:
        value = base64.b64decode(entry["value"])
        assert existence(proof[1][0], root)[:2] == (key, value)
        return value
    # The neighbours, with nothing between them.
    proof = protobuf(proof[2][0])
    sides = {side: existence(proof[side][0], root) for side in (2, 3) if side in proof}
    paths = [steps for _, _, steps in sides.values()]
    fork = next(n + 1 for n, (a, b) in enumerate(zip(*paths, strict=False)) if a != b) if len(paths) == 2 else 0
    assert sides
    for side, (other, _, steps) in sides.items():
        assert sha(other) < sha(key) if side == 2 else sha(other) > sha(key)
        assert all(sibling == EMPTY or left == (side == 2) for sibling, left in steps[fork:])
    return None


def in_records(key, value, root, beside, other):
    """Checks that the tree of records has this value under the key, or none."""
    key = key.encode()
    zero = key.index(0)
    path = sha(key[: zero - 2] + key[zero:])[:3] + sha(key)[3:]
    assert not other or (value is None and other[0] != path)
    leaf = other if value is None else (path, sha(value))
    assert climb(sha(b"JMT::LeafNode", *leaf) if leaf else EMPTY, path, beside) == root


class Tree:
    def __init__(self):
        self.count, self.subtrees = 0, []

    def add(self, node, size=1):
        self.count += size
        while self.subtrees and self.subtrees[-1][0] == size:
            node, size = sha(b"\1", self.subtrees.pop()[1], node), 2 * size
        self.subtrees.append((size, node))

    def post(self, posting):
        self.add(sha(b"\0", cbor2.dumps(posting)))

    def extend(self, subtrees, end):
        for subtree in subtrees:
            assert self.count < end
            self.add(subtree, max(2**n for n in range(64) if self.count % 2**n == 0 and self.count + 2**n <= end))
        assert self.count == end

    def root(self):
        nodes = [node for _, node in self.subtrees] or [sha()]
        while len(nodes) > 1:
            nodes[-2:] = [sha(b"\1", *nodes[-2:])]
        return nodes[0]


def check_fields(fields, disclosed, author, root):
    names = [field["name"] for field in fields]
    assert len(set(names)) == len(names)
    for field in fields:
        assert field["name"] in disclosed
        inclusion = field.pop("inclusion")
        node, at, last = sha(b"\0", cbor2.dumps(field)), inclusion["position"], inclusion["count"] - 1
        assert at <= last
        for sibling in inclusion["path"]:
            node, at, last = sha(b"\1", *((sibling, node) if at & 1 else (node, sibling))), at // 2, last // 2
        assert last == 0
        assert sha(b"minidlt/private/v1\0", node, "{name}@{organisation}".format(**author).encode()) == root


def check_period(period, header, records, body):
    name, since, until = period["type"], period["since"], period["until"]
    definition = cbor2.loads(proven(period["definition"], f"record-type/{name}", header))
    assert proven(period["member"], f"organisation/{period['organisation']}", header)
    tally, key = period["tally"], f"record/~tally/{name}/{period['organisation']}\0"
    in_records(key, cbor2.dumps(tally) if tally["count"] else None, records, **period["path"])
    assert definition["tally_since"] <= since < until <= header["created"]
    tree, blocks = Tree(), []
    if previous := period["previous"]:
        assert previous["posting"]["created"] < since
        tree.extend(previous["beyond"], previous["number"])
        tree.post(previous["posting"])
    for kind, part, (latest, _) in body:
        if kind == "block":
            assert since <= part["created"] < until
            blocks.append((part, []))
            continue
        assert kind == "excerpt"
        assert blocks
        blocks[-1][1].append(sha(b"\0", part["bytes"]))
        if "fields" in part or "purge" in part:
            excerpt = cbor2.loads(part["bytes"])
            private = excerpt["operation"]["private"]
            check_fields(part.get("fields", []), period["disclosed"], excerpt["author"], private["root"])
        if "purge" in part:
            tag = next((edit["tag"] for edit in private.get("keyed", {}).values()), None)
            record = sha(cbor2.dumps([name, private["holders"], tag])) if tag else excerpt["transaction"]
            assert proven(part["purge"], f"purge/{record.hex()}", latest)
    for block, leaves in blocks:
        tree.post({**block, "digest": sha(*leaves)})
    if following := period["next"]:
        assert following["posting"]["created"] >= until
        assert following["number"] == tree.count
        tree.post(following["posting"])
        tree.extend(following["beyond"], tally["count"])
    assert tally == {"count": tree.count, "root": tree.root()}


def check_history(history, header, records, body):
    ((kind, record),) = history["record"].items()
    name = kind == "private" and sha(cbor2.dumps([record["type"], record["holders"], record["tag"]])).hex()
    last = None
    for number, (label, part, (_, latest)) in enumerate(body, 1):
        assert label == "revision"
        revision = cbor2.loads(part["bytes"])
        assert revision["revision"] == number
        assert revision["height"] < header["height"]
        if kind == "public":
            assert list(part) == ["bytes"]
            assert revision.get("previous") == (last and sha(last))
        else:
            in_records(f"record/~{name}/{number}\0", part["bytes"], latest, **part["path"])
            check_fields(part.get("fields", []), history["disclosed"], revision["author"], revision["root"])
        last = part["bytes"]
    assert last
    if kind == "private":
        return in_records(f"record/~{name}/{number + 1}\0", None, records, **history["path"])
    if len(last) > 2048:
        brief = {"revision": number, "cancelled": revision.get("cancelled", False), "height": revision["height"]}
        size = len(revision["content"])
        last = cbor2.dumps({**brief, "created": revision["created"], "bytes": size, "sha256": sha(last)})
    key = f"record/{record['type']}/{record['key']}\0{record.get('owner', '')}"
    return in_records(key, last, records, **history["path"])


def verify(file, genesis, network):
    """Raises unless the statement is sound."""
    stream, parts, latest = io.BytesIO(file), [], None
    assert stream.readline() == b"minidlt statement 1\n"
    while (part := cbor2.loads(data := stream.read(int.from_bytes(stream.read(4), "big")))) != "end":
        assert cbor2.dumps(part) == data
        ((kind, part),) = part.items()
        if kind == "anchor":
            assert parts or not latest
            assert part["network"] == network
            latest = anchor(genesis, **part)
        else:
            parts.append((kind, part, latest))
    assert file.endswith(b"\0\0\0\4\x63end")
    assert not stream.read()
    (kind, subject, (header, records)), *body = parts
    assert subject["disclosed"] == sorted(set(subject["disclosed"]))
    if kind == "period":
        return check_period(subject, header, records, body)
    assert kind == "history"
    return check_history(subject, header, records, body)

#!/usr/bin/env bash
# Runs the clients of 0.3.0 against today's nodes, and the programs written for them with today's clients.
#
#   integration/old-clients.sh PROGRAM OLD-PROGRAM OLD-COMMIT
#
# It needs TEST_PYTHON and the packages for Node.js, as `test.sh long old_clients` provides them.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"

program="$(realpath "$1")" old_program="$(realpath "$2")" commit="$3"
typescript=node/clients/typescript
work="$(mktemp -d)"
users="$work/network/users"
failures=0
cd "$work"

start() { "$program" demo --dir network --no-data --detach >demo.log 2>&1 || die "$(cat demo.log)"; }
stop() { "$program" demo stop --dir network >/dev/null 2>&1; }
trap 'stop || true; rm -rf "$work"' EXIT

# check COMMAND…: prints the output only of a failure, and continues.
check() {
    if "$@" >check.log 2>&1; then
        say "ok      ${*//$work\//}"
    else
        say "FAILED  $*"$'\n'"$(cat check.log)"
        failures="$((failures + 1))"
    fi
}

# Both old/ and new/ have the release's programs; new/ has today's libraries.
build_clients() {
    local part
    mkdir old
    git -C "$root" archive "$commit" node/clients integration/clients actors/tests/support | tar -x -C old
    cp -r old new
    for part in wasm python/src typescript/{src,scripts,package.json,tsconfig.json}; do
        rm -r "new/node/clients/$part"
        cp -r "$root/node/clients/$part" "new/node/clients/$part"
    done
    for part in old new; do
        ln -s "$root/$typescript/node_modules" "$part/$typescript"
        npm run --silent --prefix "$part/$typescript" build
    done
}

# drop FILE TEXT…: removes the line with each text from the copy in new/.
drop() {
    local text
    for text in "${@:2}"; do
        [ "$(grep --count --fixed-strings "$text" "new/$1")" -eq 1 ] || die "$1 must have one line with $text"
        grep --invert-match --fixed-strings "$text" "new/$1" >kept
        mv kept "new/$1"
    done
}

# in_python old|new PROGRAM ARGUMENT…
in_python() { PYTHONPATH="$work/$1/node/clients/python/src" timeout 300 "$TEST_PYTHON" "$1/integration/clients/$2" "${@:3}"; }

# in_typescript old|new TESTS FLAG…
in_typescript() { TEST_USER="$users/trader" timeout 300 node --test-reporter=spec "${@:3}" "$1/$typescript/test/$2.test.mjs"; }

# programs old|new [TEST…]: the tests are those of keyed.py; by default all.
programs() {
    local name
    check in_python "$1" python_client.py values "$users/trader"
    check in_python "$1" python_client.py private "$users/trader" "$users/admin-Org03"
    check in_python "$1" keyed.py "${@:2}" "$users"
    check in_python "$1" agreement.py "$users"
    for name in network keyed agreement; do check in_typescript "$1" "$name"; done
}

old() { "$old_program" "$@" --as "$users/trader"; }

# prints PATTERN COMMAND…
prints() { "${@:2}" >output && cat output && grep --quiet "$1" output; }

# approve PROGRAM ARGUMENT…: commits a change with the signatures of a majority.
approve() {
    rm -f change.json
    "$@" --out change.json --as "$users/admin" &&
        "$1" endorse change.json --as "$users/admin-Org02" &&
        "$1" endorse change.json --as "$users/admin-Org03" &&
        "$1" send change.json --as "$users/admin"
}

# commands PREFIX RULES FLAG…: creates a record, and amends and reads the one from rules 3.
commands() {
    echo "{\"number\": \"$1-$2\", \"kg\": 1}" >lot.json
    check old submit lot.json --wait "${@:3}"
    check old submit lot.json --type lot --wait "${@:3}"
    check old record set lot "$1-3" "note=rules-$2" "${@:3}"
    check prints "rules-$2" old record show lot "$1-3" "${@:3}"
    check prints rules-3 old record history lot "$1-3" "${@:3}"
    check prints "$1-$2" old transactions --type lot
}

existing_type_in_python() {
    PYTHONPATH=old/node/clients/python/src timeout 300 "$TEST_PYTHON" - "$users/trader" <<'END'
import sys
from minidlt import Ledger

with Ledger.open(sys.argv[1]) as ledger:
    for prefix, options in ("public", {}), ("private", {"private_to": ["Org03"]}):
        done = ledger.submit({"kg": 2}, **options).committed()
        assert ledger.transaction(done.id).records == [{"kg": 2}]
        lots = ledger.records("lot", **options)
        rows = [{"number": f"{prefix}-{key}", "kg": 2} for key in ("3", "python")]
        lots.load(rows, amend=True)
        assert [lots.get(row["number"])["content"] for row in rows] == rows
END
}

existing_type_in_typescript() {
    env -C "old/$typescript" timeout 300 node --input-type=module - "$users/trader" <<'END'
import assert from "node:assert/strict";
import { Ledger } from "./dist/index.js";

const ledger = await Ledger.open(process.argv[2]);
for (const [prefix, options] of [["public", {}], ["private", { privateTo: ["Org03"] }]]) {
  const done = await (await ledger.submit({ kg: 3 }, options)).committed();
  assert.deepEqual((await ledger.transaction(done.id)).records, [{ kg: 3 }]);
  const lots = ledger.records("lot", options);
  const rows = ["3", "typescript"].map((key) => ({ number: `${prefix}-${key}`, kg: 3 }));
  await lots.load(rows, { amend: true });
  for (const row of rows) assert.deepEqual((await lots.get(row.number)).content, row);
}
await ledger.close();
END
}

build_clients

say "== old clients, rules 3"
"$old_program" init --dir network --base-port 21001 >/dev/null
start
programs old
echo '{"schema": {}, "key": ["number"]}' >type.json
check approve "$old_program" record-type set lot --from type.json
check in_python old python_client.py documents "$users/trader" "$users/admin-Org03"
commands public 3
commands private 3 --private-to Org03
check old record proof lot public-3 --out proof.json
check "$old_program" verify-receipt proof.json --genesis network/genesis.yaml

say "== old clients, rules 4"
check approve "$program" rules adopt 4
# The rules change with the next block.
check old submit lot.json --wait
check prints '^4$' jq .rules.version <(old status --json)
commands public 4
commands private 4 --private-to Org03
check existing_type_in_python
check existing_type_in_typescript
stop

say "== old programs with today's clients, rules 4"
rm -r network
"$program" init --dir network --base-port 21001 >/dev/null
start
# These refusals were lifted on purpose: a private record is now found and edited without naming its holders, and
# its edits stay private.
drop integration/clients/keyed.py '"the record is private", edits.cancel, first' \
    '"other holders", self.shipments.cancel, first' 'NotFound, self.shipments.get, "Q-1"'
drop "$typescript/test/keyed.test.mjs" 'edits.cancel(first), /the record is private/' \
    'shipments.cancel(first), /other holders/' 'shipments.get("P-1"), refusals.NotFound'
# Two tests assume that a load is split at 256 KiB, which was never documented.
mapfile -t tests < <(grep -o 'def test_\w*' old/integration/clients/keyed.py |
    sed -e '/loser_of_a_race\|later_transaction/d' -e 's/def /Keyed./')
programs new "${tests[@]}"
# The everyday tests compile and run today's copy.
check cmp {old,"$root"}/node/clients/rust/examples/tour.rs

[ "$failures" -eq 0 ] || die "$failures checks failed; see above"

#!/usr/bin/env bash
# Runs the client tests of a release, unedited, against today's nodes: with its own libraries, and with today's.
#
#   integration/old-clients.sh 0.5.0 PROGRAM
#   integration/old-clients.sh 0.4.0 PROGRAM
#   integration/old-clients.sh 0.3.0 PROGRAM OLD-PROGRAM
#   integration/old-clients.sh quick USERS                 a selection from 0.4.0, for the users of a running network
#
# Only the tests in data/released/COMMIT/differences may fail. It needs TEST_PYTHON and today's TypeScript client, built,
# as test.sh provides them. It exits with 3 if the clone lacks the release's commit.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"

typescript=node/clients/typescript
port="${TEST_BASE_PORT:-21001}"
failures=0

start() { "$program" demo --dir network --no-data --detach >demo.log 2>&1 || die "$(cat demo.log)"; }
stop() { [ ! -d "$work/network" ] || "$program" demo stop --dir "$work/network" >/dev/null 2>&1; }

# new_network PROGRAM FLAG…: that program lays it out, and today's runs it.
new_network() {
    stop
    rm -rf network
    "$1" init --dir network --base-port "$port" "${@:2}" >/dev/null
    # The tests in a browser serve a web application there.
    export TEST_ORIGIN="http://127.0.0.1:$((port + 50))"
    echo "api_origins: ['$TEST_ORIGIN']" | tee --append network/node*/config.yaml >/dev/null
    start
}

fail() {
    say "FAILED  $*"$'\n'"$(cat check.log)"
    failures="$((failures + 1))"
}

# check COMMAND…: prints the output only of a failure, and continues.
check() {
    if "$@" >check.log 2>&1; then say "ok      ${*//$work\//}"; else fail "$*"; fi
}

# Prints the failed tests in check.log, from unittest or TAP. A suite that fails only by its tests is left out.
failed_tests() {
    awk '/^(FAIL|ERROR): / { print $2 }
        sub(/^ *not ok [0-9]+ - /, "") { name = $0 }
        /^ *failureType:/ && !/subtestsFailed/ { print name }' check.log | sort -u
}

# is_known old|new TEST: whether its failure is listed, with the message that check.log has.
is_known() {
    local libraries name message
    while IFS=$'\t' read -r libraries name message; do
        if [ "$libraries $name" = "$1 $2" ] && grep --quiet --fixed-strings -- "$message" check.log; then return 0; fi
    done <"$root/integration/data/released/$commit/differences"
    return 1
}

# suite RUNNER old|new ARGUMENT…: like check, for named tests.
suite() {
    local names name known=0
    if "$@" >check.log 2>&1 && grep --quiet --extended-regexp '^(Ran|# pass) [1-9]' check.log; then
        say "ok      ${*//$work\//}"
        return
    fi
    mapfile -t names < <(failed_tests)
    for name in "${names[@]}"; do
        is_known "$2" "$name" || continue
        say "known   $1 $2: $name"
        known="$((known + 1))"
    done
    if [ "$known" -eq 0 ] || [ "$known" -lt "${#names[@]}" ]; then fail "$*"; fi
}

# Both old/ and new/ have the release's tests; new/ has today's libraries.
unpack() {
    local part
    git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null ||
        EXIT_CODE=3 die "NOT RUN: commit $commit is not in this clone; run: git fetch --unshallow"
    mkdir old
    git -C "$root" archive "$commit" node/{clients,docs} integration/{clients,data} actors/{tests/support,wire} \
        protocol/tests config | tar -x -C old
    ln -s "$root/$typescript/node_modules" "old/$typescript"
    cp -r old new
    for part in wasm python/src typescript/{src,dist,page,scripts,package.json,tsconfig.json}; do
        rm -rf "new/node/clients/$part"
        cp -r "$root/node/clients/$part" "new/node/clients/$part"
    done
    # The release's types were checked then, and tsc would take longer than the quick tests.
    env -C "old/$typescript" node_modules/.bin/esbuild 'src/**/*.ts' --outdir=dist --target=es2023 --log-level=warning
    node "old/$typescript/scripts/copy-verifier.mjs"
}

# python_with old|new ARGUMENT…
python_with() { PYTHONPATH="$work/$1/node/clients/python/src" timeout 1200 "$TEST_PYTHON" "${@:2}"; }

# in_python old|new PROGRAM ARGUMENT…: in a directory of its own, because some tests write files.
in_python() { (cd "$(mktemp -d -p "$work")" && python_with "$1" "$work/$1/integration/clients/$2" "${@:3}"); }

# in_typescript old|new TESTS FLAG…
in_typescript() {
    TEST_USER="$users/trader" env -C "$1/$typescript" timeout 1200 node --test-reporter=tap "${@:3}" "test/$2.test.mjs"
}

# with_network old|new
with_network() {
    local name
    check in_python "$1" python_client.py values "$users/trader"
    check in_python "$1" python_client.py private "$users/trader" "$users/admin-Org03"
    for name in keyed agreement; do suite in_python "$1" "$name.py" "$users"; done
    for name in network keyed agreement; do suite in_typescript "$1" "$name"; done
}

# With the release's own libraries, these would run nothing of today.
without_network() {
    local file
    suite python_with new -m unittest discover --start-directory new/node/clients/python/tests
    check env -C "new/$typescript" node_modules/.bin/tsc --project test
    check node "new/$typescript/page/build.mjs"
    for file in "new/$typescript"/test/*.test.mjs; do
        grep --quiet TEST_USER "$file" || suite in_typescript new "$(basename "$file" .test.mjs)"
    done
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

adopt() {
    check approve "$program" rules adopt "$1"
    # The rules change with the next block.
    echo '{}' >network/next.json
    check "$program" submit network/next.json --wait --as "$users/trader"
    check prints "^$1\$" jq .rules.version <("$program" status --json --as "$users/trader")
}

third_release() {
    say "== old clients, rules 3"
    new_network "$old_program"
    with_network old
    check approve "$old_program" record-type set lot --from type.json
    check in_python old python_client.py documents "$users/trader" "$users/admin-Org03"
    commands public 3
    commands private 3 --private-to Org03
    check old record proof lot public-3 --out proof.json
    check "$old_program" verify-receipt proof.json --genesis network/genesis.yaml

    say "== old clients, rules 4"
    adopt 4
    check prints '^4$' jq .rules.version <(old status --json)
    commands public 4
    commands private 4 --private-to Org03
    check existing_type_in_python
    check existing_type_in_typescript

    say "== old programs with today's clients, newest rules"
    new_network "$program"
    with_network new
}

# define NAME JSON: sets a type whose key is `number`.
define() {
    jq '{schema: {properties: {number: {}, kg: {type: "integer"}, delivery: {}}}, key: ["number"]} * .' <<<"$2" >"$1.json"
    check approve "$program" record-type set "$1" --from "$1.json"
}

# deliveries old|new
deliveries() { python_with "$1" "$root/integration/clients/later_version.py" "$users"; }

# A check of `order` reads `delivery`, so under rules 5 that type has versions, although it has no moves.
later_version() {
    local private='"private": {"holders": ["Org01", "Org03"]}'
    local issue='{"book": "cash", "asset": "EUR", "to": "Org01", "amount": "/kg"}'
    local link='"references": {"delivery": "delivery"}, "checks": [{"rule": "refs.delivery.kg > 0"}]'
    new_network "$program" --rules 4
    echo '{"decimals": 0, "issue": {"organisation": "Org01", "role": "admin"}, "keeper": "Org01"}' >cash.json
    check approve "$program" book set cash --from cash.json
    define lot '{}'
    define delivery "{$private}"
    define order "{$private, $link, \"moves\": [$issue]}"
    adopt 5
    check deliveries old
    define delivery "{$private, \"schema\": {\"required\": [\"kg\"]}}"
    check "$program" record-type show delivery --version 1 --as "$users/trader"
    suite deliveries old
    suite deliveries new
}

fourth_release() {
    local libraries
    for libraries in old new; do
        say "== $libraries clients, rules 4"
        new_network "$program" --rules 4
        with_network "$libraries"
        suite in_typescript "$libraries" browser-network
        check approve "$program" record-type set lot --from type.json
        check in_python "$libraries" python_client.py documents "$users/trader" "$users/admin-Org03"

        say "== $libraries clients, after the adoption of rules 5"
        new_network "$program" --rules 4
        adopt 5
        with_network "$libraries"
    done
    say "== a private type without moves gets a second version"
    later_version
    say "== new clients, without a network"
    without_network
}

# with_clearing old|new
with_clearing() {
    with_network "$1"
    check in_python "$1" clearing.py "$users"
    suite in_typescript "$1" clearing
}

fifth_release() {
    local libraries
    for libraries in old new; do
        say "== $libraries clients, rules 5"
        new_network "$program" --rules 5
        with_clearing "$libraries"
        suite in_typescript "$libraries" browser-network

        say "== $libraries clients, after the adoption of rules 6"
        new_network "$program" --rules 5
        adopt 6
        with_clearing "$libraries"
    done
    say "== new clients, without a network"
    without_network
}

selection() {
    local libraries
    for libraries in old new; do
        suite in_python "$libraries" keyed.py -k loaded_once -k is_proven -k their_holders -k private_type "$users"
        suite in_typescript "$libraries" keyed --test-name-pattern='^are (loaded once|proven|private)|^of a private type'
    done
}

case "${1:-} $#" in
    "0.3.0 3") commit=0556a389 program="$(realpath "$2")" old_program="$(realpath "$3")" ;;
    "0.4.0 2") commit=cb2b8ab0 program="$(realpath "$2")" ;;
    "0.5.0 2") commit=522688c1 program="$(realpath "$2")" ;;
    "quick 2") commit=cb2b8ab0 given_users="$(realpath "$2")" ;;
    *) EXIT_CODE=2 die "usage: $0 0.5.0 PROGRAM | 0.4.0 PROGRAM | 0.3.0 PROGRAM OLD-PROGRAM | quick USERS" ;;
esac
work="$(mktemp -d)"
users="${given_users:-$work/network/users}"
trap 'stop || true; rm -rf "$work"' EXIT
cd "$work"
unpack
echo '{"schema": {}, "key": ["number"]}' >type.json
case "$1" in
    0.3.0) third_release ;;
    0.4.0) fourth_release ;;
    0.5.0) fifth_release ;;
    quick) selection ;;
esac
# The everyday tests compile and run today's copy.
check cmp {old,"$root"}/node/clients/rust/examples/tour.rs

[ "$failures" -eq 0 ] || die "$failures checks failed; see above"

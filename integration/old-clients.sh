#!/usr/bin/env bash
# Runs programs that were written for the previous release against today's nodes: with its libraries, and with today's.
#
#   integration/old-clients.sh suites PROGRAM    its client tests, under its rules and after adopting the newest
#   integration/old-clients.sh manual PROGRAM    the examples of its manual, as its own tests run them
#   integration/old-clients.sh quick USERS       a few of its client tests, for the users of a running network
#
# Only the tests in data/released/COMMIT/differences may fail. It needs TEST_PYTHON and today's TypeScript client, built,
# as test.sh provides them. It exits with 3 if the clone lacks the release's commit.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
[ "$#" -eq 2 ] || { sed -n '2,/^$/s/^# \?//p' "$0" >&2 && exit 2; }
given="$(realpath "$2")"
cd "$root"
# shellcheck source=node/setup.sh
. node/setup.sh
# shellcheck source=integration/previous-release.sh
. integration/previous-release.sh

typescript=node/clients/typescript
port="${TEST_BASE_PORT:-21001}"
failures=0

start() { "$program" demo --dir network --no-data --detach >demo.log 2>&1 || die "$(cat demo.log)"; }
stop() { [ ! -d "$work/network" ] || "$program" demo stop --dir "$work/network" >/dev/null 2>&1; }

# The release's libraries refuse a network that began with newer rules.
new_network() {
    stop
    rm -rf network
    "$program" init --dir network --base-port "$port" --rules "$previous_rules" >/dev/null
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

# Prints the failed tests in check.log, from unittest, TAP or Rust. A suite that fails only by its tests is left out.
failed_tests() {
    awk '/^(FAIL|ERROR): / { print $2 }
        /^test [^ ]+ \.\.\. FAILED$/ { print $2 }
        sub(/^ *not ok [0-9]+ - /, "") { name = $0 }
        /^ *failureType:/ && !/subtestsFailed/ { print name }' check.log | sort -u
}

# is_known old|new TEST: whether its failure is listed, with the message that check.log has.
is_known() {
    local libraries name message
    while IFS=$'\t' read -r libraries name message; do
        if [ "$libraries $name" = "$1 $2" ] && grep --quiet --fixed-strings -- "$message" check.log; then return 0; fi
    done <"$root/integration/data/released/$previous_commit/differences"
    return 1
}

# suite RUNNER old|new ARGUMENT…: like check, for named tests.
suite() {
    local names name known=0
    if "$@" >check.log 2>&1 && grep --quiet --extended-regexp '^(Ran|# pass|test result: ok\.) [1-9]' check.log; then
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
    (cd "$root" && unpack_previous "$work/old")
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
    for name in keyed agreement clearing; do
        suite in_python "$1" "$name.py" "$users"
        suite in_typescript "$1" "$name"
    done
}

# in_browser old|new: the manual's example comes before any private record.
in_browser() {
    local example='^does what the manual shows$'
    suite in_typescript "$1" browser-network --test-name-pattern="$example"
    suite in_typescript "$1" browser-network --test-skip-pattern="$example"
}

# approve PROGRAM ARGUMENT…: commits a change with the signatures of a majority.
approve() {
    rm -f change.json
    "$@" --out change.json --as "$users/admin" &&
        "$1" endorse change.json --as "$users/admin-Org02" &&
        "$1" endorse change.json --as "$users/admin-Org03" &&
        "$1" send change.json --as "$users/admin"
}

adopt_newest_rules() {
    local newest
    newest="$("$program" --version | sed 's/.* 0\.\([0-9]*\)\..*/\1/')"
    check approve "$program" rules adopt "$newest"
    # The rules change with the next block.
    echo '{}' >network/next.json
    check "$program" submit network/next.json --public-only --as "$users/trader"
    check jq --exit-status ".rules.version == $newest" <("$program" status --json --as "$users/trader")
}

# Suites with untyped public records get a network of their own, because the first private record ends that default.
suites() {
    local libraries
    for libraries in old new; do
        say "== $libraries libraries, under the release's rules"
        new_network
        with_network "$libraries"
        new_network
        suite in_typescript "$libraries" network
        new_network
        in_browser "$libraries"

        say "== $libraries libraries, after adopting the newest"
        new_network
        adopt_newest_rules
        with_network "$libraries"
        new_network
        adopt_newest_rules
        suite in_typescript "$libraries" network
    done
}

# in_rust old|new FILTER…: the release's tests of whole nodes. They look for their program beside them.
in_rust() {
    CARGO_MANIFEST_DIR="$work/$1/integration" TEST_BUILT_PROGRAM=yes debug/everyday --include-ignored "${@:2}"
}

manual() {
    local built
    built="$(cd "$root" && build_previous --test everyday --message-format json)"
    mkdir debug
    cp "$(jq --raw-output 'select(.target.name == "everyday").executable' <<<"$built")" debug/everyday
    # These tests read the genesis with the release's Rust library, so their networks begin with its rules. Some sign by
    # ECDSA, so the networks have its kind of keys, unless a test chooses one.
    cat >debug/minidlt <<END
#!/bin/sh
[ "\$1" != init ] || set -- "\$@" --rules $previous_rules
[ "\$1" != init ] || case "\$*" in *--keys*) ;; *) set -- "\$@" --keys secp256k1 ;; esac
exec "$program" "\$@"
END
    chmod +x debug/minidlt

    local with_libraries=(manual_program_ the_python_example) with_commands
    with_commands=(manual:: applications:: archive::procedure:: balances::pilots:: computed_fields:: rust_client::)
    # The console comes with its node, so the release's tests of it do not apply.
    suite in_rust old "${with_commands[@]}" --skip console
    suite in_rust new "${with_libraries[@]}"
    # This test stands in for a node, and must answer as today's does. It still reads the release's page.
    cp {"$root",new}/node/clients/python/tests/test_manual.py
    suite python_with new -m unittest discover --start-directory new/node/clients/python/tests --pattern test_manual.py
}

quick() {
    local libraries
    for libraries in old new; do
        suite in_python "$libraries" keyed.py -k loaded_once -k is_proven -k their_holders -k private_type "$users"
        suite in_typescript "$libraries" keyed --test-name-pattern='^are (loaded once|proven|private)|^of a private type'
    done
}

work="$(mktemp -d)"
case "$1" in
    suites | manual) program="$given" users="$work/network/users" ;;
    quick) users="$given" ;;
    *) EXIT_CODE=2 die "what is '$1'? Name suites, manual or quick" ;;
esac
trap 'stop || true; rm -rf "$work"' EXIT
cd "$work"
unpack
"$1"
# The everyday tests compile and run today's copy.
check cmp {old,"$root"}/node/clients/rust/examples/tour.rs

[ "$failures" -eq 0 ] || die "$failures checks failed; see above"

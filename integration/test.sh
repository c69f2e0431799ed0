#!/usr/bin/env bash
# Runs the checks of the project, by tiers. Stops at the first step that fails, and prints what took the longest.
set -euo pipefail

usage() {
    cat <<'TEXT'
integration/test.sh [--release] [COMMAND]

  (none)         the tests of crates, the simulator, and one journey for each promise, client and release
  lint           formatters, linters, type checkers and generated files
  full           all other tests of correctness
  ci             the part of `full` that runs in CI
  only TEXT…     the tests whose names contain one of these texts, from any tier; takes --nocapture and --skip
  quick          while editing: formatting, clippy, and the tests beside the code
  list           prints each test with its tier; like `only`, it leaves out the programs in tests/long
  long [AREA…]   tests that take hours, or measure; without an area, everything

  --release      tests the optimised build instead of the development build; `long` always does
TEXT
}

cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=node/setup.sh
. node/setup.sh
# shellcheck source=integration/tiers/report.sh
. integration/tiers/report.sh
# shellcheck source=integration/tiers/tools.sh
. integration/tiers/tools.sh
# shellcheck source=integration/tiers/lint.sh
. integration/tiers/lint.sh
# shellcheck source=integration/tiers/long.sh
. integration/tiers/long.sh

ALL_TIERS=plain,tools,ci,full,long

# Tests also wait for nodes, so there are more of them at once than cores. With still more, they would miss their timeouts.
threads="$(($(nproc) + 1))"
export RUST_TEST_THREADS="${RUST_TEST_THREADS:-$((threads < 8 ? threads : 8))}"

profile=dev

use_optimised_build() {
    profile=release
    export RUSTC_WRAPPER="$PWD/integration/tiers/rustc.sh"
}

# program: prints the path of the program under test.
program() { echo "$CARGO_TARGET_DIR/${profile/dev/debug}/minidlt"; }

# use_memory_for_files: killing a node tests the same there, and syncs cost nothing. Power failures are simulated anyway.
use_memory_for_files() {
    local free_kib
    free_kib="$(df --output=avail /dev/shm 2>/dev/null | tail -n 1)" || return 0
    if [ -z "${TMPDIR:-}" ] && [ "$free_kib" -ge $((6 << 20)) ] && ! grep -q ' /dev/shm .*noexec' /proc/mounts; then
        export TMPDIR=/dev/shm
    fi
}

# compile: builds the program and the test programs. With fewer crates, dependencies would have other features, and be
# compiled again.
compile() { cargo_build --profile "$profile" --workspace --bins --tests; }

cargo_test() {
    local runner="target.'cfg(unix)'.runner = ['$PWD/integration/tiers/runner.py']"
    cargo test --profile "$profile" --locked --workspace --no-fail-fast --config "$runner" "$@"
}

# tests ARGUMENT…: `cargo test`, for the tests in TEST_TIERS. It fails if none is selected, as after a test was renamed.
tests() {
    local before
    before="$(wc -l <"$TEST_TIMES")"
    cargo_test "$@" || return
    [ "$(wc -l <"$TEST_TIMES")" -gt "$before" ] || die "no test matches: $*; integration/test.sh list prints their names"
}

# tiers TIER,… ARGUMENT…: the same for these tiers.
tiers() { TEST_TIERS="$1" tests "${@:2}"; }

test_python() {
    PYTHONPATH=src env -C node/clients/python "$TEST_PYTHON" -m unittest discover --start-directory tests
}

test_typescript() {
    npm run --silent --prefix node/clients/typescript test
    npm run --silent --prefix node/clients/typescript test:page
}

test_console() { npm run --silent --prefix node/console test; }

test_others_in_rust() {
    cargo test --locked --workspace --doc --profile "$profile"
    cargo test --locked "${unity_build[@]}"
}

# The simulator's fixed seeds are one long test without timeouts. So they use the time in which the journeys wait.
test_simulator() {
    renice -n 19 -p "$BASHPID" >/dev/null
    tiers plain,tools --test promises
}

test_crates_and_journeys() { tiers plain,tools --tests --exclude minidlt-simulator; }

readme() {
    step "tools" journey_tools
    step "compiling" compile
    step "crates, journeys and the simulator" side_by_side test_crates_and_journeys test_simulator
}

# others TIER,…: these tiers, and the tests that the runner cannot list.
others() {
    step "tools" all_tools
    step "compiling" compile
    step "the tiers $1" tiers "$1" --tests
    step "the clients and the console, without nodes" side_by_side test_python test_typescript test_console
    step "examples in documentation, and the choice of RocksDB's compiler" test_others_in_rust
}

ci() { others ci; }

full() { others ci,full; }

only() {
    [ "$#" -gt 0 ] || EXIT_CODE=2 die "say which tests, as in: integration/test.sh only one_missing"
    step "tools" all_tools
    step "compiling" compile
    step "tests" tiers "$ALL_TIERS" --tests -- "$@"
}

quick() {
    step "tools" lint_tools
    step "formatting" formatting
    step "imports: no cycles, and none from a later folder" imports
    step "clippy" clippy
    step "tests beside the code" tiers plain --lib --bins
}

list() {
    ensure_build_tools
    cargo_test --tests -- --list
}

if [ "${1:-}" = --release ]; then
    use_optimised_build
    shift
fi
command="${1:-readme}"
case "$command $#" in
    "help "* | "-h "* | "--help "*) usage && exit ;;
    "list 1") list && exit ;;
    "readme 0" | "lint 1" | "full 1" | "ci 1" | "quick 1" | "only "* | "long "*) ;;
    *) EXIT_CODE=2 die "what is '$*'? See integration/test.sh --help" ;;
esac

# The long tests also measure the disk.
[ "$command" = long ] || use_memory_for_files
begin_report
"$command" "${@:2}"
finished=yes

#!/usr/bin/env bash
# Runs the checks of the project. Prints each step, stops at the first failure, and prints how long each step took.
#
#   integration/test.sh                the checks for everyday changes
#   integration/test.sh quick          while editing: formatting, lints, the tests beside the code
#   integration/test.sh long [PART…]   slow tests that rarely find something new; without a part, all tests
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
cd "$root"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"

# Most tests wait for nodes most of the time, so there are more of them at once than cores. With still more, they would
# wait for the disk.
threads="$((2 * $(nproc)))"
export RUST_TEST_THREADS="${RUST_TEST_THREADS:-$((threads < 8 ? threads : 8))}"

steps=() began=()

# step WHAT COMMAND…: runs a command, and notes when it began.
step() {
    steps+=("$1")
    began+=("$SECONDS")
    say ""
    say "== $1"
    shift
    "$@"
}

tell_times() {
    local i
    [ "${#steps[@]}" -gt 0 ] || return 0
    began+=("$SECONDS")
    say ""
    for i in "${!steps[@]}"; do
        say "$(printf '%5d s  %s' "$((began[i + 1] - began[i]))" "${steps[i]}")"
    done
    if [ -n "$finished" ]; then say "all checks passed"; else say "not all checks passed"; fi
}

shell_scripts() {
    find . -path ./target -prune -o -name '*.sh' -print0
    printf './.ci/run\0./node/unity-build/c++\0'
}

check_shell() { shell_scripts | xargs -0 shellcheck --external-sources; }

# ensure_server NAME TOOL…: puts a server's tools in PATH. Debian's packages are only unpacked: installing them would start
# a system service.
ensure_server() {
    local place="${XDG_CACHE_HOME:-$HOME/.cache}/minidlt/$1" tool
    PATH="$PATH:$place/usr/bin:$place/usr/sbin"
    for tool in "${@:2}"; do
        ! command -v "$tool" >/dev/null || continue
        command -v apt-get >/dev/null || die "$tool is needed: install $1"
        as_root apt-get update -qq || say "the list of packages could not be updated; trying with the one there is"
        mkdir -p "$place"
        (cd "$place" && apt-get download -qq "$tool" && dpkg-deb --extract "$tool"_*.deb . && rm "$tool"_*.deb) ||
            die "Debian's package $tool could not be unpacked in $place"
    done
}

ensure_pgbouncer() {
    local libraries
    ensure_server pgbouncer pgbouncer
    ! pgbouncer --version >/dev/null 2>&1 || return 0
    # Their names differ between releases of Debian.
    mapfile -t libraries < <(LC_ALL=C apt-cache depends pgbouncer | sed -n 's/^ *Depends: \(lib.*\(ares\|event\).*\)/\1/p')
    install_packages "${libraries[@]}"
}

test_tools() {
    local tools=()
    command -v shellcheck >/dev/null || tools+=(shellcheck)
    # For network namespaces with links between them, and for clocks that jump.
    command -v ip >/dev/null || tools+=(iproute2)
    command -v faketime >/dev/null || tools+=(faketime)
    # For keys in tokens.
    command -v softhsm2-util >/dev/null || tools+=(softhsm2)
    command -v pkcs11-tool >/dev/null || tools+=(opensc)
    [ -e /usr/include/p11-kit-1/p11-kit/pkcs11.h ] || tools+=(libp11-kit-dev)
    command -v jq >/dev/null || tools+=(jq)
    command -v nft >/dev/null || tools+=(nftables)
    # A proxy, without its service, and host names that only it knows.
    command -v tinyproxy >/dev/null || tools+=(tinyproxy-bin)
    [ -z "$(LD_PRELOAD=libnss_wrapper.so env true 2>&1)" ] || tools+=(libnss-wrapper)
    # For the page on which auditors check proofs.
    command -v "${TEST_CHROMIUM:-chromium-headless-shell}" >/dev/null || tools+=(chromium-headless-shell)
    # For the mirror. Tests start servers of their own.
    compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || command -v initdb >/dev/null || tools+=(postgresql)
    [ "${#tools[@]}" -eq 0 ] || install_packages "${tools[@]}"
    ensure_build_tools
    ensure_wasm
    ensure_clang
    # Up to Debian 12, the first package has both tools.
    ensure_server prometheus prometheus promtool
    ensure_pgbouncer
    # A toolchain may lack rustfmt and clippy.
    cargo fmt --version >/dev/null 2>&1 && cargo clippy --version >/dev/null 2>&1 ||
        rustup component add rustfmt clippy ||
        die "cargo fmt and cargo clippy are needed; run: rustup component add rustfmt clippy"
}

# Without this, each TLS client in a test would read the CAs of the system. That takes longer than most tests do, and
# the tests trust none of them.
without_authorities='target."cfg(unix)".runner = ["env", "SSL_CERT_FILE=/dev/null", "SSL_CERT_DIR=/nonexistent"]'

# Builds all crates, whichever tests are chosen. With fewer crates, dependencies would have other features, and be
# compiled again.
tests() {
    [[ " $* " == *" -- "* ]] || set -- "$@" --
    cargo test --release --locked --workspace "${fast[@]}" --config "$without_authorities" "$@" "${wrong_results[@]}"
}

# Released tests are never edited. Those that assert a wrong result are named here, and a newer test has the right one.
wrong_results=(
    # It demands that a circle of private trades stays unsettled.
    --skip private_books_work_as_public_ones
    # It demands that a CA with a company's name is refused beside another CA.
    --skip ca_in_a_users_settings_is_that_of_the_organisation_in_its_subject
    # It goes on using the certificate of an admin who was replaced.
    --skip external_cas_of_the_usual_kinds_approve_an_admin
    # These demand that a purge destroys the revisions of a former holder that did not sign it.
    --skip purge_needs_the_current_holders_and_destroys_one_record_everywhere
    --skip organisations_find_exactly_their_own_marks
    # It demands that the ledger takes a share which no node of its author has signed, and which no holder honours.
    --skip private_record_is_not_shared_by_who_may_not_read_it
)

# Together these take as long as all other tests of whole nodes, so they are the long part `slow`.
slow_tests=(
    applications::definitions_of_each_release_
    archive::procedure::manual_recovery_
    balances::rings::private_books_settle_as_public_ones
    bench::
    clients::typescript_client_passes_its_own_tests_
    console::console_administers_
    console::console_finds_
    console::console_handles_
    console::console_lets_people_in_
    console::console_limits_
    console::console_shows_balances_
    console::console_signs_
    contract_commands::contract_lifecycle_
    contracts::contract_build_is_reproducible_
    generated_clients::generated_clients_submit_
    questions::queries_have_the_same_answers_
    released::released_network_is_restored_
    security::admin::further_kinds_of_cas_
    security::pki::short_certificates_
)

# compile_fast: while editing, our own crates are compiled incrementally and not optimised, except the small ones that
# simulate networks.
fast=()
compile_fast() {
    local crate setting
    for crate in $(cargo tree --locked --workspace --depth 0 --prefix none --format '{p}' | cut -d ' ' -f 1); do
        case "$crate" in
            minidlt-core | minidlt-consensus | minidlt-state) ;;
            *)
                for setting in opt-level=0 incremental=true codegen-units=64; do
                    fast+=(--config "profile.release.package.$crate.$setting")
                done
                ;;
        esac
    done
}

# The crate that chooses RocksDB's compiler is a workspace of its own.
unity_build=(--manifest-path node/unity-build/Cargo.toml)

formatting() {
    cargo fmt --all --check
    cargo fmt "${unity_build[@]}" --check
}

imports() {
    python3 integration/test_imports.py
    python3 integration/imports.py
}

# small_programs: prints the test programs that cargo runs by default, except that of whole nodes, as arguments for cargo.
small_programs() {
    cargo metadata --no-deps --format-version 1 | python3 -c '
import json, sys
for package in json.load(sys.stdin)["packages"]:
    for target in package["targets"]:
        if target["kind"] == ["test"] and target["test"] and target["name"] != "everyday":
            print("--test", target["name"], sep="\n")'
}

# features CARGO-TREE-ARGUMENT…: prints the dependencies, each with its features, one a line.
features() {
    cargo tree --locked --prefix none --format '{p} {f}' "$@" | sed 's/ (\*)$//' | sort -u
}

# same_features: if tests need other features of a dependency than the program, cargo compiles it twice, and our crates,
# too.
same_features() {
    local other
    other="$(comm -23 <(features -p minidlt --edges normal,build) <(features --workspace))"
    [ -z "$other" ] || die "tests turn on more features of these; turn them on in Cargo.toml:"$'\n'"$other"
}

lints() {
    cargo clippy --release --locked --workspace "${fast[@]}" --all-targets -- -D warnings
    # The test programs that cargo does not run by default.
    cargo clippy --release --locked --workspace "${fast[@]}" --test '*' -- -D warnings
    cargo clippy --release --locked --all-targets "${unity_build[@]}" -- -D warnings
}

# client_for_python: checks the client for Python. Its tests with a network are among all others.
client_for_python() {
    local python="${TEST_PYTHON%/*}"
    (
        cd node/clients/python
        "$python/ruff" check --quiet .
        "$python/ruff" format --check --quiet .
        "$python/python" generate.py --check
        "$python/mypy"
        "$python/ruff" check --quiet --config pyproject.toml --ignore D,S105,PLR0911 "$root"/integration/imports.py
        "$python/mypy" "$root/integration/imports.py"
        PYTHONPATH=src "$python/python" -m unittest discover --start-directory tests
    )
}

# client_for_typescript: checks the client for TypeScript, and its page in a browser. It must be as the description of the
# API has it today. Its tests with a network are among all others.
client_for_typescript() {
    (
        cd node/clients/typescript
        npm run --silent lint
        npm run --silent generate -- --check
        npm run --silent build
        npm run --silent test
        npm run --silent test:page
    )
}

# console: checks the console, and that the program has the files which its source makes. Its tests with a network are among
# all others.
console() {
    (
        cd node/console
        npm run --silent lint
        npm run --silent check
        npm run --silent test
    )
}

# Python's checks use one core, so they run beside the others. Their output waits in the pipe.
clients_and_console() {
    client_for_python 2>&1 | {
        say "-- the client for TypeScript"
        client_for_typescript </dev/null
        say "-- the console"
        console </dev/null
        say "-- the client for Python"
        cat
    }
}

packages() {
    step "packages for Python" ensure_python_packages
    step "packages for Node.js" ensure_node_packages
}

# compile TARGET…: builds the program, as node/launch.sh does, and these tests. The modules are compared meanwhile, because
# each build leaves a core idle at times.
compile() {
    local status=0
    nice node/clients/wasm/build.sh --check &
    RUSTC_WRAPPER="$root/integration/test-rustc.sh" cargo build --release --locked --workspace --bin minidlt "$@" || status=$?
    wait "$!" || status=$?
    return "$status"
}

# Each of these leaves a core idle much of the time, so they run side by side.
small_tests() {
    local output status=0
    output="$(mktemp)"
    clients_and_console >"$output" 2>&1 &
    tests --lib --bins "$@" || status=$?
    wait "$!" || status=$?
    cat "$output"
    rm "$output"
    return "$status"
}

# files_in_memory: killing a node tests the same there, and syncs cost nothing. Power failures are simulated anyway.
files_in_memory() {
    local free_kib
    free_kib="$(df --output=avail /dev/shm 2>/dev/null | tail -n 1)" || return 0
    [ "$free_kib" -lt $((6 << 20)) ] || grep -q ' /dev/shm .*noexec' /proc/mounts || echo /dev/shm
}

everyday() {
    step "tools" test_tools
    step "shell scripts: shellcheck" check_shell
    step "features: the same for the program and its tests" same_features
    static_checks
    step "examples in the SDK's documentation" cargo test --release --locked --doc -p minidlt-contract
    packages
    local programs place="${TMPDIR:-$(files_in_memory)}"
    local -x TMPDIR="${place:-/tmp}"
    mapfile -t programs < <(small_programs)
    step "the choice of RocksDB's compiler" cargo test --release --locked "${unity_build[@]}"
    step "the program, all tests, and the modules of WebAssembly: compiling" compile --tests --test promises
    step "the client for TypeScript: building" npm run --silent --prefix node/clients/typescript build
    step "the simulator, with fixed seeds" tests --test promises -- --skip random_search_
    step "tests of whole nodes" tests --test everyday -- "${slow_tests[@]/#/--skip=}"
    step "tests of crates, the clients and the console" small_tests "${programs[@]}"
}

static_checks() {
    step "formatting: cargo fmt" formatting
    step "imports: no cycles, and none from a later folder" imports
    step "lints and bans (.clippy.toml): cargo clippy" lints
}

quick() {
    compile_fast
    static_checks
    step "tests beside the code" tests --lib --bins
}

# The parts of the long run. Each is a function, `long_` and the part's name, and should take less than an hour on two
# cores.

# What could not be looked up does not stop the other parts. The script has said NOT RUN then.
long_advisories() { integration/advisories.sh || [ "$?" -eq 3 ]; }

long_balances() { TEST_RACE_MOVES=100000 tests --test everyday -- race::balances:: race::keeper::no_ --nocapture; }

# The benchmarks that first load 200,000 trades or a million records. They take as long as all others.
capacity_tests=(
    day::day_of_200_000_trades_
    large_state::
    moves::million_accounts_
    private::many_private_records_
    private::node_with_a_million_
    questions::
)

long_capacity() { TEST_LONG=1 tests --test speed -- "${capacity_tests[@]}" --nocapture --test-threads 1; }

long_cargo_install() { integration/cargo-install.sh; }

long_cel() {
    TEST_CALCULATIONS=50000 tests --test cel arithmetic
    if [ -n "${TEST_CEL_SPEC:-}" ]; then
        TEST_CEL_SPEC="$(realpath "$TEST_CEL_SPEC")" tests --test cel_spec -- --nocapture
    else
        say "NOT RUN: set TEST_CEL_SPEC, as integration/README.md says"
    fi
}

# Adds large data, deadlines, the manual's pictures, and accessibility scans of every state of every screen.
long_console() {
    TEST_LONG=1 client_for_typescript
    TEST_LONG=1 tests --test everyday console:: -- --include-ignored
}

long_costs() { tests --test costs -- --nocapture; }

long_disk() {
    local modules="$CARGO_TARGET_DIR/tmp/contracts"
    integration/contracts/build.sh "$modules" settlement
    TEST_SETTLEMENT="$modules/settlement.wasm" tests --test disk -- --nocapture --test-threads 1
}

long_e_invoices() {
    [ -n "${TEST_E_INVOICES:-}" ] || say "NOT RUN: the public examples; set TEST_E_INVOICES, as integration/README.md says"
    PYTHONPATH="$root/node/clients/python/src" "$TEST_PYTHON" integration/tests/long/e_invoices.py \
        "$CARGO_TARGET_DIR/release/minidlt" ${TEST_E_INVOICES:+"$TEST_E_INVOICES"}
}

# These tests measure how fast a network recovers, so no more of them run at once than there are cores.
long_faults() {
    RUST_TEST_THREADS="$(nproc)" TEST_SIGKILLS=60 TEST_PARTITIONS=2 TEST_CUT_SECONDS=60 TEST_PAUSE_SECONDS=60 \
        TEST_STORM_SECONDS=180 integration/faults.sh processes
}

# The files are in memory, so that syncs cost nothing.
long_fault_points() {
    TMPDIR=/dev/shm TEST_FAULT_POINTS=all tests --test everyday fault_points::single_node -- --nocapture
    # Not in /dev/shm, which may be small: a vault wants 1 GiB free.
    TEST_FAULT_POINTS=all tests --test everyday fault_points -- --skip single_node --skip node_of_four --nocapture
    TMPDIR=/dev/shm TEST_FAULT_POINTS=120 tests --test everyday fault_points::node_of_four -- --nocapture
    TEST_LONG=1 TEST_ALL_INSTANTS=1 tests --test everyday questions -- --nocapture
}

long_fuzzing() { TEST_FUZZ_SECONDS=60 integration/faults.sh fuzzing; }

long_growth() { integration/growth.sh "$CARGO_TARGET_DIR/release/minidlt" "${TEST_GROWTH_TRANSACTIONS:-1000000}"; }

long_histories() {
    npm run --silent --prefix node/clients/typescript build
    tests --test histories -- --nocapture
}

long_hledger() {
    command -v hledger >/dev/null || install_packages hledger
    tests --test hledger -- --nocapture
}

long_install() { integration/install.sh; }

long_keycloak() {
    local version=26.7.3 place="${XDG_CACHE_HOME:-$HOME/.cache}/minidlt"
    command -v mvn >/dev/null || install_packages maven
    if [ ! -d "$place/keycloak-$version" ]; then
        mvn --quiet --batch-mode --strict-checksums dependency:copy -DoutputDirectory="$place/download" \
            -Dartifact="org.keycloak:keycloak-quarkus-dist:$version:tar.gz"
        tar -xzf "$place/download/keycloak-quarkus-dist-$version.tar.gz" -C "$place/download"
        mv "$place/download/keycloak-$version" "$place"
        rm -r "$place/download"
    fi
    npm run --silent --prefix node/clients/typescript build
    TEST_KEYCLOAK="$place/keycloak-$version" TEST_PROGRAM="$CARGO_TARGET_DIR/release/minidlt" TEST_BASE_PORT=21001 \
        node --test --test-timeout=1200000 node/console/test/keycloak.test.mjs
}

# Also the limits that take minutes to meet, or thousands of connections.
long_limits() { TEST_ALL_LIMITS=1 TEST_ATTACKS=1000 tests --test everyday hostile_requests:: -- --nocapture; }

# Measures what contracts cost, and a ledger of 100,000 transactions.
long_measurements() { tests --test contract_costs --test scale -- --nocapture --test-threads 1; }

long_mirror() {
    TEST_MIRROR_KILLS=100 tests --test everyday mirror::kills:: -- --nocapture
    TEST_LONG=1 tests --test speed mirror:: -- --nocapture
}

# Skips the tests in the mode in which they run every day.
long_modes() { tests --test modes -- --skip main_job:: --skip fifth_organisation:: --skip rotation::; }

long_old_clients() {
    # The Rust client as programs get it that were written against a release: without `unstable-types`.
    cargo clippy --release --locked -p minidlt-client --examples -- -D warnings
    npm run --silent --prefix node/clients/typescript build
    integration/old-clients.sh 0.4.0 "$CARGO_TARGET_DIR/release/minidlt"
}

# The first time it also builds the program of that release.
long_older_clients() {
    local old
    old="$(integration/upgrade.sh --build 0556a389)"
    npm run --silent --prefix node/clients/typescript build
    integration/old-clients.sh 0.3.0 "$CARGO_TARGET_DIR/release/minidlt" "$old"
}

long_package() { integration/package.sh; }

long_peppol() {
    if [ -n "${TEST_PEPPOL:-}" ]; then
        "$TEST_PYTHON" integration/tests/long/peppol.py "$CARGO_TARGET_DIR/release/minidlt" "$TEST_PEPPOL"
    else
        say "NOT RUN: set TEST_PEPPOL, as integration/README.md says"
    fi
}

long_private() { TEST_PRIVATE_ROUNDS=40 tests --test everyday private_types::leaks:: -- --nocapture; }

# A million operations in memory, with new seeds each time.
long_promises() {
    tests --test promises random_search_
    integration/simulate.sh --seed "${TEST_SEED:-$(date +%s)0000}" --seeds "${TEST_SEEDS:-10000}" --coverage
}

long_race() { TEST_RACE_KEYS=10000 tests --test everyday race::each_key -- --nocapture; }

long_python_versions() {
    local pythons python
    pythons="$(node/clients/python/versions.sh)"
    for python in $pythons; do TEST_PYTHON="$python" tests --test everyday clients::python_client; done
}

long_scenarios() { TEST_LONG=1 tests --test everyday scenarios::nodes::examples_ -- --nocapture; }

# Others' schemas are not in the repository: integration/tests/long/schemas.rs says where they are looked for.
long_schemas() {
    if [ -n "${TEST_SCHEMA_SUITE:-}" ] && [ -n "${TEST_EPCIS:-}" ]; then
        tests --test schemas -- --nocapture
    else
        say "NOT RUN: set TEST_SCHEMA_SUITE and TEST_EPCIS, as integration/README.md says"
    fi
}

long_security() { TEST_LONG=1 tests --test everyday security:: -- --nocapture; }

# As many seeds as two cores can do in half an hour. integration/faults.sh takes more.
long_simulation() { TEST_SIMULATED_SEEDS="${TEST_SIMULATED_SEEDS:-6000}" integration/faults.sh simulation; }

# The tests that take a sample every day, at their full size.
long_sizes() {
    TEST_LONG=1 tests --lib ledger::wal::
    TEST_LONG=1 tests --test storage --test proofs
    TEST_LONG=1 tests --test everyday -- released:: records:: private::committed keys::
}

long_slow() {
    npm run --silent --prefix node/clients/typescript build
    tests --test everyday -- "${slow_tests[@]}"
}

long_typescript_versions() {
    npm run --silent --prefix node/clients/typescript build
    node/clients/typescript/test/versions.sh
}

# The first time it also builds the programs of earlier releases.
long_upgrade() { integration/upgrade.sh; }

long_webhooks() { TEST_WEBHOOK_EVENTS=10000 tests --test everyday webhooks::failures::random -- --nocapture; }

long_workbooks() {
    command -v localc >/dev/null || install_packages libreoffice-calc
    "$TEST_PYTHON" integration/tests/long/workbooks.py "$CARGO_TARGET_DIR/release/minidlt"
}

# Skips the benchmarks of the parts `capacity` and `mirror`.
long_speed() {
    tests --test network -- fairness:: cuts:: --nocapture --test-threads 1
    tests --test everyday -- contract_settles_each_ endorsement_of_a_burst_ hostile_peers:: --nocapture --test-threads 1
    TEST_LONG=1 tests --test speed -- "${capacity_tests[@]/#/--skip=}" --skip mirror:: --nocapture --test-threads 1
}

# run_part PART: a part ends at its first failure, and the other parts still run.
failed=()
run_part() {
    local status
    # Not with ||, which would make the shell ignore failures within the part.
    set +e
    (
        set -e
        "long_$1"
    )
    status=$?
    set -e
    [ "$status" -eq 0 ] || failed+=("$1")
}

long() {
    local part known
    known="$(declare -F | sed -n 's/^declare -f long_//p' | tr '\n' ' ')"
    for part in "$@"; do
        [[ " $known" == *" $part "* ]] || EXIT_CODE=2 die "what is '$part'? integration/test.sh long [PART…], of: $known"
    done
    if [ "$#" -eq 0 ]; then
        everyday
        # shellcheck disable=SC2086 # names, one a word
        set -- $known
    else
        step "tools" test_tools
    fi
    packages
    step "the program: cargo build" cargo build --release --locked -p minidlt
    for part in "$@"; do step "long: $part" run_part "$part"; done
    [ "${#failed[@]}" -eq 0 ] || die "these parts failed, as shown above: ${failed[*]}"
}

finished=""
trap tell_times EXIT
case "${1:-}" in
    "") everyday ;;
    quick | long) "$@" ;;
    *) EXIT_CODE=2 die "what is '$1'? integration/test.sh [quick | long [PART…]]" ;;
esac
finished=yes

# shellcheck shell=bash
# `integration/test.sh long`: tests that take long, measure, or need something from outside. They use the optimised build.
#
# Each part is a function, `long_` and the part's name, and should take less than an hour on two cores. It is in one area.

declare -A areas=(
    [random]="promises stores examples histories scenarios simulation fuzzing"
    [resilience]="faults fault_points modes race balances private webhooks limits security sizes console"
    [compatibility]="builds upgrade old_clients python_versions typescript_versions"
    [outside]="cel schemas peppol e_invoices workbooks hledger keycloak mirror object_storage advisories"
    [packaging]="package install cargo_install"
    [performance]="speed capacity costs disk growth measurements"
)

# What could not be looked up does not stop the other parts. The script has said NOT RUN then.
long_advisories() { integration/advisories.sh || [ "$?" -eq 3 ]; }

long_balances() { TEST_RACE_MOVES=100000 tests --test everyday -- race::balances:: race::keeper::no_ --nocapture; }

long_builds() {
    cargo_build
    tests --test everyday builds::network_of_both_
}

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
    TEST_LONG=1 test_typescript
    TEST_LONG=1 tests --test everyday console::
}

long_costs() { tests --test costs -- --nocapture; }

long_disk() {
    local modules="$CARGO_TARGET_DIR/tmp/contracts"
    integration/contracts/build.sh "$modules" settlement
    TEST_SETTLEMENT="$modules/settlement.wasm" tests --test disk -- --nocapture --test-threads 1
}

long_e_invoices() {
    [ -n "${TEST_E_INVOICES:-}" ] || say "NOT RUN: the public examples; set TEST_E_INVOICES, as integration/README.md says"
    PYTHONPATH="$PWD/node/clients/python/src" "$TEST_PYTHON" integration/tests/long/e_invoices.py \
        "$(program)" ${TEST_E_INVOICES:+"$TEST_E_INVOICES"}
}

long_examples() { TEST_LONG=1 tests --test everyday examples::variations_ -- --nocapture; }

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

long_growth() { integration/growth.sh "$(program)" "${TEST_GROWTH_TRANSACTIONS:-1000000}"; }

long_histories() { tests --test histories -- --nocapture; }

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
    TEST_KEYCLOAK="$place/keycloak-$version" TEST_PROGRAM="$(program)" TEST_BASE_PORT=21001 \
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

long_object_storage() { integration/object-storage.sh "$(program)"; }

# The first time it also builds the tests of the previous release.
long_old_clients() {
    integration/old-clients.sh suites "$(program)"
    integration/old-clients.sh manual "$(program)"
}

long_package() { integration/package.sh; }

long_peppol() {
    if [ -n "${TEST_PEPPOL:-}" ]; then
        "$TEST_PYTHON" integration/tests/long/peppol.py "$(program)" "$TEST_PEPPOL"
    else
        say "NOT RUN: set TEST_PEPPOL, as integration/README.md says"
    fi
}

long_private() { TEST_PRIVATE_ROUNDS=40 tests --test everyday private_types::leaks:: -- --nocapture; }

# A million operations in memory, with new seeds each time.
long_promises() {
    integration/simulate.sh --release --seed "${TEST_SEED:-$(date +%s)0000}" --seeds "${TEST_SEEDS:-10000}" --coverage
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

# The real vault, indexes and private books follow new histories of the simulator.
long_stores() { TEST_SEED="${TEST_SEED:-$(date +%s)0000}" TEST_SEEDS="${TEST_SEEDS:-100}" tests --test promises stores::; }

# The tests that take a sample every day, at their full size.
long_sizes() {
    TEST_LONG=1 tests --lib ledger::wal::
    TEST_LONG=1 tests --test storage --test proofs
    TEST_LONG=1 tests --test everyday -- released:: records:: private::committed keys::
}

long_typescript_versions() { node/clients/typescript/test/versions.sh; }

# The first time it also builds the program of the previous release.
long_upgrade() { integration/upgrade.sh --release; }

long_webhooks() { TEST_WEBHOOK_EVENTS=10000 tests --test everyday webhooks::failures::random -- --nocapture; }

long_workbooks() {
    command -v localc >/dev/null || install_packages libreoffice-calc
    "$TEST_PYTHON" integration/tests/long/workbooks.py "$(program)"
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

# parts_of AREA|PART: prints the parts that a name stands for.
parts_of() {
    if [ -n "${areas[$1]:-}" ]; then
        echo "${areas[$1]}"
    elif declare -F "long_$1" >/dev/null; then
        echo "$1"
    else
        EXIT_CODE=2 die "what is '$1'? Name one of these areas, or one of their parts:"$'\n'"$(list_areas)"
    fi
}

list_areas() {
    local area
    for area in "${!areas[@]}"; do printf '  %-14s %s\n' "$area" "${areas[$area]}"; done | sort
}

long() {
    local name parts="" part
    for name in "${@:-${!areas[@]}}"; do parts+=" $(parts_of "$name")"; done

    use_optimised_build
    if [ "$#" -eq 0 ]; then
        readme
        lint
        full
    fi
    step "tools" all_tools
    step "the program" cargo_build --release -p minidlt

    export TEST_TIERS="$ALL_TIERS"
    for part in $parts; do step "long: $part" run_part "$part"; done
    [ "${#failed[@]}" -eq 0 ] || die "these parts failed, as shown above: ${failed[*]}"
}

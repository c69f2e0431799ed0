# shellcheck shell=bash
# `integration/test.sh lint`: formatters, linters, type checkers, and the generated files of the clients.

# The crate that chooses RocksDB's compiler is a workspace of its own.
unity_build=(--manifest-path node/unity-build/Cargo.toml)

shell_scripts() {
    find . -name target -prune -o -name node_modules -prune -o -name '*.sh' -print0
    printf '%s\0' .ci/run node/unity-build/{c++,c-compiler}
}

check_shell() { shell_scripts | xargs -0 shellcheck --external-sources; }

formatting() {
    cargo fmt --all --check
    cargo fmt "${unity_build[@]}" --check
}

imports() {
    python3 integration/test_imports.py
    python3 integration/imports.py
}

# features CARGO-TREE-ARGUMENT…: prints the dependencies, each with its features, one a line.
features() {
    cargo tree --locked --prefix none --format '{p} {f}' "$@" | sed 's/ (\*)$//' | sort -u
}

# same_features: cargo compiles a dependency once for each set of features, and with it all crates that depend on it.
same_features() {
    local all crate edges other
    all="$(features --workspace)"
    other="$(comm -23 <(features -p minidlt --edges normal,build) <(echo "$all"))"
    [ -z "$other" ] || die "tests turn on more features of these; turn them on in Cargo.toml:"$'\n'"$other"

    # Build scripts and macros have copies of their own, which can hide a difference. So the second round is without them.
    for edges in normal,build,dev normal,dev,no-proc-macro; do
        all="$(features --workspace --edges "$edges")"
        for crate in minidlt-{rules,proofs,engine}; do
            other="$(comm -23 <(features -p "$crate" --edges "$edges") <(echo "$all"))"
            [ -z "$other" ] || die "$crate alone lacks features of these; see protocol/same-features/lib.rs:"$'\n'"$other"
        done
    done
}

# unit_tests_are_run: a library without unit tests has `test = false`, so that it is not compiled again for them.
unit_tests_are_run() {
    local manifest sources
    for manifest in $(git ls-files '*/Cargo.toml'); do
        sources="$(dirname "$manifest")/src"
        sed -n '/^\[lib\]/,/^$/p' "$manifest" | grep -x 'test = false' >/dev/null || continue
        if grep -rsE '#\[(\w+::)?test' "$sources"; then
            die "these tests would never run; remove 'test = false' from [lib] in $manifest"
        fi
    done
}

clippy() {
    # The last option for cargo adds the test programs that it does not run by default.
    cargo clippy --locked --workspace --lib --bins --examples --tests --test '*' -- -D warnings
    cargo clippy --locked --all-targets "${unity_build[@]}" -- -D warnings
}

lint_python() (
    local tools="${TEST_PYTHON%/*}" scripts=("$PWD"/integration/{imports,versions,tiers/runner}.py)
    cd node/clients/python || exit
    "$tools/ruff" check --quiet .
    "$tools/ruff" format --check --quiet .
    "$tools/python" generate.py --check
    "$tools/mypy"
    "$tools/ruff" check --quiet --config pyproject.toml --ignore D,S105,S603,T201,PLR0911 "${scripts[@]}"
    "$tools/mypy" "${scripts[@]}"
)

lint_typescript() {
    npm run --silent --prefix node/clients/typescript lint
    npm run --silent --prefix node/clients/typescript generate -- --check
}

lint_console() {
    npm run --silent --prefix node/console lint
    npm run --silent --prefix node/console check
}

# Each of these uses one core.
lint_clients() { side_by_side lint_python lint_typescript lint_console; }

# Each leaves a core idle at times.
clippy_and_modules() { side_by_side clippy check_modules; }

check_modules() { node/clients/wasm/build.sh --check; }

lint() {
    step "tools" lint_tools
    step "shell scripts" check_shell
    step "formatting" formatting
    step "imports: no cycles, and none from a later folder" imports
    step "versions of the rules: compared in one file" python3 integration/versions.py
    step "features: the same in each build" same_features
    step "unit tests: all are run" unit_tests_are_run
    step "the clients and the console" lint_clients
    step "clippy, and the modules of WebAssembly" clippy_and_modules
}

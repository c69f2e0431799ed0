# shellcheck shell=bash
# Runs the steps of integration/test.sh, and ends its output with where the time went.

# How many of the slowest tests and test programs are shown.
SLOWEST=10

steps=()
began=()
finished=""

# begin_report: runner.py appends a line to TEST_TIMES for each test and each test program. The file stays, for a closer look.
begin_report() {
    export TEST_TIMES="$CARGO_TARGET_DIR/tmp/test-times.txt"
    mkdir -p "$(dirname "$TEST_TIMES")"
    : >"$TEST_TIMES"
    trap end_report EXIT
}

# step WHAT COMMAND…: runs a command, and notes when it began.
step() {
    steps+=("$1")
    began+=("$SECONDS")
    say ""
    say "== $1"
    shift
    "$@"
}

# side_by_side FUNCTION…: runs them at once, and prints the output of one after the other.
side_by_side() {
    local outputs name status=0
    local -A processes
    outputs="$(mktemp -d)"
    for name; do
        : >"$outputs/$name"
        "$name" </dev/null >>"$outputs/$name" 2>&1 &
        processes[$name]="$!"
    done
    for name; do
        say "-- $name"
        tail --lines +1 --follow --pid "${processes[$name]}" "$outputs/$name"
        wait "${processes[$name]}" || { status="$?" && say "-- $name failed"; }
    done
    rm -r "$outputs"
    return "$status"
}

# slowest KIND HEADING: prints the largest times of this kind, if there are any.
slowest() {
    grep -q "^$1 " "$TEST_TIMES" || return 0
    say ""
    say "$2"
    grep "^$1 " "$TEST_TIMES" | sort -k 2 -n -r |
        awk -v most="$SLOWEST" 'NR <= most { printf "%5.0f s  %s %s\n", $2, $3, $4 }' >&2
}

# list_tests KIND HEADING: prints the lines of this kind, if there are any.
list_tests() {
    grep -q "^$1 " "$TEST_TIMES" || return 0
    say ""
    say "$2"
    sed -n "s/^$1 /  /p" "$TEST_TIMES" | sort -u >&2
}

end_report() {
    local i
    [ "${#steps[@]}" -gt 0 ] || return 0
    slowest test "slowest tests, while others ran beside them (all are in $TEST_TIMES):"
    slowest cpu "test programs with the most CPU time, including the nodes that they start:"

    began+=("$SECONDS")
    say ""
    say "steps:"
    for i in "${!steps[@]}"; do
        say "$(printf '%5d s  %s' "$((began[i + 1] - began[i]))" "${steps[i]}")"
    done

    list_tests skipped "NOT RUN on this machine:"
    list_tests failed "failed tests:"
    if [ -n "$finished" ]; then say "all checks passed"; else say "not all checks passed"; fi
}

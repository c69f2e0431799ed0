#!/usr/bin/env bash
# Fuzzes every decoder of data from others, each for some seconds (60 by default), and prints a table of the results.
# Useful new inputs are kept beside the build. An input that makes a target crash is kept in integration/fuzz/artifacts,
# and the exit code is 1.
#
#   integration/fuzz.sh [SECONDS] [TARGET…]
#   integration/fuzz.sh --keep [TARGET…]    updates integration/fuzz/corpus with the inputs that reach more
#                                           of the code than those in it, at their smallest
set -euo pipefail

integration="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
# shellcheck source=node/setup.sh
. "$integration/../node/setup.sh"

# Longer than any useful input. The size limits of the decoders have tests of their own.
MAX_INPUT_BYTES=16384
# The time limit for a single input, and the memory limit for the whole process.
MAX_SECONDS=10
MAX_MEMORY_MIB=1024
# The largest input that is kept, and the most inputs that are kept for a target.
MAX_KEPT_BYTES=8192
MAX_KEPT_FILES=32

# Adds the coverage counters and comparisons that libFuzzer reads. Stable compilers have them, too.
FLAGS=(
    -Cpasses=sancov-module -Ccodegen-units=1
    -Cllvm-args=-sanitizer-coverage-level=4
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters
    -Cllvm-args=-sanitizer-coverage-pc-table
    -Cllvm-args=-sanitizer-coverage-trace-compares
    --cfg fuzzing
)

keep=false
seconds=60
case "${1:-}" in
    --keep) keep=true; shift ;;
    [0-9]*) seconds="$1"; shift ;;
esac
if [ "$#" -gt 0 ]; then
    targets=("$@")
else
    mapfile -t targets < <(sed -n 's/^name = "\(.*\)"$/\1/p' "$integration/fuzz/Cargo.toml" | tail -n +2)
fi

# With a target triple, cargo builds build scripts and macros without these flags.
triple="$(rustc -vV | sed -n 's/^host: //p')"
built="$CARGO_TARGET_DIR/fuzz"
work="$built/work"

build() {
    say "building the targets"
    (cd "$integration/fuzz" &&
        CARGO_TARGET_DIR="$built" RUSTFLAGS="${FLAGS[*]}" cargo build --quiet --release --target "$triple")
}

write_seeds() {
    mkdir -p "$work/seeds"
    (cd "$integration/.." && TEST_FUZZ_SEEDS="$work/seeds" cargo test --quiet --release --locked \
        --workspace --test fuzz_corpus seeds >/dev/null)
}

program() { printf '%s' "$built/$triple/release/$1"; }

# fuzz TARGET: fuzzes a target until its first crash, and prints its line of the table.
fuzz() {
    local target="$1" log="$work/$1.log" crashes=0 edges
    mkdir -p "$work/corpus/$target" "$integration/fuzz/corpus/$target" "$integration/fuzz/artifacts/$target"
    "$(program "$target")" -max_total_time="$seconds" -max_len="$MAX_INPUT_BYTES" -timeout="$MAX_SECONDS" \
        -rss_limit_mb="$MAX_MEMORY_MIB" -print_final_stats=1 -artifact_prefix="$integration/fuzz/artifacts/$target/" \
        "$work/corpus/$target" "$integration/fuzz/corpus/$target" "$work/seeds/$target" >"$log" 2>&1 || crashes=1
    edges="$(grep -o 'cov: [0-9]*' "$log" | tail -n 1 | cut -d' ' -f2 || true)"
    stat() { sed -n "s/^stat::$1: *//p" "$log"; }
    printf '%-12s %12s %8s %8s %8s %8s\n' "$target" "$(stat number_of_executed_units)" "${edges:-0}" \
        "$(find "$work/corpus/$target" -type f | wc -l)" "$(stat peak_rss_mb)" "$crashes"
    if [ "$crashes" -ne 0 ]; then
        say "$target failed: see $log"
        failed=1
    fi
}

# keep_best TARGET: keeps the inputs that reach most of the code with the least data. libFuzzer first writes those that
# add most.
keep_best() {
    local target="$1" merged="$work/merged/$1" kept="$integration/fuzz/corpus/$1"
    rm -rf "$merged"
    mkdir -p "$merged" "$kept" "$work/corpus/$target"
    "$(program "$target")" -set_cover_merge=1 -max_len="$MAX_KEPT_BYTES" "$merged" "$kept" "$work/corpus/$target" \
        >"$work/$target.merge.log" 2>&1
    find "$kept" -type f -delete
    find "$merged" -type f -printf '%C@ %p\n' | sort -n | sed -n "1,${MAX_KEPT_FILES}p" | cut -d' ' -f2- |
        xargs -r cp -t "$kept"
    printf '%-12s %s inputs, %s bytes\n' "$target" "$(find "$kept" -type f | wc -l)" \
        "$(find "$kept" -type f -printf '%s\n' | awk '{ sum += $1 } END { print sum + 0 }')"
}

build
write_seeds
failed=0
if "$keep"; then
    for target in "${targets[@]}"; do keep_best "$target"; done
else
    printf '%-12s %12s %8s %8s %8s %8s\n' target executions edges corpus MiB crashes
    for target in "${targets[@]}"; do fuzz "$target"; done
fi
exit "$failed"

#!/usr/bin/env bash
# Prints the table of speed: each load on the nodes of two programs in turn, with the medians of some rounds. The first
# program makes the load for both. Let nothing else run meanwhile.
#
#   integration/speed.sh PROGRAM EARLIER [ROUNDS]    EARLIER is the program of another commit; 3 rounds take 10 minutes
#
# SPEED_ROWS is how the names of the rows to measure begin, and SPEED_DURATION the time of each run.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"
[[ "$#" -ge 2 && "${3:-3}" =~ ^[1-9][0-9]*$ ]] || die "usage: integration/speed.sh PROGRAM EARLIER [ROUNDS]"
command -v jq >/dev/null || install_packages jq
declare -A programs=([now]="$(realpath "$1")" [earlier]="$(realpath "$2")")
rounds="${3:-3}"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT

# row NAME FLAG…
row() {
    local round side
    [[ "$1" == "${SPEED_ROWS:-}"* ]] || return 0
    [[ "$*" != *--contract* ]] || "$root/integration/contracts/build.sh" "$work/modules" >&2
    for round in $(seq "$rounds"); do
        for side in earlier now; do
            "${programs[now]}" bench --program "${programs[$side]}" --duration "${SPEED_DURATION:-10s}" "${@:2}" \
                --json "$work/$side-$round.json" >/dev/null 2>"$work/errors" || die "$1: $(cat "$work/errors")"
        done
    done
    jq -rn --arg name "$1" --slurpfile earlier <(cat "$work"/earlier-*) --slurpfile now <(cat "$work"/now-*) '
        def median: sort | .[length / 2 | floor];
        def cpu: ([to_entries[] | select(.key | test("^node[0-9]+_cpu_seconds$")).value] | add / length)
            * 1e6 / (.committed_per_s * .duration_s);
        def short: if . < 100 then . * 10 | round / 10 else round end;
        def both(figure): [$earlier, $now | map(figure)] as [$before, $after]
            | ([range($now | length) | $after[.] / $before[.]] | median * 100 | round / 100) as $ratio
            | "\($before | median | short) → \($after | median | short) (\($ratio))";
        "| \($name) | \(both(.committed_per_s)) | \(both(cpu)) | \(both(.latency_p50_ms)) |"'
}

echo "| load | committed a second | CPU, µs a transaction and node | latency, median, ms |"
echo "|---|---:|---:|---:|"
row "P-256" --keys p256
row "settlement, Ed25519" --keys ed25519 --contract settlement --modules "$work/modules"
row "Ed25519" --keys ed25519
row "secp256k1"
row "100 a second, 50 ms between nodes and back" --rate 100 --delay 50
row "100 a second" --rate 100

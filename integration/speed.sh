#!/usr/bin/env bash
# Prints the tables of speed: each load on the nodes of two programs in turn, with the medians of some rounds. The first
# program makes the load for both, but each runs its own day and sheet. Let nothing else run meanwhile.
#
#   integration/speed.sh PROGRAM EARLIER [ROUNDS]    EARLIER is an optimised build; 3 rounds take an hour
#
# SPEED_ROWS is how the names of the rows to measure begin, SPEED_DURATION the time of each run, and SPEED_SHEET the
# number of rows in the sheet.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"
[[ "$#" -ge 2 && "${3:-3}" =~ ^[1-9][0-9]*$ ]] || die "usage: integration/speed.sh PROGRAM EARLIER [ROUNDS]"
command -v jq >/dev/null || install_packages jq
declare -A programs=([now]="$(realpath "$1")" [earlier]="$(realpath "$2")")
rounds="${3:-3}"
work="$(mktemp -d)"
trap 'stop_network; rm -rf "$work"' EXIT

stop_network() {
    [ ! -d "$work/network" ] || "${programs[now]}" demo stop --dir "$work/network" >/dev/null 2>&1
    rm -rf "$work/network"
}

# table NAME CELLS: prints a line from the figures of all rounds. CELLS is a text of jq.
table() {
    jq -rn --arg name "$1" --slurpfile earlier <(cat "$work"/earlier-*) --slurpfile now <(cat "$work"/now-*) '
        def median: sort | .[length / 2 | floor];
        def of_nodes(name): [to_entries[] | select(.key | test("^node[0-9]+_" + name + "$")).value];
        def rate: [.records_per_s, .committed_per_s] | max;
        def cpu: (of_nodes("cpu_seconds") | add / length) * 1e6 / (rate * .duration_s);
        def short: if . < 100 then . * 10 | round / 10 else round end;
        def both(figure): [$earlier, $now | map(figure)] as [$before, $after]
            | ([range($now | length) | $after[.] / $before[.]] | median * 100 | round / 100) as $ratio
            | "\($before | median | short) → \($after | median | short) (\($ratio))";
        "| \($name) | '"$2"' |"'
}

# measure NAME FLAG…: runs all rounds of `bench`.
measure() {
    local round side
    for round in $(seq "$rounds"); do
        for side in earlier now; do
            "${programs[now]}" bench --program "${programs[$side]}" "${@:2}" \
                --json "$work/$side-$round.json" >/dev/null 2>"$work/errors" || die "$1: $(cat "$work/errors")"
        done
    done
}

# day NAME FLAG…
day() {
    [[ "$1" == "${SPEED_ROWS:-}"* ]] || return 0
    measure "$@" --day --keys ed25519
    table "$1" '\(both(.report_s)) | \(both(.match_s)) | \(both(.settle_s)) | \(both(.trades_per_s)) | \(both(.cpu_seconds)) | \(both(.peak_memory_mib))'
}

# row NAME FLAG…
row() {
    [[ "$1" == "${SPEED_ROWS:-}"* ]] || return 0
    [[ "$*" != *--contract* ]] || "$root/integration/contracts/build.sh" "$work/modules" >&2
    measure "$@" --duration "${SPEED_DURATION:-10s}"
    table "$1" '\(both(rate)) | \(both(cpu)) | \(both(.latency_p50_ms)) | \(both(of_nodes("peak_memory_mib") | max))'
}

# submit_sheet PROGRAM: prints how many milliseconds it takes to load the sheet into a new network.
submit_sheet() {
    local users="$work/network/users" began
    rm -f "$work/type.json"
    {
        "$1" init --nodes 4 --keys ed25519 --base-port 21001 --dir "$work/network" &&
            "$1" demo --no-data --detach --dir "$work/network" &&
            "$1" record-type set lot --from "$work/lot.yaml" --out "$work/type.json" --as "$users/admin" &&
            "$1" endorse "$work/type.json" --as "$users/admin-Org02" &&
            "$1" endorse "$work/type.json" --as "$users/admin-Org03" &&
            "$1" send "$work/type.json" --as "$users/admin" &&
            began="$(date +%s%3N)" &&
            "$1" submit "$work/lots.csv" --type lot --as "$users/trader"
    } </dev/null >"$work/errors" 2>&1 || die "sheet: $(cat "$work/errors")"
    echo "$(($(date +%s%3N) - began))"
    stop_network
}

sheet() {
    local round side rows="${SPEED_SHEET:-100000}"
    [[ sheet == "${SPEED_ROWS:-}"* ]] || return 0
    cat >"$work/lot.yaml" <<'END'
key: [number]
schema:
  type: object
  required: [number, product, kg]
  properties: {number: {type: string}, product: {type: string}, kg: {type: integer}, made: {type: string}}
END
    seq "$rows" | awk 'BEGIN { print "number,product,kg,made" } { print "L-" $1 ",wheat," $1 % 900 ",2026-08-03" }' >"$work/lots.csv"
    for round in $(seq "$rounds"); do
        for side in earlier now; do submit_sheet "${programs[$side]}" >"$work/$side-$round.json"; done
    done
    table "sheet of $rows keyed rows" "\\(both($rows * 1000 / .)) | | |"
}

echo "| day | report, s | match, s | settle, s | trades a second | CPU, s | MiB of a process |"
echo "|---|---:|---:|---:|---:|---:|---:|"
day "day, two firms, public"
day "day, two firms, private" --private
day "day, seven firms, public" --firms 7
day "day, seven firms, private" --firms 7 --private

echo
echo "| load | records or calls a second | CPU, µs for each on a node | latency, median, ms | MiB of a node |"
echo "|---|---:|---:|---:|---:|"
row "P-256" --keys p256
row "settlement, Ed25519" --keys ed25519 --contract settlement --modules "$work/modules"
row "Ed25519" --keys ed25519
row "secp256k1" --keys secp256k1
row "100 a second, 50 ms between nodes and back" --keys secp256k1 --rate 100 --delay 50
row "100 a second" --keys secp256k1 --rate 100

row "plain, 100 in a transaction" --keys ed25519 --records-per-transaction 100
row "keyed, one in a transaction" --keys ed25519 --keyed
row "keyed, 100 in a transaction" --keys ed25519 --keyed --records-per-transaction 100
row "random keys, 100 in a transaction" --keys ed25519 --keyed --random-keys --records-per-transaction 100
row "32 nodes" --keys ed25519 --nodes 32
sheet

#!/usr/bin/env bash
# Starts a network of N nodes on this machine. Installs what is missing, builds the program, and then runs
# `minidlt demo`, which does the rest. Wrong arguments are refused before the build, because the build takes long.
set -euo pipefail

here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
root="$(dirname "$here")"
# shellcheck source=node/setup.sh
. "$here/setup.sh"
development="$CARGO_TARGET_DIR/debug/minidlt"
optimised="$CARGO_TARGET_DIR/release/minidlt"

MAX_NODES=100
# The highest port from which a node has room for its three ports.
MAX_BASE_PORT=65533
# How long the nodes may take to stop.
STOP_SECONDS=30

usage() {
    cat <<'TEXT'
node/launch.sh N [--data FILE] [--dir DIR] [--consensus bft|full-consent] [--base-port PORT] [--detach] [--release]
node/launch.sh stop [--dir DIR]

  N            how many nodes, one an organisation: 1 to 100
  --data       records to submit when the nodes are ready: a table, a workbook or JSON
  --dir        where the network lives (network/ beside node/ unless given); made unless it is there
  --consensus  what counts as agreement in a new network (bft unless given)
  --base-port  where the ports of a new network begin, ten a node (3401 unless given): for two side by side
  --detach     leave the nodes running; 'node/launch.sh stop' ends them
  --release    use the optimised build: it runs several times as fast, and takes twice as long to compile

Ctrl-C stops all nodes that it started. It can be run from any directory.
Exit codes: 0 done, 1 failed, 2 wrong usage, 130 ended by Ctrl-C (129: by SIGHUP, 143: by SIGTERM).
TEXT
}

misuse() { EXIT_CODE=2 die "$*; see node/launch.sh --help"; }

what="" dir="$root/network" data="" consensus="" base_port="" detach="" release=""
while [ $# -gt 0 ]; do
    case "$1" in
        -h | --help | help) usage && exit 0 ;;
        --data | --dir | --consensus | --base-port)
            [[ $# -ge 2 && -n "$2" ]] || misuse "$1 needs a value"
            ;;&
        --data) data="$2" && shift 2 ;;
        --dir) dir="$2" && shift 2 ;;
        --consensus) consensus="$2" && shift 2 ;;
        --base-port) base_port="$2" && shift 2 ;;
        --detach) detach=yes && shift ;;
        --release) release=yes && shift ;;
        -*) misuse "$1 is not known" ;;
        *)
            [ -z "$what" ] || misuse "'$1' is one too many after '$what'"
            what="$1" && shift
            ;;
    esac
done
[ -n "$what" ] || misuse "say how many nodes, or stop"
dir="$(realpath -m -- "$dir")"
minidlt="$development"
[ -z "$release" ] || minidlt="$optimised"

# demo ARGUMENT…: replaces this script by `minidlt demo` on this network. Its messages name this script.
demo() { exec "$minidlt" demo --run-by node/launch.sh --dir "$dir" "$@"; }

# In a subshell: rustup chooses the toolchain by the directory, and --data is relative to the caller's.
# shellcheck disable=SC2086 # CARGO_FLAGS: more flags for cargo, such as --offline
build() (
    cd "$root"
    ensure_build_tools
    if [ -n "$release" ]; then
        say "using the optimised build; on two cores, it first compiles for 15 to 30 minutes"
        cargo_build ${CARGO_FLAGS:-} --release -p minidlt
    else
        say "using the development build; on two cores, it first compiles for 6 to 13 minutes"
        # All crates, so that `cargo build` has nothing left to do.
        cargo_build ${CARGO_FLAGS:-}
    fi
)

# stop_nodes: stops the nodes without the program, which may be missing: nodes must not run on while it is built.
# Process ids are reused, so a process counts as a node only if it has the node's command line.
stop_nodes() {
    local file node pid deadline=$((SECONDS + STOP_SECONDS)) stopped=0
    runs() { [[ "$(tr '\0' ' ' 2>/dev/null <"/proc/$1/cmdline")" == *" start $2 " ]]; }
    for file in "$dir"/*/node.pid; do
        node="$(dirname "$file")" pid="$(cat "$file" 2>/dev/null)" || continue
        runs "$pid" "$node" || continue
        stopped=$((stopped + 1))
        kill -TERM "$pid" 2>/dev/null || true
        while runs "$pid" "$node" && [ "$SECONDS" -lt "$deadline" ]; do sleep 0.1; done
        ! runs "$pid" "$node" || kill -KILL "$pid" 2>/dev/null || true
        rm -f "$file"
    done
    if [ "$stopped" -eq 0 ]; then
        say "nothing to stop: no node of $dir runs that node/launch.sh has started"
    else
        say "stopped: $stopped nodes"
    fi
}

if [ "$what" = stop ]; then
    [ -z "$data$consensus$base_port$detach" ] || misuse "stop takes --dir alone"
    for minidlt in "$development" "$optimised"; do
        [ ! -x "$minidlt" ] || demo stop
    done
    stop_nodes
    exit
fi

# within TEXT MOST: whether TEXT is a number from 1 to MOST. It is decimal, even with leading zeros.
within() { [[ "$1" =~ ^[0-9]{1,5}$ && "$((10#$1))" -ge 1 && "$((10#$1))" -le "$2" ]]; }

within "$what" "$MAX_NODES" || misuse "'$what' is neither a number of nodes from 1 to $MAX_NODES nor stop"
count="$((10#$what))"
if [ -n "$data" ]; then
    [[ -r "$data" && ! -d "$data" ]] || misuse "--data $data is not a file that can be read"
    [[ "${data,,}" =~ \.(json|jsonl|ndjson|csv|tsv|xlsx|xls|ods)$ ]] ||
        misuse "--data $data: its name must end in .json, .jsonl, .csv, .xlsx or .ods"
fi
case "$consensus" in
    "" | bft | full-consent) ;;
    *) misuse "--consensus is bft or full-consent, not '$consensus'" ;;
esac
if [ -n "$base_port" ]; then
    most="$((MAX_BASE_PORT - 10 * (count - 1)))"
    within "$base_port" "$most" || misuse "--base-port is from 1 to $most for $count nodes, not '$base_port'"
    base_port="$((10#$base_port))"
fi

build
records=(--no-data)
[ -z "$data" ] || records=(--data "$data")
demo "$count" "${records[@]}" ${consensus:+--consensus "$consensus"} ${base_port:+--base-port "$base_port"} ${detach:+--detach}

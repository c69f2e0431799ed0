#!/usr/bin/env bash
# Installs the last commit with `cargo install` from a git URL, and starts a network with that program.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
work="$(mktemp -d)"
program="$work/bin/minidlt"

clean_up() {
    [ ! -d "$work/network" ] || "$program" demo stop --dir "$work/network" || true
    rm -rf "$work"
}
trap clean_up EXIT

cd "$work"
"$root/integration/copy-repository.sh" clone

# As a user has it: without the settings of our scripts.
env -u CARGO_TARGET_DIR -u CC cargo install --locked --git "file://$work/clone" --root "$work" minidlt
"$program" init --nodes 4 --base-port 21001 --dir network
"$program" demo --detach --dir network | tee output
grep --quiet "receipt verified offline: " output

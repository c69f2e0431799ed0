#!/usr/bin/env bash
# Builds the program with profile-guided optimisation, and prints its path. The first build counts which code the
# benchmarks run, and the second is optimised for that. Its results are the same as those of any other build.
#
# It needs an llvm-profdata of the same major version as rustc's LLVM: that of `rustup component add llvm-tools`, or the
# one that LLVM_PROFDATA names.
set -euo pipefail

here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
cd "$here/../.."
# shellcheck source=node/setup.sh
. "$here/../setup.sh"

# A directory of its own, because our crates are removed from it before each build.
CARGO_TARGET_DIR+=/profile-guided
program="$CARGO_TARGET_DIR/release/minidlt"

find_profdata() {
    local wanted found
    wanted="$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')"
    found="${LLVM_PROFDATA:-$(rustc --print target-libdir)/../bin/llvm-profdata}"
    [[ "$("$found" merge --version 2>/dev/null)" == *"version $wanted."* ]] ||
        die "llvm-profdata $wanted is needed; run: rustup component add llvm-tools, or name one in LLVM_PROFDATA"
    echo "$found"
}

# build FLAG…: gives these flags to our crates. In RUSTFLAGS, they would have RocksDB compiled twice.
build() {
    export RUSTC_WORKSPACE_WRAPPER="$here/rustc.sh"
    # Neither cargo nor a compiler cache sees the flags, so they would take the last build for current.
    export RUSTC_WRAPPER=
    cargo clean --quiet --release --workspace
    # A process that is killed cannot write the profile of its values, so `-disable-vp` does without.
    WORKSPACE_RUSTFLAGS="$(printf '%s\n' -Cllvm-args=-disable-vp "$@")" cargo_build --release -p minidlt
}

# train FLAG…: runs one benchmark. Its nodes are killed at the end, so `%c` has them count in their files directly.
train() {
    say "training: minidlt bench $*"
    LLVM_PROFILE_FILE="$counts/%p%c.profraw" "$program" bench "$@" >"$counts/log" 2>&1 ||
        die "the benchmark failed: $(cat "$counts/log")"
}

ensure_build_tools
profdata="$(find_profdata)"
counts="$(mktemp -d)"
trap 'rm -rf "$counts"' EXIT

# With counters, rustc would keep unused code, some of which calls the parts of RocksDB that are not compiled.
build -Cprofile-generate="$counts" -Cllvm-args=-runtime-counter-relocation -Clink-arg=-Wl,--gc-sections

# Code that no benchmark runs is optimised for size.
train --keys ed25519 --day --trades 10000
train --keys ed25519 --day --trades 5000 --private
train --keys ed25519 --duration 3s --moves --records-per-transaction 100
train --keys ed25519 --duration 3s
train --keys secp256k1 --duration 2s --rate 100
"$profdata" merge --output "$counts/merged.profdata" "$counts"/*.profraw

build -Cprofile-use="$counts/merged.profdata"
echo "$program"

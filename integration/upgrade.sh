#!/usr/bin/env bash
# Upgrades networks of earlier releases under load, node by node, to the program of today, and back. Then it prints what
# was measured.
#
#   integration/upgrade.sh [COMMIT…]        the releases with data in integration/data/released, or those that are named
#   integration/upgrade.sh --build COMMIT…  only builds the programs of these releases, and prints their paths
#
# The program of each commit is built once, and kept. It links the RocksDB that was built for the program of today.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
cd "$root"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"

programs="${XDG_CACHE_HOME:-$HOME/.cache}/minidlt/programs"

releases() { basename --suffix .tar.gz --multiple integration/data/released/*.tar.gz; }

# rocksdb: the directory with the newest library that is built.
rocksdb() {
    local library
    library="$(find "$CARGO_TARGET_DIR/release/build" -name librocksdb.a -printf '%T@ %p\n' | sort -n | tail -n 1)"
    [ -n "$library" ] || die "RocksDB is not built in $CARGO_TARGET_DIR"
    dirname "${library#* }"
}

# The speed of an earlier program does not matter, so each gets the profile of today's development build. With one profile
# and one build directory, releases share the dependencies that have not changed.
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
awk '/^\[/ { is_dev = /^\[profile\.dev/ } is_dev' Cargo.toml >"$work/profile.toml"

# earlier_program COMMIT: builds the program of a commit, unless it is there.
earlier_program() {
    local commit="$1" program="$programs/$1/minidlt" source="$work/$1" rocksdb
    [ ! -x "$program" ] || return 0
    git cat-file -e "$commit^{commit}" 2>/dev/null || die "commit $commit is not in this clone; run: git fetch --unshallow"
    say "building the program of $commit"
    mkdir "$source"
    # Cargo notices changed sources by their times.
    git archive "$commit" | tar -x --touch -C "$source"
    rocksdb="$(rocksdb)"
    (cd "$source" && env ROCKSDB_LIB_DIR="$rocksdb" ROCKSDB_STATIC=1 CARGO_TARGET_DIR="$work/target" RUSTFLAGS="" \
        CARGO_INCREMENTAL=0 cargo build --locked -p minidlt --config "$work/profile.toml") ||
        die "the program of $commit cannot be built; see what cargo says above"
    mkdir -p "$programs/$commit"
    mv "$work/target/debug/minidlt" "$program"
}

ensure_build_tools
# shellcheck disable=SC2086 # CARGO_FLAGS: more flags for cargo
cargo build --release --locked ${CARGO_FLAGS:-} -p minidlt
if [ "${1:-}" = --build ]; then
    for commit in "${@:2}"; do
        earlier_program "$commit" >&2
        echo "$programs/$commit/minidlt"
    done
    exit
fi
[ "$#" -gt 0 ] || mapfile -t releases < <(releases)
for commit in "${releases[@]:-$@}"; do
    earlier_program "$commit"
    # shellcheck disable=SC2086 # as above
    TEST_EARLIER_COMMIT="$commit" TEST_EARLIER_PROGRAM="$programs/$commit/minidlt" \
        cargo test --release --locked --workspace ${CARGO_FLAGS:-} --test upgrade -- --nocapture
done

# shellcheck shell=bash
# The source and the programs of the previous release, for upgrade.sh and old-clients.sh. They source this file in the
# workspace's directory.

previous_commit="$(sed -n 's/^pub const PREVIOUS: &str = "\(.*\)";$/\1/p' integration/src/released.rs)"
previous_rules="$(tar -xzOf "integration/data/released/$previous_commit.tar.gz" released/expected.status |
    sed -n 's/^rules *version //p')"
export previous_rules
# It is kept, because building it takes minutes.
previous="${XDG_CACHE_HOME:-$HOME/.cache}/minidlt/releases/$previous_commit"

# unpack_previous DIRECTORY [PATH…]: exits with 3 if the clone lacks the commit.
unpack_previous() {
    git cat-file -e "$previous_commit^{commit}" 2>/dev/null ||
        EXIT_CODE=3 die "NOT RUN: commit $previous_commit is not in this clone; run: git fetch --unshallow"
    mkdir -p "$1"
    git archive "$previous_commit" "${@:2}" | tar -x -C "$1"
}

# build_previous CARGO-ARGUMENT…: makes a development build in $previous/target.
build_previous() {
    ensure_build_tools
    [ -e "$previous/Cargo.toml" ] || unpack_previous "$previous"
    say "building release $previous_commit, unless that is done"
    env -C "$previous" -u RUSTC_WRAPPER CARGO_TARGET_DIR="$previous/target" CARGO_INCREMENTAL=0 \
        cargo build --locked --workspace "$@" ||
        die "release $previous_commit cannot be built; see what cargo says above"
}

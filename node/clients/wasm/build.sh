#!/usr/bin/env bash
# Builds verifier.wasm and reader.wasm. One source gives the same bytes, whoever builds it on x86-64 Linux.
#
#   node/clients/wasm/build.sh            writes them beside this script
#   node/clients/wasm/build.sh --check    fails if those beside this script are others
set -euo pipefail

here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
cd "$here/../../.."
# shellcheck source=node/setup.sh
. node/setup.sh

if [ "${1:-}" = --check ] && [ "$(uname -sm)" != "Linux x86_64" ]; then
    say "NOT RUN: the modules are compared only on x86-64 Linux, where they are made"
    exit 0
fi

# Each release of the compiler makes other code.
release=1.100.1
compiler="rustc $release (20ddd0171 2026-11-25)"
target=wasm32-unknown-unknown

# Settings of this machine must not get into the modules.
unset RUSTC RUSTC_BOOTSTRAP RUSTC_WORKSPACE_WRAPPER "${!CARGO_PROFILE_@}"
export CARGO_INCREMENTAL=0 RUSTC_WRAPPER="$here/rustc.sh"
flags=(
    # There is no JavaScript to ask for random numbers: see reader/src/lib.rs.
    '--cfg=getrandom_backend="custom"'
    # Or each call and each address would take five bytes.
    -Clink-arg=--compress-relocations
    # Cargo does not notice a change of its wrapper, but one of the flags.
    "--cfg=wrapper_$(cksum <"$RUSTC_WRAPPER" | tr ' ' _)"
)
CARGO_ENCODED_RUSTFLAGS="$(IFS=$'\x1f' && echo "${flags[*]}")"
export CARGO_ENCODED_RUSTFLAGS

is_ready() { [ "$(rustc --version)" = "$compiler" ] && has_wasm rustc; }

command -v cc >/dev/null || install_packages build-essential ca-certificates
ensure_rust
if ! is_ready && command -v rustup >/dev/null; then
    if [ "$(rustc --version)" = "$compiler" ]; then
        rustup target add "$target" >&2 || true
    else
        rustup toolchain install "$release" --profile minimal --target "$target" --no-self-update >&2 || true
        export RUSTUP_TOOLCHAIN="$release"
    fi
fi
is_ready || die "the modules need $compiler from rustup; run: rustup toolchain install $release --target $target"

# Dependencies have other features here than in the program.
directory="$CARGO_TARGET_DIR/browser"
cargo build --profile modules --locked --target "$target" --target-dir "$directory" -p minidlt-verifier -p minidlt-reader

for name in verifier reader; do
    built="$directory/$target/modules/minidlt_$name.wasm"
    ! cmp --silent "$built" "$here/$name.wasm" || continue
    [ "${1:-}" != --check ] || die "node/clients/wasm/$name.wasm is not what the source makes; run: node/generate.sh modules"
    cat "$built" >"$here/$name.wasm"
done

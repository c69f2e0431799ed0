#!/usr/bin/env bash
# Cargo calls rustc through this, for build.sh. It keeps all but the code out of what is compiled for WebAssembly.
set -euo pipefail

[[ " $* " == *" --target wasm32-unknown-unknown "* && -n "${CARGO_PKG_NAME:-}" ]] || exec "$@"

# Cargo's metadata gets into the names of symbols, and so decides their order. It depends on the builder's kind of machine,
# and on dependencies that the modules do not use.
crate="$CARGO_PKG_NAME-$CARGO_PKG_VERSION"
command=("${@/#metadata=*/metadata=$crate}" --remap-path-prefix "$CARGO_MANIFEST_DIR=$crate")
[ -z "${OUT_DIR:-}" ] || command+=(--remap-path-prefix "$OUT_DIR=$crate/out")

# Panics name no file and line, or each edit of a comment would change the modules. Nobody sees their messages anyway. The
# flag is not stable, but the compiler is pinned.
RUSTC_BOOTSTRAP=1 exec "${command[@]}" -Z location-detail=none -Z allow-features=

#!/usr/bin/env bash
# Builds what checks proofs in the clients, as WebAssembly, and copies it into their packages.
#
#   node/clients/verifier.sh
set -euo pipefail

here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
cd "$here/../.."
# shellcheck source=node/setup.sh
. "$here/../setup.sh"

ensure_browser_tools
target=wasm32-unknown-unknown
cargo build --profile verifier --locked -p minidlt-verifier --target "$target" \
    --target-dir "$CARGO_TARGET_DIR/browser"
module="$CARGO_TARGET_DIR/browser/$target/verifier/minidlt_verifier.wasm"
for place in wasm/verifier python/src/minidlt; do
    cp "$module" "$here/$place/verifier.wasm"
done

#!/usr/bin/env bash
# Builds what reads files in the console, as WebAssembly, and packs it for the node's program.
#
#   node/clients/wasm/reader/build.sh
set -euo pipefail

here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
cd "$here/../../../.."
# shellcheck source=node/setup.sh
. node/setup.sh

ensure_browser_tools
target=wasm32-unknown-unknown
# The page waits while a file is looked through, so what does this is made fast. The rest is small.
fast=()
for crate in calamine csv csv-core encoding_rs minidlt-reader minidlt-import quick-xml serde_json; do
    fast+=(--config "profile.verifier.package.$crate.opt-level=3")
done
cargo build --profile verifier --locked -p minidlt-reader --target "$target" \
    --target-dir "$CARGO_TARGET_DIR/browser" "${fast[@]}"
gzip -9 -n <"$CARGO_TARGET_DIR/browser/$target/verifier/minidlt_reader.wasm" >actors/api/src/console/reader.wasm.gz

#!/usr/bin/env bash
# Builds and runs the simulator. `integration/simulate.sh --help` lists its options.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"

ensure_build_tools
# With fewer crates, dependencies would have other features, and be compiled again.
cargo build --release --locked --manifest-path "$root/Cargo.toml" --workspace --bin simulate
exec "$CARGO_TARGET_DIR/release/simulate" "$@"

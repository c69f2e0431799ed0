#!/usr/bin/env bash
# Builds and runs the simulator. `integration/simulate.sh --help` lists its options. With `--release` before them, it uses
# the optimised build.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"

profile=dev
if [ "${1:-}" = --release ]; then
    profile=release
    shift
fi

# Cargo finds its settings by the directory. With fewer crates, dependencies would have other features, and be compiled again.
(cd "$root" && ensure_build_tools && cargo_build --profile "$profile" --workspace --bin simulate)
exec "$CARGO_TARGET_DIR/${profile/dev/debug}/simulate" "$@"

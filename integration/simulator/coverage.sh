#!/usr/bin/env bash
# Reports which lines of the node's decisions, in actors/logic, the simulator runs. Its arguments go to the simulator.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=node/setup.sh
. node/setup.sh

ensure_build_tools
rustup component add llvm-tools
tools="$(rustc --print target-libdir)/../bin"

# Cargo does not notice a wrapper, so this build needs a directory of its own.
export CARGO_TARGET_DIR="$CARGO_TARGET_DIR/coverage"
export RUSTC_WRAPPER="$PWD/integration/simulator/instrument.sh"
export LLVM_PROFILE_FILE="$CARGO_TARGET_DIR/seeds.profraw"
integration/simulate.sh --release "$@"

"$tools/llvm-profdata" merge --sparse "$LLVM_PROFILE_FILE" --output "$CARGO_TARGET_DIR/seeds.profdata"
subject=("$CARGO_TARGET_DIR/release/simulate" --instr-profile "$CARGO_TARGET_DIR/seeds.profdata" --sources actors/logic)
"$tools/llvm-cov" report --show-region-summary=false --show-branch-summary=false "${subject[@]}"
"$tools/llvm-cov" show --show-instantiations=false "${subject[@]}" >"$CARGO_TARGET_DIR/lines.txt"
say "$CARGO_TARGET_DIR/lines.txt shows how often each line ran"

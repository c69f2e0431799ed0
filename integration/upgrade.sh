#!/usr/bin/env bash
# Upgrades a network of the previous release under load, node by node, to today's program, and back. Then it prints what was
# measured. Its arguments go to `cargo test`, such as --release.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=node/setup.sh
. node/setup.sh
# shellcheck source=integration/previous-release.sh
. integration/previous-release.sh

build_previous --bin minidlt
TEST_EARLIER_PROGRAM="$previous/target/debug/minidlt" cargo test --locked --workspace "$@" --test upgrade -- --nocapture

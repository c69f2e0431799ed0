#!/usr/bin/env bash
# Writes all files that are generated from the source. integration/test.sh fails if one of them is not up to date.
#
#   node/generate.sh [PART…]    only these parts, in this order
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
cd "$root"
# shellcheck source=node/setup.sh
. node/setup.sh

# The description of the API and the reference pages. Tests named `generated_…` compare them, or write them if told so.
generate_reference() {
    ensure_build_tools
    # shellcheck disable=SC2086 # flags, one a word
    UPDATE_EXPECT=1 cargo test --quiet --release --locked --workspace --lib --bins --test description ${CARGO_FLAGS:-} generated_
}

# The verifier and the reader, as WebAssembly.
generate_modules() { node/clients/wasm/build.sh; }

parts=(modules reference)

[ "$#" -gt 0 ] || set -- "${parts[@]}"
for part in "$@"; do
    [[ " ${parts[*]} " == *" $part "* ]] || EXIT_CODE=2 die "what is '$part'? node/generate.sh [PART…], of: ${parts[*]}"
    say "== $part"
    "generate_$part"
done

#!/usr/bin/env bash
# Writes all files that are generated from the source. integration/test.sh or its `lint` fails if one is not up to date.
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
    UPDATE_EXPECT=1 cargo test --quiet --locked --workspace --lib --bins --test description ${CARGO_FLAGS:-} generated_
}

# The verifier and the reader, as WebAssembly.
generate_modules() { node/clients/wasm/build.sh; }

# The types and the errors of the client for TypeScript, from the description of the API.
generate_typescript() {
    ensure_node_packages
    npm run --silent --prefix node/clients/typescript generate
}

# The console and the auditor's page, as the program holds them. They hold the client for TypeScript.
generate_console() {
    ensure_node_packages
    npm run --silent --prefix node/clients/typescript build
    npm run --silent --prefix node/console build
}

# The types and errors of the client for Python, and its part for programs without asyncio.
generate_python() {
    ensure_python_packages
    "$TEST_PYTHON" node/clients/python/generate.py
}

parts=(modules reference python typescript console)

[ "$#" -gt 0 ] || set -- "${parts[@]}"
for part in "$@"; do
    [[ " ${parts[*]} " == *" $part "* ]] || EXIT_CODE=2 die "what is '$part'? node/generate.sh [PART…], of: ${parts[*]}"
    say "== $part"
    "generate_$part"
done

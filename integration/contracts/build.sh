#!/usr/bin/env bash
# Builds the contracts of this folder for WebAssembly: integration/contracts/build.sh DIRECTORY [NAME…] writes
# DIRECTORY/NAME.wasm. With the rust that is here if it has the target, or rustup gets it; else with Debian's.
# RUSTC names another one.
set -euo pipefail

contracts="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
root="$(cd "$contracts/../.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"

[ "$#" -gt 0 ] || die "usage: integration/contracts/build.sh DIRECTORY [NAME…]"
mkdir -p "$1"
out="$(cd "$1" && pwd)"
shift
[ "$#" -gt 0 ] || set -- settlement registry pledge board

work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT

# The SDK, once.
build_sdk() {
    [ ! -e "$work/libminidlt_contract.rlib" ] || return 0
    ensure_wasm
    # A stack of half a page, so that most calls need one in all, which they pay for; and the same bytes wherever the
    # repository is.
    flags=(
        --edition 2021 --target wasm32-unknown-unknown -Copt-level=2 -Cpanic=abort -Coverflow-checks=on
        -Cstrip=symbols -Ccodegen-units=1 --remap-path-prefix "$root=."
    )
    # Rust before 1.68 cannot do without std where memory is allocated.
    local minor features=()
    minor="$("$WASM_RUSTC" --version | sed -n 's/^rustc 1\.\([0-9]*\)\..*/\1/p')"
    [ "${minor:-0}" -ge 68 ] || features=(--cfg 'feature="std"')
    "$WASM_RUSTC" "${flags[@]}" "${features[@]}" --crate-type rlib --crate-name minidlt_contract \
        "$root/protocol/sdk/src/lib.rs" --out-dir "$work"
}

build_rust() {
    build_sdk
    "$WASM_RUSTC" "${flags[@]}" -Clto=fat -Clink-arg=-zstack-size=32768 --crate-type cdylib --crate-name "$1" \
        --extern minidlt_contract="$work/libminidlt_contract.rlib" "$contracts/$1/src/lib.rs" --out-dir "$work"
}

build_c() {
    ensure_clang
    clang --target=wasm32 -Os -mbulk-memory -nostdlib -Wall -Wextra -Werror \
        -Wl,--no-entry,--stack-first,--strip-all,-zstack-size=16384 -I"$root/protocol/sdk/c" "$contracts/$1/$1.c" -o "$work/$1.wasm"
}

for name in "$@"; do
    if [ -e "$contracts/$name/src/lib.rs" ]; then
        build_rust "$name"
    elif [ -e "$contracts/$name/$name.c" ]; then
        build_c "$name"
    else
        die "there is no contract $name in $contracts"
    fi
    # At once, so that nobody reads half of it.
    mv "$work/$name.wasm" "$out/$name.wasm"
    [ ! -e "$contracts/$name/bench.json" ] || cp "$contracts/$name/bench.json" "$out/$name.bench.json"
    say "$name.wasm  $(stat -c %s "$out/$name.wasm") bytes"
done

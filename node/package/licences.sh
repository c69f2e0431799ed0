#!/usr/bin/env bash
# Prints which crates are linked into the program, and their licences. Then prints each licence's text once, as the
# crates contain it. This includes the C and C++ libraries in the crates, such as the parts of RocksDB.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
registries=("${CARGO_HOME:-$HOME/.cargo}"/registry/src/*)

die() { printf 'minidlt: %s\n' "$*" >&2; exit 1; }

# linked_crates: prints a line for each crate, such as "lz4-sys v1.11.1|MIT". If the crate is in no registry, its
# directory follows the version, in parentheses.
linked_crates() {
    cargo tree --locked --quiet -p minidlt --edges normal,no-proc-macro --prefix none --format '{p}|{l}' |
        sed 's/ (\*)$//' | sort -u
}

# directory_of NAME VERSION [(DIRECTORY)]: prints the directory of a crate's sources.
directory_of() {
    local registry
    if [ -n "${3:-}" ]; then
        echo "${3//[()]/}"
        return
    fi
    for registry in "${registries[@]}"; do
        if [ -d "$registry/$1-${2#v}" ]; then
            echo "$registry/$1-${2#v}"
            return
        fi
    done
    die "the sources of $1 $2 are not in ${registries[*]}; run: cargo fetch --locked"
}

# texts_in DIRECTORY: prints the files with its licences, without those of code that is not compiled.
texts_in() {
    find "$1" \( -name tests -o -name examples -o -name programs -o -name contrib \) -prune -o -type f ! -name '*.rs' \
        \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' -o -iname 'unlicense*' \) -print | sort
}

# For the hash of each text: a file with it, and the crates that contain it.
declare -A file_of=([own]=LICENSE) carriers_of=([own]="minidlt")
texts=(own)

echo "minidlt is licensed under Apache-2.0. Linked into it are Rust's standard library (MIT OR Apache-2.0) and:"
echo
while IFS='|' read -r crate licence; do
    read -r name version place <<<"$crate"
    [[ "$name" != minidlt* ]] || continue
    directory="$(directory_of "$name" "$version" "$place")"
    mapfile -t files < <(texts_in "$directory")
    own=""
    [ "${#files[@]}" -gt 0 ] || own="; it carries no text of its own: see the same licence of others below"
    echo "$name ${version#v}: $licence$own"
    for file in "${files[@]}"; do
        hash="$(sha256sum <"$file")"
        [ -n "${file_of[$hash]:-}" ] || texts+=("$hash")
        file_of[$hash]="$file"
        carriers_of[$hash]+="${carriers_of[$hash]:+, }$name${file#"$directory"}"
    done
done < <(linked_crates)
[[ "${carriers_of[*]}" == *LICENSE.leveldb* ]] || die "the licences of RocksDB's sources were not found"

for text in "${texts[@]}"; do
    printf '\n%s\n%s\n\n' "$(printf '=%.0s' {1..100})" "${carriers_of[$text]}"
    cat "${file_of[$text]}"
done

printf '\n%s\nThe console in the browser contains:\n\n' "$(printf '=%.0s' {1..100})"
cat node/console/generated/licences.txt

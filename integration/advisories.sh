#!/usr/bin/env bash
# Lists the security advisories for all locked dependencies, of Rust, npm and Python, and the newer releases that could take
# their place: all that their requirements allow, and patch releases of those that are pinned. It changes nothing.
#
# Exit codes: 1 if there is an advisory that accepted-advisories.txt does not list; otherwise 3 if something could not be
# looked up, of which it says NOT RUN.
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
cd "$root"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"

cache="${XDG_CACHE_HOME:-$HOME/.cache}/minidlt/advisories"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
mkdir -p "$cache"
PATH="$PATH:$cache/bin"
advised=() unknown=()

# look_up WHAT COMMAND…: prints what the command finds, one a line. If it fails, this says NOT RUN with its last words.
# Succeeds if it found something. The shell does not stop a command at an error here, so each must look for its own.
look_up() {
    local what="$1" found
    shift
    printf '\n== %s\n' "$what"
    if ! found="$("$@" 2>"$work/errors")"; then
        printf 'NOT RUN: %s\n' "$(grep . "$work/errors" | tail -n 3)"
        unknown+=("$what")
        return 1
    fi
    printf '%s\n' "${found:-none}"
    [ -n "$found" ]
}

accepted() { grep '^[^# ]' integration/accepted-advisories.txt; }

# unaccepted COMMAND…: prints what the command finds, without the accepted advisories.
unaccepted() {
    "$@" >"$work/found" || return
    grep --invert-match --word-regexp --fixed-strings --file <(accepted | cut -d ' ' -f 1) "$work/found" || [ "$?" -eq 1 ]
}

advisories() { ! look_up "advisories: $2" unaccepted "$@" || advised+=("$2"); }
releases() { look_up "newer releases: $2" "$@" || true; }

# report FILTER: reads the JSON of a tool. These tools end with the same code when they find something as when they fail, so
# only a whole report counts.
report() { jq --raw-output --null-input "input | $1"; }

# The database comes first: without it, the tool would be compiled for nothing.
# Our own crates have no source, and may share a name with a published one.
rustsec() {
    [ -d "$work/rustsec" ] ||
        timeout 120 git clone --quiet --depth 1 "${TEST_ADVISORY_DB:-https://github.com/RustSec/advisory-db}" "$work/rustsec" ||
        return
    command -v cargo-audit >/dev/null || cargo install --quiet --locked --root "$cache" cargo-audit || return
    { cargo-audit audit --json --no-fetch --db "$work/rustsec" --file "$1" || true; } |
        report '.vulnerabilities.list[], .warnings.unsound[]?, .warnings.unmaintained[]? | select(.package.source)
            | "\(.package.name) \(.package.version): \(.advisory.id) \(.advisory.title)"'
}

npm_advisories() {
    { npm audit --prefix "$(dirname "$1")" --package-lock-only --json || true; } |
        report '.vulnerabilities // error(.message) | .[].via[] | objects | "\(.name) \(.range): \(.url) \(.title)"'
}

pip_audit() {
    { "$cache/python/bin/pip-audit" --strict --no-deps --disable-pip --format json --requirement "$1" || true; } |
        report '.dependencies[] | "\(.name) \(.version): \(.vulns[].id)"'
}

pypi_advisories() {
    pip install --quiet --upgrade pip-audit || return
    # A mirror of the index may leave out the advisories. Then all would look well, even this release.
    echo 'Jinja2==2.10' >"$work/known.txt"
    [ -n "$(pip_audit "$work/known.txt")" ] || die "the index of packages tells no advisories"
    pip_audit "$1"
}

pip() {
    [ -x "$cache/python/bin/pip" ] || python3 -m venv "$cache/python" || return
    "$cache/python/bin/pip" --disable-pip-version-check "$@"
}

# The package managers are asked what they would take in a copy of the project, whose pins allow patch releases.
copy="$work/copy"
loosen_pins() {
    mkdir "$copy"
    git ls-files -z | tar --create --null --files-from - | tar --extract --directory "$copy"
    find "$copy" -name Cargo.toml -exec sed -i -E 's/"=([0-9])/"~\1/' {} +
    find "$copy" -name package.json -exec sed -i -E '/"version"/! s/": "([0-9]+\.[0-9]+\.[0-9]+)"/": "~\1"/' {} +
    find "$copy" -name 'requirements*.txt' -exec sed -i 's/==/~=/' {} +
}

cargo_releases() {
    cargo update --dry-run --color never --manifest-path "$copy/${1%.lock}.toml" 2>"$work/said" || die "$(cat "$work/said")"
    sed -n 's/^ *Updating \(.* -> .*\)/\1/p' "$work/said"
}

npm_releases() {
    npm update --prefix "$copy/$(dirname "$1")" --package-lock-only --ignore-scripts --no-audit --no-fund >&2 || return
    jq --raw-output --slurp '.[1].packages as $newer | .[0].packages | to_entries[]
        | select($newer[.key].version and $newer[.key].version != .value.version)
        | "\(.key | sub(".*node_modules/"; "")) \(.value.version) -> \($newer[.key].version)"' "$1" "$copy/$1"
}

pypi_releases() {
    local name version
    pip install --quiet --dry-run --ignore-installed --no-deps --report "$work/pip.json" --requirement "$copy/$1" || return
    report '.install[].metadata | "\(.name) \(.version)"' <"$work/pip.json" | while read -r name version; do
        grep --quiet --ignore-case "^${name//[-_.]/.}==$version\( \|;\|$\)" "$1" || echo "$name -> $version"
    done
}

command -v jq >/dev/null || install_packages jq
loosen_pins
for file in $(git ls-files '*Cargo.lock'); do advisories rustsec "$file" && releases cargo_releases "$file"; done
for file in $(git ls-files '*package-lock.json'); do advisories npm_advisories "$file" && releases npm_releases "$file"; done
for file in $(git ls-files '*requirements*.txt'); do advisories pypi_advisories "$file" && releases pypi_releases "$file"; done

printf '\n== accepted advisories\n%s\n\n' "$(accepted)"
[ "${#unknown[@]}" -eq 0 ] || printf 'NOT RUN: %s\n' "${unknown[@]}"
[ "${#advised[@]}" -eq 0 ] || die "there are advisories for: ${advised[*]}"
[ "${#unknown[@]}" -eq 0 ] || exit 3
echo "no other advisories"

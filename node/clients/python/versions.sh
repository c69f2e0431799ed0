#!/usr/bin/env bash
# Installs the client and runs its tests twice: with the oldest Python and dependencies that pyproject.toml allows, and
# with the newest. Prints the Python of each run, for tests with a network.
#
#   node/clients/python/versions.sh
#
# A Python comes from conda-forge if there is micromamba, and else from PATH or pyenv.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")"
# shellcheck source=node/setup.sh
. ../../setup.sh
cache="${XDG_CACHE_HOME:-$HOME/.cache}/minidlt/python-versions"

# find_python AGE [VERSION]: prints a Python of this version, such as 3.15, or the newest one. Fails if there is none.
find_python() {
    local python
    if command -v micromamba >/dev/null && micromamba create --quiet --yes --prefix "$cache/conda-$1" \
        --override-channels --channel conda-forge "python${2:+=$2}" >&2; then
        echo "$cache/conda-$1/bin/python"
        return
    fi
    { compgen -c python3; compgen -G "${PYENV_ROOT:-$HOME/.pyenv}/versions/3*/bin/python"; } |
        grep -E '^python3[.0-9]*$|/' | while read -r python; do
        "$python" -c 'import ensurepip, sys; print("%d.%d" % sys.version_info[:2], sys.executable)' 2>/dev/null || true
    done | grep "^${2:+$2 }" | sort --version-sort | tail -n 1 | cut -d ' ' -f 2- | grep .
}

# try AGE CONSTRAINTS [VERSION]
try() {
    local python place="$cache/$1"
    python="$(find_python "$1" "${3:-}")" || { say "NOT RUN: there is no Python ${3:-3}; install it, or micromamba"; return; }
    "$python" -m venv --clear "$place"
    # Only wheels: users need no compiler for the dependencies.
    echo "$2" >"$place/constraints.txt"
    "$place/bin/python" -m pip install --quiet --no-compile --disable-pip-version-check --only-binary :all: \
        --constraint "$place/constraints.txt" ".[fast]" numpy >&2
    say "$1: $("$python" --version), $("$place/bin/python" -m pip list --format freeze --disable-pip-version-check | xargs)"
    "$place/bin/python" -m unittest discover --start-directory tests >&2
    echo "$place/bin/python"
}

lowest="$(grep -oE '"[a-z0-9-]+>=[0-9.]+' pyproject.toml | sed 's/"//; s/>=/==/')"
try oldest "$lowest" "$(sed -n 's/^requires-python = ">=\(.*\)"/\1/p' pyproject.toml)"
try newest ""

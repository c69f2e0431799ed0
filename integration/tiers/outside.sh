# shellcheck shell=bash
# For scripts that run the manual's commands with other programs.

# For anything that is waited for.
export PATIENCE_SECONDS=120

# not_run WHAT WHY: ends the script, for this machine does not permit it.
not_run() {
    printf '\n*** NOT RUN: %s: %s\n\n' "$1" "$2" >&2
    exit 0
}

# await WHAT COMMAND…: runs it until it succeeds.
await() {
    local what="$1" deadline=$((SECONDS + PATIENCE_SECONDS))
    until "${@:2}"; do
        [ "$SECONDS" -lt "$deadline" ] || die "not within $PATIENCE_SECONDS s: $what"
        sleep 0.1
    done
}

# marked RUNNER: prints the commands of the operator's pages that are marked as run by it.
marked() {
    awk -v mark="<!-- run by $1 -->" '
        $0 == mark { state = 1 }
        /^```/ && state { state = (state + 1) % 3; next }
        state == 2' "$(dirname "${BASH_SOURCE[0]}")"/../../node/docs/operate/*.md
}

# use_conda NAME PACKAGE…: puts these packages of conda-forge in PATH.
use_conda() {
    local place="${XDG_CACHE_HOME:-$HOME/.cache}/minidlt/$1"
    if [ ! -d "$place/bin" ]; then
        command -v micromamba >/dev/null || not_run "$1" "it needs micromamba, to install ${*:2}"
        micromamba create --quiet --yes --prefix "$place" --override-channels --channel conda-forge "${@:2}" >&2
    fi
    PATH="$PATH:$place/bin"
}

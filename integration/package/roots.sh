#!/usr/bin/env bash
# Bare roots of Debian, and running something in them. Sourced by the scripts of this folder, which are given a package.
# shellcheck disable=SC2016  # What is in single quotes is for other shells.

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"
# shellcheck source=integration/tiers/outside.sh
. "$root/integration/tiers/outside.sh"

# The package runs on the Debian that it was made on, and on later ones.
oldest="$(. /etc/os-release && [ "${ID:-}" = debian ] && echo "${VERSION_CODENAME:-}")" || oldest=bookworm
export oldest

[ -f "${1:-}" ] || EXIT_CODE=2 die "which package? $0 FILE.deb"
package="$(realpath "$1")"
if [ "$(id -u)" -ne 0 ] || ! unshare --mount --pid --net --fork true 2>/dev/null; then
    not_run "$(basename "$0" .sh)" "it needs root, and leave to make namespaces"
fi
work="$(mktemp -d)"
# Processes that hold namespaces: all that runs there ends with them.
holders=()
clean_up() {
    [ "${#holders[@]}" -eq 0 ] || kill -KILL "${holders[@]}" 2>/dev/null || true
    rm -rf --one-file-system "$work"
}
trap clean_up EXIT

environment=(
    env --ignore-environment --chdir=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DEBIAN_FRONTEND=noninteractive
)

# lay_out DEBIAN: sets `archive` to where this bare root is. It is made of Debian's packages once, and kept.
lay_out() {
    archive="${XDG_CACHE_HOME:-$HOME/.cache}/minidlt/debian-$1.tar"
    [ ! -f "$archive" ] || return 0
    command -v mmdebstrap >/dev/null || install_packages mmdebstrap
    mkdir -p "$(dirname "$archive")"
    mmdebstrap --quiet --variant=minbase --format=tar "$1" "$archive.part" >&2 ||
        not_run "$(basename "$0" .sh)" "Debian $1 cannot be laid out here; see above"
    mv "$archive.part" "$archive"
}

# unpack DEBIAN DIRECTORY: a bare root there, with the package in /root.
unpack() {
    lay_out "$1"
    mkdir "$2"
    tar --extract --numeric-owner --file "$archive" --directory "$2"
    cp /etc/resolv.conf "$2/etc/resolv.conf"
    cp "$package" "$2/root/minidlt.deb"
    ! inside "$2" sh -c 'command -v cc || command -v rustc' || die "the root of $1 is not bare"
    inside "$2" apt-get update -qq
}

# inside ROOT COMMAND…: runs it there, in /root; what it leaves running ends with it. Where `loopback` names a process, the
# network is that of it.
inside() {
    local there=()
    [ -z "${loopback:-}" ] || there=(nsenter --target "$loopback" --net --pid --)
    "${there[@]}" unshare --mount --pid --fork --kill-child -- bash -euc '
        mount --rbind /dev "$0/dev"
        mount -t proc proc "$0/proc"
        exec chroot "$0" "$@"' "$1" "${environment[@]}" "${@:2}"
}

# own_loopback: sets `loopback` to a process whose network is a loopback of its own: ports there are free.
own_loopback() {
    unshare --net --pid --fork --kill-child -- sh -c 'ip link set lo up && exec sleep infinity' &
    holders+=("$!")
    disown "$!"
    await "a network of its own" has_loopback "$!"
}

# has_loopback HOLDER
has_loopback() {
    loopback="$(pgrep --parent "$1")" && nsenter --target "$loopback" --net -- ip link show up | grep -q LOOPBACK
}

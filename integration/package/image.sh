#!/usr/bin/env bash
# Builds the image `minidlt` from a package, and sets `engine`. Sourced by the scripts of this folder that run containers.

# shellcheck source=integration/package/roots.sh
. "$(dirname "${BASH_SOURCE[0]}")/roots.sh"
part="$(basename "$0" .sh)"

if ! docker info >/dev/null 2>&1 && ! command -v podman >/dev/null; then
    # The last two let containers find each other by name.
    install_packages podman podman-compose runc iptables netavark aardvark-dns
fi
# Podman raises the limits of what it starts, and crun refuses a machine with both versions of cgroups, where others do.
cat >"$work/containers.conf" <<CONF
[containers]
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
[engine]
runtime = "$(basename "$(command -v runc crun | head -n 1)")"
CONF
[ ! -x /usr/lib/podman/netavark ] || printf '[network]\nnetwork_backend = "netavark"\n' >>"$work/containers.conf"
export CONTAINERS_CONF="$work/containers.conf"
for engine in podman docker none; do
    ! "$engine" info >/dev/null 2>&1 || break
done
[ "$engine" != none ] || not_run "$part" "neither podman nor docker runs here"

# Not every machine reaches a registry that has Debian slim: the bare root takes its place.
lay_out "$oldest"
"$engine" import "$archive" minidlt-test-base >&2
said="$("$engine" run --rm minidlt-test-base true 2>&1)" || not_run "$part" "$engine runs none: $said"

mkdir "$work/package"
cp "$package" "$work/package/"
"$engine" build --build-arg BASE=minidlt-test-base --tag minidlt --file "$root/node/Containerfile" "$work/package" >&2

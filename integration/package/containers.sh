#!/usr/bin/env bash
# The package in a container, and the four organisations of node/compose by the commands of node/docs/operate/containers.md.
set -euo pipefail

# shellcheck source=integration/package/roots.sh
. "$(dirname "${BASH_SOURCE[0]}")/roots.sh"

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
[ "$engine" != none ] || not_run containers "neither podman nor docker runs here"
compose=("$engine" compose)
[ "$engine" = docker ] || compose=(podman-compose)
"${compose[@]}" version >/dev/null 2>&1 || not_run containers "there is no ${compose[*]}"

# Not every machine reaches a registry that has Debian slim: the bare root takes its place.
lay_out "$oldest"
"$engine" import "$archive" minidlt-test-base >&2
said="$("$engine" run --rm minidlt-test-base true 2>&1)" || not_run containers "$engine runs none: $said"

mkdir "$work/package"
cp "$package" "$work/package/"
"$engine" build --build-arg BASE=minidlt-test-base --tag minidlt --file "$root/node/Containerfile" "$work/package" >&2
[ "$("$engine" run --rm --entrypoint id minidlt --user)" -ne 0 ] || die "the container runs as root"
"$engine" run --rm --entrypoint test minidlt -s /etc/ssl/certs/ca-certificates.crt || die "the container has no public CAs"

cp --recursive "$root/node/compose" "$work/compose"
export OWNER=1000
chown --recursive "$OWNER" "$work/compose"
chmod 755 "$work"
cd "$work/compose"
here=("$engine" run --rm --user "$OWNER" --volume "$PWD:/here" --workdir /here)
"${here[@]}" minidlt init --network network.yaml --dir network
trap '"${compose[@]}" down >&2; clean_up' EXIT
"${compose[@]}" up --detach >&2
await "four organisations in containers commit" \
    "${here[@]}" --network compose_default minidlt submit --as network/users/trader --wait /usr/share/minidlt/trades.csv
say "four organisations in containers committed the sample trades"

#!/usr/bin/env bash
# The package in a container, and the four organisations of node/compose by the commands of node/docs/operate/containers.md.
set -euo pipefail

# shellcheck source=integration/package/image.sh
. "$(dirname "${BASH_SOURCE[0]}")/image.sh"

compose=("$engine" compose)
[ "$engine" = docker ] || compose=(podman-compose)
"${compose[@]}" version >/dev/null 2>&1 || not_run containers "there is no ${compose[*]}"

[ "$("$engine" run --rm --entrypoint id minidlt --user)" -ne 0 ] || die "the container runs as root"
"$engine" run --rm --entrypoint test minidlt -s /etc/ssl/certs/ca-certificates.crt || die "the container has no public CAs"

cp --recursive "$root/node/compose" "$work/compose"
cp "$root/node/samples/trades.csv" "$work/compose"
export OWNER=1000
chown --recursive "$OWNER" "$work/compose"
chmod 755 "$work"
cd "$work/compose"
here=("$engine" run --rm --user "$OWNER" --volume "$PWD:/here" --workdir /here)
"${here[@]}" minidlt init --network network.yaml --dir network
trap '"${compose[@]}" down >&2; clean_up' EXIT
"${compose[@]}" up --detach >&2
await "four organisations in containers commit" \
    "${here[@]}" --network compose_default minidlt submit --as network/users/trader trades.csv
say "four organisations in containers committed the sample trades"

#!/usr/bin/env bash
# Copies an archive to a real S3 server and back, by the commands of node/docs/operate/archive.md.
#
#   integration/object-storage.sh PROGRAM
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"
# shellcheck source=integration/tiers/outside.sh
. "$root/integration/tiers/outside.sh"

[ -x "${1:-}" ] || EXIT_CODE=2 die "which program? $0 PROGRAM"
use_conda object-storage rclone seaweedfs

# In namespaces of its own, all ports are free, and the servers end with the script.
if [ "$$" -ne 1 ]; then
    unshare --map-root-user --net --pid --fork true 2>/dev/null || not_run object-storage "it needs leave to make namespaces"
    exec unshare --map-root-user --net --pid --fork --kill-child --mount-proc "$0" "$@"
fi
ip link set lo up

work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
mkdir "$work/bin" "$work/objects"
ln --symbolic "$(realpath "$1")" "$work/bin/minidlt"
PATH="$work/bin:$PATH"
cd "$work"

export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test-secret RCLONE_CONFIG="$work/rclone.conf"
weed server -dir objects -ip 127.0.0.1 -s3 -master.volumeSizeLimitMB 16 >weed.log 2>&1 &
rclone config create store s3 provider SeaweedFS endpoint http://127.0.0.1:8333 env_auth true >/dev/null
await "the S3 server answers" rclone mkdir store:ledger 2>/dev/null

minidlt init --nodes 1 --dir network >/dev/null
cp network/organisations/Org01/archive.key .
minidlt start network/node0 2>node.log &
await "the node answers" minidlt status --as network/users/trader >/dev/null 2>&1

# The second round copies an archive that has grown.
commands="$(marked integration/object-storage.sh)"
for round in 1 2; do
    echo "{\"memo\": \"confidential $round\"}" >memo.json
    minidlt submit memo.json --private-to Org01 --wait --as network/users/trader
    minidlt archive backup --as network/users/trader
    rm -rf copy
    bash -euc "$commands" 2>&1 | tee said.txt
    grep -q "restored $round private record" said.txt || die "the copy lacks a private record"
done

! grep -r confidential objects || die "the S3 server has private content in the clear"
say "an archive went to object storage and back, and was restored from there"

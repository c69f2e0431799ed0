#!/usr/bin/env bash
# Fills a network of four validators, loses two, recovers it, loses all disks, and restores it from an archive. After both
# it must answer as before, and commit. Prints the time and memory of each step.
#
#   integration/growth.sh PROGRAM TRANSACTIONS           a fifth as many records with a key come with them
#   integration/growth.sh PROGRAM SETTLEMENTS EARLIER    the program of an earlier release makes the network
set -euo pipefail

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
# shellcheck source=node/setup.sh
. "$root/node/setup.sh"
[ "$#" -ge 2 ] || die "usage: integration/growth.sh PROGRAM TRANSACTIONS [EARLIER]"
[ -x /usr/bin/time ] || install_packages time
program="$(realpath "$1")" size="$2" maker="$(realpath "${3:-$1}")"
work="$(mktemp -d)"
cd "$work"
trader=(--as network/users/trader)
nodes=()

stop() {
    [ "${#nodes[@]}" -eq 0 ] || kill "${nodes[@]}"
    wait
    nodes=()
}
trap 'stop; rm -rf "$work"' EXIT

timed() { /usr/bin/time --format "%e s, %U s of CPU, %M KiB: $1" "${@:2}" >step.out; }

# start PROGRAM 'NODE…' FLAG…
start() {
    local node began="$SECONDS"
    for node in $2; do
        "$1" start "network/node$node" "${@:3}" 2>>"node$node.log" &
        nodes+=("$!")
    done
    for node in $2; do
        until curl --silent --fail "http://127.0.0.1:$((21003 + 10 * node))/readyz" >/dev/null; do
            [ "$((SECONDS - began))" -lt 600 ] || die "node$node is not ready: $(tail "node$node.log")"
            sleep 0.1
        done
    done
    say "$((SECONDS - began)) s: start"
}

get() {
    curl --silent --show-error --fail --cacert network/ca.crt --cert network/users/trader/tls.crt \
        --key network/users/trader/tls.key "https://localhost:21001/v1/$1"
}

# Prints answers about the blocks up to `last`, once the index has them.
questions() {
    local height
    until [ "$(get status | jq '.indexes.height >= .height')" = true ]; do sleep 0.5; done
    for height in $(seq 1 "$((last / 20 + 1))" "$last"); do
        get "blocks/$height" | jq -c '[.hash, .content[0].id]'
        get "blocks/$height" | jq -r '.content[:1][].id' | while read -r id; do
            get "transactions/$id/receipt" | tee receipt.json | jq -c '[.id, .signers, .result]'
            "$program" verify-receipt receipt.json --genesis network/genesis.yaml >/dev/null
        done
    done
    get "transactions?author=trader@Org01&limit=50" | jq -c .transactions
    if [ "$maker" = "$program" ]; then
        get "records/bench-trade?height=$last&limit=200" | jq -c .records
        get "records/bench-basket/T1-00000007/links?height=$last" | jq -c .links
    else
        get "contracts/settlement/state?height=$last" | jq -c .entries
    fi
}

goes_on() {
    questions | cmp before.txt -
    echo "{\"after\": \"$1\"}" | "$program" submit - --format json --wait "${trader[@]}" >/dev/null
    say "after $1: the same $(wc -l <before.txt) answers, and a new commit"
}

"$maker" init --nodes 4 --dir network --keys ed25519 --base-port 21001 >/dev/null
start "$maker" '0 1 2 3'
if [ "$maker" = "$program" ]; then
    load=()
    "$program" bench --network network --keyed --fill "$((size / 5))" --duration 1s >/dev/null
else
    load=(--contract settlement)
    "$root/integration/contracts/build.sh" modules settlement
fi
committed=0
while [ "$committed" -lt "$size" ]; do
    "$maker" bench --network network --duration "$((size / 100000 + 8))s" "${load[@]}" --json load.json >/dev/null 2>&1
    committed="$((committed + $(jq .committed load.json)))"
    say "$committed of $size"
done
last="$(($(get status | jq .height) - 1))"
questions >before.txt
! grep --quiet --line-regexp 'null\|\[\]' before.txt || die "a question has no answer"
stop
rm -r network/node{2,3}/data
say "a ledger has $(du -sm network/node0/data/ledger | cut -f 1) MiB"

ledger=network/node0/data/ledger
timed verify "$program" verify network/node0
cat step.out
timed "recover create" "$program" recover create --from "$ledger" --genesis network/genesis.yaml --out successor.yaml \
    --without node2@Org03,node3@Org04
for admin in admin admin-Org02 admin-Org03; do
    timed "recover sign" "$program" recover sign successor.yaml --as "network/users/$admin" --from "$ledger"
done
mv successor.yaml network/genesis.yaml
for node in 0 1; do
    timed "restore of its own ledger" "$program" restore "network/node$node" --from "network/node$node/data/ledger"
done
start "$program" '0 1'
goes_on "the recovery"

timed archive "$program" archive archive "${trader[@]}"
say "the archive has $(du -sm archive | cut -f 1) MiB"
stop
rm -r network/node{0,1}/data
for node in 0 1; do timed "restore from the archive" "$program" restore "network/node$node" --from archive --public-only; done
start "$program" '0 1' --vote-from "$(sed -n 's/.* --vote-from //p' step.out)"
goes_on "the loss of all disks"

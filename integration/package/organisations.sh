#!/usr/bin/env bash
# Four organisations, each in a root of its own, found a network, and a fifth joins it. Only public files go from one to
# another: no private key is ever in a second root.
set -euo pipefail

# shellcheck source=integration/package/roots.sh
. "$(dirname "${BASH_SOURCE[0]}")/roots.sh"

founders=(Org01 Org02 Org03 Org04)

# at ORGANISATION COMMAND…: runs it in its root, in /root; all see the others' ports.
at() { inside "$work/$1" timeout "$PATIENCE_SECONDS" "${@:2}"; }

# hand FROM FILE TO…: gives others a file.
hand() {
    local to
    for to in "${@:3}"; do cp "$work/$1/root/$2" "$work/$to/root/$(basename "$2")"; done
}

# run_node ORGANISATION NODE: for as long as there is their network.
run_node() { inside "$work/$1" minidlt start "network/$2" 2>"$work/$1/root/$2.log" & }

# agreed FILE AUTHOR ENDORSER…: a change that its author wrote to a file is endorsed by others, and sent.
agreed() {
    local file="$1" author="$2" endorser
    for endorser in "${@:3}"; do
        hand "$author" "$file" "$endorser"
        at "$endorser" minidlt endorse "$file" --as "$(admin_of "$endorser")" >&2
        hand "$endorser" "$file" "$author"
    done
    at "$author" minidlt send "$file" --as "$(admin_of "$author")" --node https://127.0.0.1:3401 >&2
}

admin_of() { if [ "$1" = Org01 ]; then echo network/users/admin; else echo "network/users/admin-$1"; fi; }

found() {
    local name number=0
    for name in "${founders[@]}"; do
        cat >"$work/$name/root/network.yaml" <<'TEXT'
organisations: [Org01, Org02, Org03, Org04]
nodes: [{organisation: Org01}, {organisation: Org02}, {organisation: Org03}, {organisation: Org04}]
TEXT
        at "$name" minidlt init --network network.yaml --organisation "$name" --dir network >&2
        hand "$name" "network/$name.yaml" "${founders[@]}"
    done
    for name in "${founders[@]}"; do
        at "$name" sh -c 'minidlt genesis --network network.yaml --dir network Org0?.yaml'
    done | sed -n 's/.* genesis //p' | sort -u >"$work/genesis"
    [ "$(wc -l <"$work/genesis")" -eq 1 ] || die "the founders come to different beginnings"
    for name in "${founders[@]}"; do
        run_node "$name" "node$number"
        number=$((number + 1))
    done
}

join() {
    hand Org01 network/genesis.yaml Org05
    at Org05 minidlt join genesis.yaml --organisation Org05 --host 127.0.0.1 --base-port 3441 --validator \
        --dir network >&2
    hand Org05 network/request.json Org01
    at Org01 minidlt organisation admit request.json --out add.json --as network/users/admin
    agreed add.json Org01 Org02 Org03
    run_node Org05 node0
}

# commit: Org01's trader has records committed, and keeps their receipts.
commit() {
    rm -rf "$work/Org01/root/receipts"
    at Org01 minidlt submit --as network/users/trader --force --receipts receipts /usr/share/minidlt/trades.csv
}

# keys_stayed: is there a private key that is in two roots?
keys_stayed() {
    local key secret found
    while IFS= read -r key; do
        secret="$(sed -n 2p "$key")"
        found="$(grep --recursive --files-with-matches --fixed-strings -e "$secret" "$work"/Org0?/root | wc -l)"
        [ "$found" -eq 1 ] || die "$key is in $found files"
    done < <(find "$work"/Org0?/root -name '*.key')
}

unpack "$oldest" "$work/Org01"
inside "$work/Org01" apt-get install -y -qq ./minidlt.deb >&2
for name in Org02 Org03 Org04 Org05; do cp --archive "$work/Org01" "$work/$name"; done
own_loopback
found
await "the founders' network decides" commit
join
await "the fifth organisation's node has caught up" \
    at Org05 minidlt compare --as network/users/admin-Org05 --ca network/ca.crt https://127.0.0.1:34{0,1,2,3,4}1
commit
receipt="$(find "$work/Org01/root/receipts" -name '*.json' -printf '%f' -quit)"
hand Org01 "receipts/$receipt" Org05
at Org05 minidlt verify-receipt "$receipt" --genesis genesis.yaml
keys_stayed
say "four organisations founded a network, a fifth joined, and no private key left its root"

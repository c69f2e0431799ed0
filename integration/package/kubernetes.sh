#!/usr/bin/env bash
# Installs the Helm chart at a real API server, by the commands of node/docs/operate/kubernetes.md. This script then
# stands in for the kubelet: it lays out the volumes, runs the pods with Podman, and calls their probes.
set -euo pipefail

# shellcheck source=integration/package/image.sh
. "$(dirname "${BASH_SOURCE[0]}")/image.sh"
[ "$engine" = podman ] || not_run kubernetes "it needs Podman"
use_conda kubernetes kubernetes-helm kubernetes-server kubernetes-client etcd
command -v jq >/dev/null || install_packages jq
# Podman only recommends it, but starts no pod without it.
command -v catatonit >/dev/null || install_packages catatonit

declare -A addresses=([node0]=10.88.0.10 [node1]=10.88.0.11 [node0-archive]=10.88.0.12)
export KUBECONFIG="$work/kubeconfig"

# The servers and the pods' bridge are in a network of their own.
own_loopback
there() { nsenter --target "$loopback" --net -- "$@"; }
serve() { nsenter --target "$loopback" --net --pid -- "$@" >>"$work/servers.log" 2>&1 & disown; }
leave() {
    local status=$? pod
    for pod in "${!addresses[@]}"; do
        [ "$status" -eq 0 ] || there podman pod logs --tail 20 "$pod" >&2 || true
        there podman pod rm --force --time 0 --ignore "$pod" >&2
    done
    clean_up
}
trap leave EXIT

chmod 755 "$work"
cd "$work"
dpkg-deb --extract "$package" unpacked
PATH="$work/unpacked/usr/bin:$PATH"
ln --symbolic "$root/node" node

start_api_server() {
    local token
    token="$(openssl rand -hex 16)"
    echo "$token,admin,admin,system:masters" >tokens.csv
    openssl genrsa -out accounts.key 2048
    serve etcd --data-dir "$work/etcd"
    serve kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir "$work/certificates" \
        --bind-address 127.0.0.1 --advertise-address 10.88.0.1 --service-cluster-ip-range 10.0.0.0/24 \
        --token-auth-file "$work/tokens.csv" --service-account-issuer https://localhost \
        --service-account-key-file "$work/accounts.key" --service-account-signing-key-file "$work/accounts.key"

    kubectl config set-cluster test --server https://localhost:6443 --insecure-skip-tls-verify >&2
    kubectl config set-credentials admin --token "$token" >&2
    kubectl config set-context test --cluster test --user admin >&2
    kubectl config use-context test >&2
    await "the API server is ready" there kubectl get namespace default >/dev/null 2>&1
    there kubectl create serviceaccount default
    there kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
}

install_charts() {
    local commands
    cat >network.yaml <<YAML
organisations: [Org01, Org02]
nodes:
  - {organisation: Org01, host: ${addresses[node0]}}
  - {organisation: Org02, host: ${addresses[node1]}, port: 3401}
YAML
    minidlt init --network network.yaml --dir network >&2
    cp network/organisations/Org01/archive.key network/users/trader

    commands="$(marked "integration/package.sh: kubernetes")"
    there sh -euc "$commands"
    there sh -euc "${commands//node0/node1}"
}

# pod NAME: prints the pod that this StatefulSet would create.
pod() {
    there kubectl get statefulset "$1" --output json | jq '
        [.spec.volumeClaimTemplates[].metadata.name | {name: ., persistentVolumeClaim: {claimName: .}}] as $claims
        | {apiVersion: "v1", kind: "Pod", metadata: {name: .metadata.name}, spec: .spec.template.spec}
        | .spec.volumes += $claims'
}

# lay_out_volume POD VOLUME: a directory with the owner and the modes that `fsGroup` gives.
lay_out_volume() {
    local volume directory="volumes/$1/$2" source file
    volume="$(jq --arg name "$2" '.spec.volumes[] | select(.name == $name)' "$1.json")"
    install -d -g 100 -m 2770 "$directory"

    source="$(jq -r '.secret.secretName // .configMap.name // empty' <<<"$volume")"
    [ -n "$source" ] || return 0
    there kubectl get secret,configmap --field-selector "metadata.name=$source" --output json |
        jq '.items[0] | if .kind == "Secret" then .data else .data | map_values(@base64) end' >files.json
    for file in $(jq -r '.secret.items[]?.key' <<<"$volume" | grep . || jq -r 'keys[]' files.json); do
        jq -r --arg file "$file" '.[$file]' files.json | base64 --decode >"$directory/$file"
        chmod "$(printf %o "$(jq '(.secret // .configMap).defaultMode' <<<"$volume")")" "$directory/$file"
    done
}

# start_pod NAME: replaces it. Podman 4 has no `subPath`, would publish ports, and would probe from inside.
start_pod() {
    local volume
    pod "$1" >"$1.json"
    there kubectl create --dry-run=server --filename "$1.json" >&2
    for volume in $(jq -r '.spec.volumes[].name' "$1.json"); do lay_out_volume "$1" "$volume"; done

    jq --arg volumes "$work/volumes/$1" '
        ([.spec.containers[].volumeMounts[]] | unique_by(.name)) as $mounts
        | .spec.volumes = [$mounts[] | {name, hostPath: {path: ([$volumes, .name, .subPath // empty] | join("/"))}}]
        | del(.spec.containers[] | .startupProbe, .livenessProbe, .readinessProbe, .resources, .volumeMounts[].subPath)
        | del(.spec.containers[].ports)
        | .spec.containers[].imagePullPolicy = "Never"' "$1.json" >play.json
    there podman pod rm --force --ignore "$1" >&2
    there podman kube play --quiet --network podman --ip "${addresses[$1]}" play.json >&2
}

# fetch POD PATH
fetch() { there curl --silent --fail --noproxy '*' "http://${addresses[$1]}:3403$2"; }

# probe POD KIND
probe() { fetch "$1" "$(jq -r ".spec.containers[0].$2.httpGet.path" "$1.json")" >/dev/null; }

# has_metric POD LINE
has_metric() { fetch "$1" /metrics | grep --line-regexp "$2" >/dev/null; }

trader() { there minidlt "$@" --as network/users/trader --node "https://${addresses[node0]}:3401"; }

abstains() { trader status 2>/dev/null | grep '^voting' >/dev/null; }

vote_for_the_first_time() {
    local node
    for node in node0 node1; do start_pod "$node"; done
    await "the node lives" probe node0 livenessProbe
    await "a node on an empty volume abstains" abstains

    for node in node0 node1; do
        there podman exec "$node-node" sh -c 'echo 1 > /var/lib/minidlt/vote-from'
        start_pod "$node"
    done
    await "the node is ready" probe node0 readinessProbe
    echo '{"memo": "confidential"}' >memo.json
    trader submit memo.json --private-to Org01 --wait
    ! fetch node0 /metrics | grep confidential || die "the metrics show a record"
}

archive_and_check() {
    start_pod node0-archive
    await "the archive is ready" probe node0-archive readinessProbe
    await "private records are archived" has_metric node0-archive 'minidlt_archive_private_missing.* 0'
    there podman exec node0-archive-check sh -ec "$(jq -r '.spec.containers[1].command[2]' node0-archive.json |
        grep -E 'archive=|check-archive')"
    await "the check is reported" has_metric node0-archive 'minidlt_archive_check_timestamp_seconds [1-9].*'
}

lose_the_volume() {
    there podman pod rm --force --time 0 node0 >&2
    rm -r volumes/node0/data
    start_pod node0
    await "the node has its blocks again" has_metric node0 'minidlt_height [1-9].*'
    abstains || die "a node votes after it has lost its volume"
}

start_api_server
install_charts
vote_for_the_first_time
archive_and_check
lose_the_volume
say "the chart was accepted; its pods committed, archived and checked, and abstained after a lost volume"

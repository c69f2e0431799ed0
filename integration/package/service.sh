#!/usr/bin/env bash
# Four nodes under systemd, by the commands of node/docs/operate: they start, fail and come back, are upgraded one
# after another, removed, and brought back with their chain.
# shellcheck disable=SC2016  # What is in single quotes is for other shells.
set -euo pipefail

# shellcheck source=integration/package/roots.sh
. "$(dirname "${BASH_SOURCE[0]}")/roots.sh"

nodes=(node0 node1 node2 node3)
units=("${nodes[@]/#/minidlt@}")
urls=(https://127.0.0.1:3401 https://127.0.0.1:3411 https://127.0.0.1:3421 https://127.0.0.1:3431)

# Where the systemd that is booted makes its control groups.
group="$(findmnt --noheadings --output TARGET --types cgroup2 | head -n 1)" ||
    not_run service "there are no control groups of version 2"
group+="/minidlt-$$"
leave() {
    clean_up
    [ ! -d "$group" ] || await "all that was booted has ended" remove_groups
}
remove_groups() { find "$group" -depth -type d -exec rmdir {} + 2>/dev/null; }
trap leave EXIT

# boot ROOT: starts its systemd in namespaces of its own, and sets `systemd` to its process.
boot() {
    local holder
    mkdir "$group" || return 1
    (
        echo "$BASHPID" >"$group/cgroup.procs"
        exec unshare --mount --pid --net --uts --ipc --cgroup --fork --kill-child -- bash -euc '
            ip link set lo up
            mount --bind "$0" "$0"
            cd "$0"
            mount -t proc proc proc
            # The kernel is that of this machine, which is to stay as it is.
            mount --bind proc/sys proc/sys
            mount -o remount,bind,ro proc/sys
            mount -t sysfs -o ro sysfs sys
            mount -t cgroup2 cgroup2 sys/fs/cgroup
            mount -t tmpfs tmpfs run
            mount -t tmpfs tmpfs dev
            for device in null zero full random urandom tty; do cp --archive "/dev/$device" dev/; done
            mkdir dev/shm dev/pts
            mount -t devpts -o ptmxmode=666 devpts dev/pts
            ln --symbolic pts/ptmx dev/ptmx
            pivot_root . mnt
            cd /
            umount --lazy /mnt
            exec env --ignore-environment container=other /lib/systemd/systemd --unit=basic.target' "$1"
    ) &
    holder=$!
    holders+=("$holder")
    disown "$holder"
    await "systemd has started" has_booted "$holder"
    [ -n "$systemd" ]
}

# has_booted HOLDER: sets `systemd`, to nothing where it is over.
has_booted() {
    systemd="$(pgrep --parent "$1")" || ! kill -0 "$1" 2>/dev/null || return 1
    [ -z "$systemd" ] || within systemctl is-active --quiet basic.target 2>/dev/null
}

# within COMMAND…: runs it in the root that was booted, in /root.
within() { nsenter --target "$systemd" --all -- "${environment[@]}" timeout "$PATIENCE_SECONDS" "$@"; }

# page NAME NODE: the commands that the manual marks by this name, for this node.
page() { marked "integration/package.sh: $1" | sed "s/node0/$2/g"; }

# of PROPERTY: what systemd says of each node's service.
of() { within systemctl show --property "$1" --value "${units[@]}" | xargs; }

# equals WHAT EXPECTED FOUND
equals() { [ "$2" = "$3" ] || die "$1: '$3', not '$2'"; }

# commit: the sample trades are committed once more, and all nodes have the same chain.
commit() {
    within minidlt submit --as network/users/trader --force /usr/share/minidlt/trades.csv >&2
    within minidlt compare --as network/users/trader "${urls[@]}" >&2
}

has_restarts() { [ "$(of NRestarts)" = "$1" ]; }

start_services() {
    local node journal
    within minidlt init --dir network >&2
    for node in "${nodes[@]}"; do
        within sh -euc "$(page service "$node")" >&2
    done
    # They are being started: this waits for it.
    within systemctl start "${units[@]}"
    commit
    journal="$(within journalctl --unit 'minidlt@*' --output cat)"
    [[ "$journal" == *" serves its API at "* ]] || die "the journal has nothing of a node"
    ! grep -q '^\[20' <<<"$journal" || die "the journal has times twice"
}

fail_and_come_back() {
    within systemctl kill --signal KILL minidlt@node1
    await "a killed node is started again" has_restarts "0 1 0 0"
    within systemctl start minidlt@node1
    within sh -c 'echo "nonsense: 1" >>/etc/minidlt/node2/config.yaml'
    ! within systemctl restart minidlt@node2 2>/dev/null || die "a node with a wrong configuration starts"
    # And not `activating`, as one that is to be started again.
    equals "the state of a node with a wrong configuration" failed "$(within systemctl is-failed minidlt@node2)"
    within sed -i /^nonsense/d /etc/minidlt/node2/config.yaml
    within systemctl start minidlt@node2
    commit
}

# upgrade ROOT: to the same program in a later package.
upgrade() {
    local before at said
    dpkg-deb --raw-extract "$package" "$work/next"
    sed -i 's/^Version: .*/&.1/' "$work/next/DEBIAN/control"
    dpkg-deb --root-owner-group --build "$work/next" "$1/root/next.deb" >&2
    before="$(of MainPID)"
    said="$(within apt-get install -y -qq ./next.deb)"
    [[ "$said" == *"systemctl restart minidlt@NODE"* ]] || die "the upgrade does not say how to go on: $said"
    equals "processes after the upgrade" "$before" "$(of MainPID)"
    for at in "${!nodes[@]}"; do
        within sh -euc "$(page upgrade "${nodes[at]}")"
        await "${nodes[at]} votes" votes "${urls[at]}"
    done
    commit
}

# votes URL: does this node take part?
votes() {
    local status
    status="$(within minidlt status --as network/users/trader --node "$1")" && ! grep -q '^voting' <<<"$status"
}

remove_and_come_back() {
    local how
    for how in remove purge; do
        within apt-get "$how" -y -qq minidlt >&2
        ! within pgrep --exact minidlt >&2 || die "a node runs on without its program"
        within test -e /etc/minidlt/node0/node.key || die "$how takes keys"
        within test -d /var/lib/minidlt/node0/ledger || die "$how takes ledgers"
    done
    within apt-get install -y -qq ./next.deb >&2
    within systemctl start "${units[@]}"
    commit
}

place="$work/root"
unpack "$oldest" "$place"
inside "$place" apt-get install -y -qq systemd procps ./minidlt.deb >&2
boot "$place" || not_run service "systemd does not start in namespaces of this machine"
start_services
fail_and_come_back
upgrade "$place"
remove_and_come_back
say "four services started, came back, were upgraded one after another, removed, and have their chain"

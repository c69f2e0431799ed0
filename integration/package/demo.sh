#!/usr/bin/env bash
# From `apt install` to a verified receipt, on the oldest Debian that the package runs on and on the newest.
set -euo pipefail

# shellcheck source=integration/package/roots.sh
. "$(dirname "${BASH_SOURCE[0]}")/roots.sh"

newest=trixie
AIM_SECONDS=60

for debian in $(printf '%s\n' "$oldest" "$newest" | uniq); do
    place="$work/$debian"
    unpack "$debian" "$place"
    SECONDS=0
    inside "$place" apt-get install -y -qq ./minidlt.deb >&2
    [ -s "$place/etc/ssl/certs/ca-certificates.crt" ] || die "the package brings no public CAs on $debian"
    own_loopback
    # The nodes that it leaves running end with where they run.
    said="$(inside "$place" timeout "$PATIENCE_SECONDS" minidlt demo --detach)"
    loopback=""
    [[ "$said" == *"receipt verified offline: "* ]] || die "no receipt was verified on $debian: $said"
    verdict=met
    [ "$SECONDS" -le "$AIM_SECONDS" ] || verdict=missed
    say "AIM $verdict: from apt install to a verified receipt on $debian: $SECONDS s (at most $AIM_SECONDS s)"
done

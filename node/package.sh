#!/usr/bin/env bash
# Makes a Debian package and a .tar.gz of the program and its files, and prints their paths. They run on the system on
# which they were made, and on later ones.
#
#   node/package.sh [--profile-guided]    with the option, it compiles twice for a faster program
set -euo pipefail

# Files in a package must be readable by others, whatever the umask of the user who makes it.
umask 022
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
cd "$here/.."
# shellcheck source=node/setup.sh
. "$here/setup.sh"

[[ "$*" == "" || "$*" == --profile-guided ]] || EXIT_CODE=2 die "usage: node/package.sh [--profile-guided]"

command -v dpkg-shlibdeps >/dev/null || install_packages dpkg-dev
ensure_build_tools
if [ -z "$*" ]; then
    cargo_build --release -p minidlt
    program="$CARGO_TARGET_DIR/release/minidlt"
else
    program="$("$here/package/profile-guided.sh")"
fi

version="$(cargo pkgid -p minidlt)" && version="${version##*[#@]}"
# Later commits give later packages. Without git, as in an archive, later builds do. The clone may belong to another
# user.
revision="$(TZ=UTC git -c safe.directory="$PWD" log -1 --format=%cd --date=format-local:%Y%m%d.%H%M%S 2>/dev/null ||
    date --utc +%Y%m%d.%H%M%S)"
architecture="$(dpkg --print-architecture)"
out="$CARGO_TARGET_DIR/package"
stage="$(mktemp -d)"
chmod 755 "$stage"
trap 'rm -rf "$stage"' EXIT

# put FILE PLACE: copies a file into the package, readable by all.
put() { install -D -m 644 "$1" "$stage/$2"; }

lay_out() {
    local manual="$stage/manual" page unit
    install -D -m 755 "$program" "$stage/usr/bin/minidlt"
    "$program" manual "$manual"
    strip "$stage/usr/bin/minidlt"
    gzip --best --no-name "$manual"/*.1
    for page in "$manual"/*.1.gz; do put "$page" "usr/share/man/man1/$(basename "$page")"; done
    put "$manual/minidlt.bash" usr/share/bash-completion/completions/minidlt
    put "$manual/_minidlt" usr/share/zsh/vendor-completions/_minidlt
    put "$manual/minidlt.fish" usr/share/fish/vendor_completions.d/minidlt.fish
    rm -r "$manual"
    put "$here/package/minidlt@.service" usr/lib/systemd/system/minidlt@.service
    for unit in minidlt-{archive,deliver,mirror}@.service; do
        put <(cat "$here/package/$unit" "$here/package"/{follower,sandbox}.conf) "usr/lib/systemd/system/$unit"
    done
    unit=minidlt-archive-check@
    put <(cat "$here/package"/{$unit.service,sandbox.conf}) "usr/lib/systemd/system/$unit.service"
    put "$here/package/$unit.timer" "usr/lib/systemd/system/$unit.timer"
    put "$here/package/needrestart.conf" etc/needrestart/conf.d/minidlt.conf
    put "$here/package/monitoring/alerts.yml" usr/share/minidlt/monitoring/alerts.yml
    put "$here/package/monitoring/dashboard.json" usr/share/minidlt/monitoring/dashboard.json
    put node/samples/trades.csv usr/share/minidlt/trades.csv
    put node/samples/README.md usr/share/minidlt/README.md
    # The directories are as in the repository, so that links between the pages work; links to sources do not.
    find README.md protocol config actors node integration \( -name '*.md' -o -name '*.sql' -o -path 'node/docs/pictures/*' \) -not -path '*/node_modules/*' -not -path '*/target/*' \
        -print0 | while IFS= read -r -d '' page; do put "$page" "usr/share/doc/minidlt/$page"; done
    "$here/package/licences.sh" >"$stage/copyright"
    put "$stage/copyright" usr/share/doc/minidlt/copyright
    rm "$stage/copyright"
}

# libraries: prints the packages, with their versions, that contain the libraries to which the program is linked.
libraries() {
    local empty="$stage/DEBIAN/debian" own
    # Debian's libraries come first. A newer compiler may bring its own, which are in no package.
    own="/usr/lib/$(dpkg-architecture --query DEB_HOST_MULTIARCH)"
    # dpkg-shlibdeps must run in the directory of a source package.
    mkdir -p "$empty" && touch "$empty/control"
    (cd "$empty/.." && dpkg-shlibdeps -O -l"$own" "$stage/usr/bin/minidlt") | sed -n 's/^shlibs:Depends=//p' ||
        die "the packages that the program needs are unknown; see what dpkg-shlibdeps says above"
    rm -r "$empty"
}

control() {
    local needed
    needed="$(libraries)" || exit
    cat <<TEXT
Package: minidlt
Version: $version-$revision
Architecture: $architecture
Maintainer: minidlt maintainers
Section: database
Priority: optional
Depends: adduser, ca-certificates, $needed
Installed-Size: $(du -sk "$stage/usr" | cut -f 1)
Description: permissioned ledger between organisations
 Each organisation runs its own node. The nodes agree on one order of signed
 records, store the same blocks, and can prove offline what was agreed.
TEXT
}

lay_out
mkdir -p "$out" "$stage/DEBIAN"
# The packages of earlier runs.
rm -f "$out"/minidlt[-_]*
archive="$out/minidlt-$version-$revision-$architecture.tar.gz"
tar --create --gzip --file "$archive" --directory "$stage/usr" --owner=0 --group=0 --sort=name \
    --transform "s,^\.,minidlt-$version," .
control >"$stage/control" && mv "$stage/control" "$stage/DEBIAN/control"
install -m 755 "$here"/package/debian/* "$stage/DEBIAN"
# Upgrades keep what an operator changed in it.
echo /etc/needrestart/conf.d/minidlt.conf >"$stage/DEBIAN/conffiles"
package="$out/minidlt_$version-${revision}_$architecture.deb"
dpkg-deb --root-owner-group --build "$stage" "$package" >&2
say "made for $(. /etc/os-release && printf %s "$PRETTY_NAME") and later releases; to reach older ones, make it there"
printf '%s\n' "$package" "$archive"

# shellcheck shell=bash
# Installs what the tiers of integration/test.sh need, besides the tools of the build.

# journey_tools: for the README's command.
journey_tools() {
    local missing=()
    # Released networks run with a shifted clock, and in a network namespace.
    command -v faketime >/dev/null || missing+=(faketime)
    command -v ip >/dev/null || missing+=(iproute2)
    command -v "${TEST_CHROMIUM:-chromium-headless-shell}" >/dev/null || missing+=(chromium-headless-shell)
    [ "${#missing[@]}" -eq 0 ] || install_packages "${missing[@]}"

    ensure_build_tools
    # For the example contracts.
    ensure_wasm
    ensure_clang
    ensure_clients
}

ensure_clients() {
    ensure_python_packages
    ensure_node_packages
    npm run --silent --prefix node/clients/typescript build
}

# all_tools: for all other tests.
all_tools() {
    local missing=()
    # For keys in tokens.
    command -v softhsm2-util >/dev/null || missing+=(softhsm2)
    command -v pkcs11-tool >/dev/null || missing+=(opensc)
    [ -e /usr/include/p11-kit-1/p11-kit/pkcs11.h ] || missing+=(libp11-kit-dev)
    # Emulates other processors, for the backends of Ed25519.
    command -v qemu-x86_64 >/dev/null || missing+=(qemu-user)
    command -v jq >/dev/null || missing+=(jq)
    command -v nft >/dev/null || missing+=(nftables)
    # A proxy, without its service, and host names that only it knows.
    command -v tinyproxy >/dev/null || missing+=(tinyproxy-bin)
    [ -z "$(LD_PRELOAD=libnss_wrapper.so env true 2>&1)" ] || missing+=(libnss-wrapper)
    # For the mirror. Tests start servers of their own.
    compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || command -v initdb >/dev/null || missing+=(postgresql)
    [ "${#missing[@]}" -eq 0 ] || install_packages "${missing[@]}"

    journey_tools
    # Up to Debian 12, the first package has both tools.
    ensure_server prometheus prometheus promtool
    ensure_pgbouncer
    ensure_postfix
}

lint_tools() {
    command -v shellcheck >/dev/null || install_packages shellcheck
    ensure_build_tools
    ensure_clients
    # A toolchain may lack rustfmt and clippy.
    cargo fmt --version >/dev/null 2>&1 && cargo clippy --version >/dev/null 2>&1 ||
        rustup component add rustfmt clippy ||
        die "cargo fmt and cargo clippy are needed; run: rustup component add rustfmt clippy"
}

# ensure_server NAME TOOL[:PACKAGE]…: puts a server's tools in PATH. Debian's packages are only unpacked: installing them
# would start a system service.
ensure_server() {
    local place="${XDG_CACHE_HOME:-$HOME/.cache}/minidlt/$1" tool package
    PATH="$PATH:$place/usr/bin:$place/usr/sbin"
    for tool in "${@:2}"; do
        package="${tool#*:}"
        tool="${tool%:*}"
        ! command -v "$tool" >/dev/null || continue
        command -v apt-get >/dev/null || die "$tool is needed: install $1"
        as_root apt-get update -qq || say "the list of packages could not be updated; trying with the one there is"
        mkdir -p "$place"
        (cd "$place" && apt-get download -qq "$package" && dpkg-deb --extract "$package"_*.deb . && rm "$package"_*.deb) ||
            die "Debian's package $package could not be unpacked in $place"
    done
}

ensure_pgbouncer() {
    local libraries
    ensure_server pgbouncer pgbouncer
    ! pgbouncer --version >/dev/null 2>&1 || return 0
    # Their names differ between releases of Debian.
    mapfile -t libraries < <(LC_ALL=C apt-cache depends pgbouncer | sed -n 's/^ *Depends: \(lib.*\(ares\|event\).*\)/\1/p')
    install_packages "${libraries[@]}"
}

ensure_postfix() {
    local libraries missing=() library
    ensure_server postfix postfix saslpasswd2:sasl2-bin
    command -v apt-cache >/dev/null || return 0
    # Their names differ between releases of Debian.
    mapfile -t libraries < <(LC_ALL=C apt-cache depends postfix sasl2-bin | sed -n 's/^ *Depends: \(lib.*\)/\1/p')
    for library in "${libraries[@]}" libsasl2-modules libsasl2-modules-db; do
        dpkg-query --show --showformat '${Status}' "$library" 2>/dev/null | grep -q ' installed' || missing+=("$library")
    done
    [ "${#missing[@]}" -eq 0 ] || install_packages "${missing[@]}"
}

# shellcheck shell=bash
# scripts/setup on Debian 12 and 13, with apt. On Debian 12 some packages come from bookworm-backports; that source is
# added beside the machine's own, from the same mirror.

readonly SOURCES=/etc/apt/sources.list.d/grapevine-backports.sources
readonly NGTCP2_MIN=1.11

# Package names that are the same in every supported release.
readonly PRODUCT=(g++ cmake ninja-build ccache pkg-config mold git ca-certificates libsodium-dev libgnutls28-dev
    libngtcp2-dev libngtcp2-crypto-gnutls-dev libexpected-dev libcli11-dev libtomlplusplus-dev libprotozero-dev
    libc-ares-dev libsqlite3-dev zlib1g-dev python3-venv)
readonly TEST=(libgtest-dev libgmock-dev libbenchmark-dev librapidcheck-dev python3 python3-libtorrent iproute2 nftables
    miniupnpd-nftables strace gdb procps util-linux clang-19 clang-format-19 libclang-rt-19-dev
    libprotobuf-dev libopentelemetry-proto-dev chromium nginx tinyproxy-bin curl python3-pytest mypy abigail-tools)
readonly CROSS=(g++-mingw-w64-x86-64-posix llvm-19 make m4 curl)
readonly RELEASE=(g++-aarch64-linux-gnu qemu-user-static umoci skopeo wine wine64)
readonly RELEASE_ARM64=(pkgconf libstdc++6 libsodium-dev libgnutls28-dev libngtcp2-dev libngtcp2-crypto-gnutls-dev
    libc-ares-dev libsqlite3-dev zlib1g-dev)
# What builds the console's pages; not wanted where another Node that will do is installed.
readonly PAGES=(nodejs npm)
# Package names that differ: release, then the names.
declare -rA PRODUCT_OF=([12]="libboost1.81-dev" [13]="libboost1.83-dev")
# Packages of which the release's own version is too old and backports' is taken.
declare -rA BACKPORTS_OF=([12]="libngtcp2-dev libngtcp2-crypto-gnutls-dev libopentelemetry-proto-dev" [13]="")

privilege=()
log=

# Sets release and codename. Fails on another system.
is_known_debian() {
    local ID='' VERSION_ID='' VERSION_CODENAME=''
    # shellcheck source=/dev/null
    if [[ -r /etc/os-release ]]; then source /etc/os-release; fi
    release=$VERSION_ID codename=$VERSION_CODENAME
    [[ $ID == debian && -n $release && -n ${PRODUCT_OF[$release]:-} ]]
}

wanted_packages() {
    # shellcheck disable=SC2206
    wanted=("${PRODUCT[@]}" ${PRODUCT_OF[$release]})
    if [[ $with_tests == yes ]]; then wanted+=("${TEST[@]}"); fi
    if [[ $with_cross == yes ]]; then wanted+=("${CROSS[@]}"); fi
    if [[ $with_release == yes ]]; then wanted+=("${RELEASE[@]}" "${RELEASE_ARM64[@]/%/:arm64}"); fi
    if ! has_node; then wanted+=("${PAGES[@]}"); fi
}

# Fills missing with the packages that are not installed, or too old.
find_missing() {
    local package state architecture version native
    local -A version_of=()
    native=$(dpkg --print-architecture)
    while read -r state package version architecture; do
        if [[ ${architecture:-all} != all && $architecture != "$native" ]]; then package+=:$architecture; fi
        if [[ $state == installed ]]; then version_of[$package]=$version; fi
    done < <(dpkg-query -W -f '${db:Status-Status} ${Package} ${Version} ${Architecture}\n' "${wanted[@]}" 2>/dev/null || true)
    missing=()
    for package in "${wanted[@]}"; do
        version=${version_of[$package]:-}
        if [[ -z $version ]] || is_too_old "$package" "$version"; then missing+=("$package"); fi
    done
}

is_too_old() {
    [[ $1 == libngtcp2* ]] && dpkg --compare-versions "$2" lt "$NGTCP2_MIN" 2>/dev/null
}

find_privilege() {
    if ((EUID == 0)); then return; fi
    command -v sudo >/dev/null && { sudo -n true 2>/dev/null || [[ -t 0 && -t 2 ]]; } && privilege=(sudo)
}

needs_backports() {
    local package
    for package in "${missing[@]}"; do
        if [[ " ${BACKPORTS_OF[$release]} " == *" ${package%:*} "* ]]; then return 0; fi
    done
    return 1
}

has_backports_source() {
    grep -rqsE "^[^#]*\b$codename-backports\b" /etc/apt/sources.list /etc/apt/sources.list.d/ \
        --include='*.list' --include='*.sources'
}

add_backports() {
    local mirror
    if has_backports_source; then return; fi
    mirror=$(debian_mirror)
    if [[ -z $mirror ]]; then fail "found no mirror of $codename in /etc/apt; cannot add $codename-backports"; fi
    say "adding $codename-backports for ${BACKPORTS_OF[$release]}"
    "${privilege[@]}" tee "$SOURCES" >/dev/null <<EOF
# Written by grapevine's scripts/setup: ${BACKPORTS_OF[$release]} come from here.
Types: deb
URIs: $mirror
Suites: $codename-backports
Components: main
Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg
EOF
}

apt() {
    "${privilege[@]}" env DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 apt-get -q -y -o DPkg::Lock::Timeout=300 \
        -o Acquire::Retries=2 -o Dpkg::Use-Pty=0 "$@" </dev/null >>"$log" 2>&1
}

# One line of apt's many: its first error, else the last thing it said.
apt_failed() {
    local summary
    summary=$(grep -m 1 '^E: ' "$log" || grep -m 1 '^Err:' "$log" || tail -n 1 "$log")
    if grep -qE 'Could not resolve|Temporary failure|Could not connect|Connection (failed|timed out)|unreachable' "$log"; then
        summary="the network or the mirror cannot be reached ($summary)"
    fi
    fail "$1: $summary (log: $log)"
}

update_lists() {
    say "reading package lists"
    # apt-get update counts an unreachable mirror as a warning unless it is asked to be strict.
    apt update -o APT::Update::Error-Mode=any || apt_failed "reading package lists failed"
}

install_missing() {
    local package names=()
    for package in "${missing[@]}"; do
        if [[ " ${BACKPORTS_OF[$release]} " == *" ${package%:*} "* ]]; then package+="/$codename-backports"; fi
        names+=("$package")
    done
    say "installing ${#missing[@]} packages"
    apt install --no-install-recommends -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
        "${names[@]}" || apt_failed "installing packages failed"
}

# Tests start their own nginx. The package would leave a web server running on port 80.
stop_new_nginx() {
    if [[ " ${missing[*]} " != *" nginx "* || ! -d /run/systemd/system ]]; then return; fi
    "${privilege[@]}" systemctl disable --now nginx >>"$log" 2>&1 || true
}

# Installs the packages of find_missing(), after find_privilege().
install_with_apt() {
    log=$(log_file setup)
    : >"$log"
    if needs_backports; then add_backports; fi
    if [[ $with_release == yes ]]; then "${privilege[@]}" dpkg --add-architecture arm64; fi
    update_lists
    install_missing
    stop_new_nginx
    find_missing
    if ((${#missing[@]})); then fail "still missing after installing: ${missing[*]} (log: $log)"; fi
    say "installed; all ${#wanted[@]} packages are there"
}

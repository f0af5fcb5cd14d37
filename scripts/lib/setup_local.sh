# shellcheck shell=bash
# scripts/setup without root, on any Linux. What the system lacks comes into the build folder: ngtcp2 and protozero
# from their sources, and for anything else a whole toolchain from conda-forge.

readonly CONDA_PACKAGES=(gnutls libsodium libboost-headers c-ares tomlplusplus cli11 cpp-expected libsqlite zlib cmake
    ninja pkg-config nodejs=22 gtest gmock rapidcheck python=3.12 pytest mypy)
readonly LOCK=$ROOT/packaging/toolchain-$(uname -m).txt

# has_header HEADER [CONDITION]
has_header() {
    printf '#include <%s>\n#if !(%s)\n#error\n#endif\n' "$1" "${2:-1}" |
        "${CXX:-c++}" -std=c++20 -I"$HOST_DEPS/include" ${CPPFLAGS:-} -E -x c++ - >/dev/null 2>&1
}

has_cmake() {
    local version
    version=$(cmake --version 2>/dev/null) && [[ $version =~ ([0-9]+)\.([0-9]+) ]] &&
        ((BASH_REMATCH[1] * 100 + BASH_REMATCH[2] >= 325))
}

# Fills lacking with what only a toolchain can bring.
find_lacking() {
    local name
    lacking=()
    has_header version '__GNUC__ >= 12 || __clang_major__ >= 16' || lacking+=("g++ 12")
    has_cmake || lacking+=("cmake 3.25")
    command -v ninja >/dev/null || lacking+=(ninja)
    has_node || lacking+=("nodejs $NODE_MIN")
    for name in 'gnutls >= 3.7.9' libsodium libcares sqlite3 zlib; do
        pkg-config --exists "$name" 2>/dev/null || lacking+=("$name")
    done
    has_header boost/version.hpp 'BOOST_VERSION >= 108100' || lacking+=("boost 1.81")
    for name in toml++/toml.h tl/expected.hpp CLI/CLI.hpp; do has_header "$name" || lacking+=("$name"); done
    if [[ $with_tests == no ]]; then return; fi
    has_header gmock/gmock.h || lacking+=(gmock)
    has_header rapidcheck/gtest.h || lacking+=(rapidcheck)
    python3 -c 'import pytest, mypy' 2>/dev/null || lacking+=("python3 with pytest and mypy")
}

# Fills from_source with the libraries that scripts/deps must build.
find_from_source() {
    from_source=()
    pkg-config --exists 'libngtcp2_crypto_gnutls >= 1.11' || from_source+=(ngtcp2)
    has_header protozero/pbf_writer.hpp || from_source+=(protozero)
}

# Sets the array mamba to the command that makes build/toolchain.
find_micromamba() {
    local program
    if ! program=$(command -v micromamba); then
        program=$(download "micromamba-$(uname -m)")
        chmod +x "$program"
    fi
    mamba=(env -u CONDA_PREFIX "CONDA_PKGS_DIRS=$DOWNLOADS/conda" "XDG_CACHE_HOME=$DOWNLOADS/cache" "$program" create
        --yes --root-prefix "$DOWNLOADS/mamba" --prefix "$TOOLCHAIN" --override-channels --channel conda-forge)
}

wanted_specs() {
    local platform=linux-${HOSTTYPE/x86_64/64}
    printf '%s\n' "gxx_$platform=14" "sysroot_$platform=2.28" "${CONDA_PACKAGES[@]}"
}

# Without a lock for this architecture, the checksums are those of the channel's index.
locked_specs() {
    if [[ ! -f $LOCK ]]; then wanted_specs && return; fi
    awk '!/^#/ { printf "%s==%s[build=%s,sha256=%s]\n", $1, $2, $3, $4 }' "$LOCK"
}

write_lock() {
    local specs head
    find_micromamba
    mapfile -t specs < <(wanted_specs)
    head=$(grep '^#' "$ROOT/packaging/toolchain-x86_64.txt")
    "${mamba[@]/#"$TOOLCHAIN"/"$TOOLCHAIN.none"}" --dry-run --json "${specs[@]}" | python3 -c '
import json, sys
for p in sorted(json.load(sys.stdin)["actions"]["LINK"], key=lambda p: p["name"]):
    print(p["name"], p["version"], p["build"], p["sha256"])' >"$LOCK.part"
    echo "$head" | cat - "$LOCK.part" >"$LOCK" && rm "$LOCK.part"
}

install_toolchain() {
    local specs log
    if [[ ! -e /lib64/ld-linux-x86-64.so.2 && ! -e /lib/ld-linux-aarch64.so.1 ]]; then
        fail "conda-forge's compilers need glibc, so install these with the system's package manager: $*"
    fi
    find_micromamba
    mapfile -t specs < <(locked_specs)
    say "bringing a compiler and libraries into build/toolchain, because these are missing: $*"
    rm -rf "$TOOLCHAIN" "$HOST_DEPS"
    log=$(log_file toolchain)
    if ! "${mamba[@]}" "${specs[@]}" </dev/null >"$log" 2>&1; then
        fail "conda-forge's packages cannot be installed, so these are still missing: $*;" \
            "$(grep -m 1 -E 'error|critical|warning' "$log" | cut -c 1-200) (log: $log); run this again"
    fi
    locked_specs >"$TOOLCHAIN/installed"
    use_local_tools
}

set_up_locally() {
    local lacking=() from_source list
    use_local_tools
    if [[ -f $TOOLCHAIN/installed && $(<"$TOOLCHAIN/installed") != "$(locked_specs)" ]]; then
        lacking=("a current toolchain")
    elif [[ ! -f $TOOLCHAIN/installed ]]; then
        find_lacking
    fi
    printf -v list '%s, ' "${lacking[@]}"
    if ((${#lacking[@]})); then
        if [[ $check_only == yes ]]; then fail "missing: ${list%, }"; fi
        install_toolchain "${list%, }"
    fi
    find_from_source
    if [[ $check_only == yes ]] && ((${#from_source[@]})); then fail "missing: ${from_source[*]}"; fi
    mkdir -p "$HOST_DEPS"
    if ((${#from_source[@]})); then "$ROOT/scripts/deps" host "${from_source[@]}"; fi
    say "the compiler and all libraries are there"
}

# shellcheck shell=bash
# Downloads the files of packaging/sources.txt into build/downloads. Needs common.sh.

readonly DOWNLOADS=$ROOT/build/downloads
readonly SOURCES_TABLE=${GRAPEVINE_SOURCES:-$ROOT/packaging/sources.txt}

# The Debian mirror that $GRAPEVINE_MIRROR names, or the one that apt uses for the release of this system, if any.
debian_mirror() {
    if [[ -n ${GRAPEVINE_MIRROR:-} ]]; then echo "$GRAPEVINE_MIRROR" && return; fi
    local ID='' VERSION_CODENAME='' file
    # shellcheck source=/dev/null
    if [[ -r /etc/os-release ]]; then source /etc/os-release; fi
    if [[ $ID != debian ]]; then return; fi
    {
        for file in /etc/apt/sources.list.d/*.sources; do
            if [[ -f $file ]]; then mirror_of_stanzas "$VERSION_CODENAME" "$file"; fi
        done
        for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list; do
            if [[ -f $file ]]; then sed -nE "s/^deb (\[[^]]*\] *)?([^ ]+) +$VERSION_CODENAME .*\bmain\b.*/\2/p" "$file"; fi
        done
    } | sed -n 1p
}

mirror_of_stanzas() {
    awk -v suite="$1" '
        function flush() { if ((" " suites " ") ~ (" " suite " ") && uri != "") print uri; suites = ""; uri = "" }
        /^[ \t]*$/ { flush(); next }
        /^Suites:/ { suites = $0; sub(/^Suites:[ \t]*/, "", suites) }
        /^URIs:/ { uri = $2 }
        END { flush() }' "$2"
}

checksum_of() {
    local line
    line=$(if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi <"$1")
    echo "${line%% *}"
}

copy_url() {
    if command -v curl >/dev/null; then
        curl --silent --show-error --fail --location --retry 2 --connect-timeout 20 --output "$2" "$1"
    elif command -v wget >/dev/null; then
        wget --no-verbose --tries=3 --timeout=20 --output-document="$2" "$1"
    else
        echo "neither curl nor wget is installed" && return 1
    fi
}

# The row of NAME in the table.
source_row() { awk -v name="$1" '$1 == name { print; found = 1 } END { exit !found }' "$SOURCES_TABLE"; }

# download NAME: prints the path of the file, which has the right checksum. Nothing else ever gets that path.
download() {
    local sum in_pool upstream file mirror url urls=() problem problems=''
    read -r _ sum in_pool upstream < <(source_row "$1") || fail "$SOURCES_TABLE has no row for $1"
    file=$DOWNLOADS/$(if [[ $in_pool == - ]]; then basename "$upstream"; else basename "$in_pool"; fi)
    if [[ -f $file && $(checksum_of "$file") == "$sum" ]]; then echo "$file" && return; fi
    mirror=$(debian_mirror)
    if [[ -n $mirror && $in_pool != - ]]; then urls+=("${mirror%/}/pool/main/$in_pool"); fi
    if [[ $upstream != - ]]; then urls+=("$upstream"); fi
    if ((${#urls[@]} == 0)); then fail "$1 comes from a Debian mirror; name one in GRAPEVINE_MIRROR"; fi
    mkdir -p "$DOWNLOADS"
    say "downloading $1"
    for url in "${urls[@]}"; do
        if problem=$(copy_url "$url" "$file.part" 2>&1); then
            if [[ $(checksum_of "$file.part") == "$sum" ]]; then mv "$file.part" "$file" && echo "$file" && return; fi
            problem="the checksum is wrong"
        fi
        rm -f "$file.part"
        problems+="$url: ${problem##*$'\n'}; "
    done
    fail "$1 is missing: ${problems}run this again, or put the file at $file (SHA-256 $sum)"
}

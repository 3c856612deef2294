# lib.sh: what the scripts of this folder share. Sourced by bash, never run.
#
# shellcheck shell=bash
# shellcheck disable=SC2034

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
JOBS=$(nproc)
PYTHON=/usr/bin/python3 # Debian's own: the only one that sees Debian's modules

# What the script says about itself: its first comment.
usage() {
    sed -n '2,/^$\|^set -euo/s/^# \{0,1\}//p' "$0" | grep -v '^shellcheck'
}

die() {
    printf '%s: %s\n' "$(basename "$0")" "$*" >&2
    exit 1
}

# Seconds since the epoch, with milliseconds.
now() {
    date +%s.%3N
}

# elapsed SINCE: "12.3 s".
elapsed() {
    awk -v from="$1" -v to="$(now)" 'BEGIN { printf "%.1f s", to - from }'
}

# The build directories belong to whoever made them first; say so instead of failing halfway.
require_writable() {
    local dir
    for dir in "$ROOT" "$ROOT"/build*/; do
        [[ -e $dir && ! -w $dir ]] || continue
        die "$dir belongs to $(stat -c %U "$dir"): run as that user, or remove it"
    done
}

# configure DIR [MESON OPTION...]: makes the build directory, anew if its place, the compiler or the
# packages that decide what is built have changed (objects stay). Options that are not named keep
# their values, so that neither a directory made by hand nor a stricter one is compiled again.
configure() {
    local dir=$ROOT/$1 mark=$ROOT/$1/.configured system had='' how=()
    shift
    system="$ROOT ${CC:-cc} $(pkg-config --modversion cmocka 2>/dev/null || true):"
    [[ ! -f $mark ]] || had=$(<"$mark")
    if [[ ! -f $dir/build.ninja || ${had:-$system} != "$system"* ]]; then
        rm -rf "$dir/meson-private" "$dir/build.ninja"
    elif [[ $had == "$system $*" || (-n $had && $# == 0) ]]; then
        return 0
    else
        how=(--reconfigure)
    fi
    meson setup "${how[@]}" "$dir" "$ROOT" "$@" || return
    printf '%s\n' "$system $*" >"$mark"
}

# quietly LOG COMMAND...: prints how long it took, and what it printed only if it fails.
quietly() {
    local log=$1 start
    shift
    start=$(now)
    mkdir -p "$(dirname "$log")"
    if ! "$@" >"$log" 2>&1 </dev/null; then
        tail -n 40 "$log"
        die "failed: $* (the whole output is in $log)"
    fi
    elapsed "$start"
}

# build TARGET...: in the plain build directory.
build() {
    configure build && ninja -C "$ROOT/build" -j "$JOBS" "$@"
}

# runner COMMAND [ARGUMENT...]: hands over to scripts/runner.
runner() {
    if [[ " $* " == *" --help "* || " $* " == *" -h "* ]]; then
        usage
        exit
    fi
    [[ -x $PYTHON ]] || "$ROOT/scripts/setup" test
    require_writable
    cd "$ROOT" && exec "$PYTHON" -B -m scripts.runner "$@"
}

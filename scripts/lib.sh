# lib.sh: what the scripts of this folder share. Sourced by bash, never run.
#
# Two ideas live here. A *build directory* per configuration, made once and then only brought up to
# date, so that repeated runs are cheap. And a *part*: one named piece of work whose output goes to
# a log, whose time is printed, and whose failure shows the end of that log and is remembered
# instead of ending the script, so that one run tells everything that is wrong.
#
# shellcheck shell=bash
# shellcheck disable=SC2034,SC2054

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
JOBS=$(nproc)
PYTHON=/usr/bin/python3 # Debian's own: the only one that sees Debian's modules
LOGS=$ROOT/build/logs
SHARE=() # arguments of share.py, which picks some of the long tests; none: all of them
TESTS_AT_ONCE=$((JOBS * 4)) # many wait for processes and disks most of the time
FAILED_PARTS=()
declare -A ASIDE=() # by name, the processes that `aside` has started
RUNS=() # for tally: NAME=LOGS of each run of suites, NAME=EXIT CODE of each other part

# -O1: the sanitizers' own advice, and it halves the time of the build.
ASAN=(-Db_sanitize=address,undefined -Doptimization=1)
TSAN=(-Db_sanitize=thread -Doptimization=1)

say() {
    printf '%s\n' "$*"
}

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

# configure DIR [MESON OPTION...]: makes the build directory, anew if options, place or the packages
# that decide what is built have changed (objects stay). One made by hand is only looked at again.
configure() {
    local dir=$ROOT/$1 mark=$ROOT/$1/.configured wanted how=()
    shift
    wanted="$ROOT ${CC:-cc} $* $(pkg-config --modversion cmocka 2>/dev/null || true)"
    if [[ -f $mark ]]; then
        [[ -f $dir/build.ninja && $(<"$mark") == "$wanted" ]] && return 0
        rm -rf "$dir/meson-private" "$dir/build.ninja"
    elif [[ -f $dir/build.ninja ]]; then
        how=(--reconfigure)
    fi
    meson setup "${how[@]}" "$dir" "$ROOT" "$@" || return
    printf '%s\n' "$wanted" >"$mark"
}

# build DIR [MESON OPTION...]: the product and all tests.
build() {
    configure "$@" && ninja -C "$ROOT/$1" -j "$JOBS" all tests
}

# part NAME COMMAND...: runs it with its output in a log, shows how far it is, prints one line with
# the time. Its status is always 0: look at FAILED_PARTS.
part() {
    local name=$1 log start status=0 watcher
    shift
    log=$LOGS/${name//[ \/]/-}.log
    LAST_LOG=$log
    mkdir -p "$LOGS"
    start=$(now)
    : >"$log"
    watch "$name" "$log" &
    watcher=$!
    "$@" >"$log" 2>&1 </dev/null || status=$?
    { kill "$watcher" && wait "$watcher"; } 2>/dev/null || true
    [[ ! -t 1 ]] || printf '\r\e[K'
    RUNS+=("$name=$status")
    if ((status == 0)); then
        printf '  ok     %-32s %9s\n' "$name" "$(elapsed "$start")"
        return 0
    fi
    printf '  FAILED %-32s %9s  (exit code %d, all of it in %s)\n' "$name" "$(elapsed "$start")" \
        "$status" "${log#"$ROOT/"}"
    tail -n 40 "$log" | sed 's/^/    | /'
    FAILED_PARTS+=("$name")
}

# aside NAME COMMAND...: starts it beside the parts that follow. `aside_end NAME` waits for it, if
# it was started, and counts it as a part.
aside() {
    local name=$1
    shift
    mkdir -p "$LOGS"
    set -m # a process group of its own, so that all of it ends with the script
    (
        "$@" || exit # without -e, as in `part`
    ) >"$LOGS/aside-$name" 2>&1 </dev/null &
    ASIDE[$name]=$!
    set +m
    # A watcher that is killed right after its start runs this trap too.
    trap '((BASHPID != $$)) || kill -- "${ASIDE[@]/#/-}" 2>/dev/null || true' EXIT
}

# when_idle COMMAND...: for `aside`. Runs it on the processor time that other parts leave unused,
# since tests of real nodes often wait.
when_idle() {
    chrt --idle --pid 0 "$BASHPID" || renice 19 "$BASHPID"
    "$@"
}

aside_end() {
    [[ -z ${ASIDE[$1]:-} ]] || part "$1" aside_wait "$1"
}

aside_wait() {
    local status=0
    wait "${ASIDE[$1]}" || status=$?
    unset 'ASIDE[$1]'
    cat "$LOGS/aside-$1"
    return "$status"
}

# watch NAME LOG: tells how far a part is, until it is killed or the script is gone: on a terminal
# in one line that changes each second, elsewhere in a line each half minute.
watch() {
    local seconds
    for ((seconds = 0; ; seconds++)); do
        if [[ -t 1 ]]; then
            printf '\r\e[K  ....   %s, %d s: %s' "$1" "$seconds" "$(how_far "$2")"
        elif ((seconds % 30 == 29)); then
            printf '  ....   %s, %d s: %s\n' "$1" "$((seconds + 1))" "$(how_far "$2")"
        fi
        sleep 1 >/dev/null 2>&1
        kill -0 $$ 2>/dev/null || return 0
    done
}

# how_far LOG: "310 of 640 steps" of ninja, or of each suite "unit 75 of 75, e2e 4 of 21". `suite`
# has left the list of its tests beside the log.
how_far() {
    local list=${1%.log}.list
    [[ -f $list ]] || list=/dev/null
    awk '
        # quoit:e2e+nodes / chaos 1, in the log after 12/108
        function suite(text) { split(text, word, /[:+]/); return word[2] }
        FILENAME != ARGV[2] { if (!(suite($1) in all)) order[++n] = suite($1); all[suite($1)]++ }
        FILENAME == ARGV[2] && /^ *[0-9]+\/[0-9]+ / { ended[suite($2)]++ }
        FILENAME == ARGV[2] && /^\[[0-9]+\/[0-9]+\]/ { split($1, step, /[^0-9]/) }
        END {
            if (step[2]) printf("%d of %d steps", step[2], step[3])
            for (i = 1; i <= n; i++) {
                name = order[i]
                printf("%s%s %d of %d", (i > 1 ? ", " : ""), name, ended[name], all[name])
            }
        }' "$list" "$1"
}

# tell PATTERN: what the last part said about it.
tell() {
    grep -aE "$1" "$LAST_LOG" | sed 's/^ */         /' || true
}

# suite DIR SUITE...: runs test suites of a build directory as one part, for tally to count.
suite() {
    local dir=$1 name log list tests
    shift
    name="$dir $*"
    log=$ROOT/$dir/meson-logs/${name// /-}
    list=$LOGS/${name//[ \/]/-}.list
    rm -f "$log".*
    mkdir -p "$LOGS"
    meson test -C "$ROOT/$dir" --no-rebuild --list "${@/#/--suite=}" 2>/dev/null |
        grep -F ' / ' >"$list.all" || true
    if ((${#SHARE[@]} == 0)); then
        cp "$list.all" "$list"
    else
        "$PYTHON" -B "$ROOT/scripts/share.py" "${SHARE[@]}" <"$list.all" >"$list"
        say "  share  $((SHARE[0] % SHARE[1])) of 0 to $((SHARE[1] - 1)); left to other commits:"
        sed 's/^.* \/ //' <(grep -vxFf "$list" "$list.all") | paste -sd, | sed 's/,/, /g' |
            fold -sw 90 | sed 's/^/         /'
    fi
    mapfile -t tests < <(sed 's/^.* \/ //' "$list")
    part "$name" meson test -C "$ROOT/$dir" --no-rebuild --print-errorlogs \
        --num-processes "$TESTS_AT_ONCE" --logbase "${name// /-}" "${@/#/--suite=}" "${tests[@]}"
    RUNS[-1]=$name=$log
}

# A number for SHARE: from the environment, or else from the hash of the commit; 0 without git.
share_number() {
    local commit
    commit=$(git -C "$ROOT" rev-parse HEAD 2>/dev/null) || commit=0
    printf '%d\n' "${QUOIT_TEST_SHARE:-0x${commit:0:4}}" 2>/dev/null ||
        die "QUOIT_TEST_SHARE=$QUOIT_TEST_SHARE is not a number"
}

# Any report of a sanitizer ends the process that it is about. Programs compute more and wait less
# there: with more tests at once, nodes that get no processor are taken for dead.
sanitizer_environment() {
    TESTS_AT_ONCE=$JOBS
    export ASAN_OPTIONS=detect_stack_use_after_return=1:strict_string_checks=1
    export UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1
    # A process that a failing disk ends does not join its threads first.
    export TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:report_thread_leaks=0
    TSAN_OPTIONS+=:suppressions=$ROOT/tests/tsan.supp
}

# Sums all parts run so far; the last line is "N passed, N failed, N skipped".
tally() {
    "$PYTHON" -B "$ROOT/scripts/tally.py" --skips "$ROOT/tests/skips" "${RUNS[@]}"
}

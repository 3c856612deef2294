#!/usr/bin/python3
"""The rooms of the tree, and which room may include which: reads every #include of the tree.

A room is a folder with C files in it. ROOMS lists them all, with what each may include. The test
fails on an include that ROOMS does not allow, on a file in a folder that ROOMS does not list, and
on rooms that use each other in a circle. Third-party headers stay in the one place that is allowed
to know them. It also fails on a folder of the product that has too many files, and on a conversion
of a result that passes its own flag for failed allocations.

Includes of the project are written from its root ("proto/base/slice.h"), those of the same folder
may be written without it.

Prints TAP. `test_arrows.py ROOT`.
"""

import collections
import os
import re
import sys

INCLUDE = re.compile(r'^\s*#\s*include\s*(?:"([^"]+)"|<([^>]+)>)', re.M)

PRODUCT = ("proto", "storage", "server", "client")
FOLDER_FILES_MAX = 60

# The pure rooms of proto.
COMMON = ("proto/base", "proto", "proto/wire", "proto/query")
# The rooms of the core that have no state machine.
VALUES = ("server/core/value", "server/core/record", "server/core/ring")
# The rooms that the subcommands share, and what each of them may include.
SHARED = "client/command/shared"
COMMAND = ("proto/api", "proto/text", "proto/json", f"{SHARED}/text", f"{SHARED}/cli")
# What the folder of every subcommand may include.
SUBCOMMAND = COMMAND + (f"{SHARED}/*",)

# Room -> what its files may include besides files of the same room. A room stands for all of its
# headers, a header for itself alone, "server/core/*" for server/core and every room in it.
# Every room outside proto may also include those of COMMON, and proto/os unless it is in NO_OS.
# Every room of the server may include server/base.
ROOMS = {
    "proto/base": (),
    "proto/os": ("proto/base",),
    "proto": ("proto/base",),
    "proto/wire": ("proto/base", "proto"),
    "proto/query": ("proto/base", "proto", "proto/wire"),
    "proto/tls": ("proto/base", "proto/os", "proto", "proto/wire"),
    "proto/api/quoit_api": (),
    "proto/api": ("proto/api/quoit_api",),
    "proto/results": (*COMMON, "proto/api"),
    "proto/text": ("proto/base", "proto/os", "proto/tls/base64.h"),
    "proto/json": (*COMMON, "proto/api", "proto/text"),

    "storage": (),
    "storage/disk": ("storage",),
    "storage/log": ("storage", "storage/disk"),
    "storage/lmdb": ("storage", "storage/disk"),
    "storage/runs": ("storage", "storage/disk", "storage/lmdb"),
    "storage/engine": ("storage", "storage/disk", "storage/log", "storage/lmdb", "storage/runs"),
    "storage/model": ("storage",),

    "server/base": (),

    "server/core/redis": (),
    "server/core/value": (),
    "server/core/record": ("storage/merge.h", "server/core/ring/txn_homes.h"),
    "server/core/ring": ("server/core/value", "storage/store.h"),
    "server/core/access": (),
    "server/core/seam": (*VALUES, "storage/store.h"),
    "server/core/request": ("server/core/seam", *VALUES, "storage/merge.h"),
    "server/core/upkeep": ("server/core/seam", *VALUES, "storage/merge.h",
                           "server/core/report/usage_cache.h", "server/core/request/fence_check.h"),
    "server/core/report": ("server/core/seam", *VALUES, "storage/store.h"),
    "server/core/replica": ("server/core/upkeep", "server/core/seam", *VALUES, "server/core/report",
                            "storage/merge.h", "server/core/barrier/barrier.h"),
    "server/core/txn": ("server/core/request", "server/core/seam", *VALUES, "server/core/redis"),
    "server/core/strong": ("server/core/txn/txn.h", "server/core/redis", "server/core/request",
                           "server/core/upkeep", "server/core/seam", *VALUES, "storage/merge.h"),
    "server/core/barrier": ("server/core/seam", *VALUES, "storage/merge.h"),
    "server/core/feed": ("server/core/request", "server/core/replica", "server/core/upkeep",
                         "server/core/seam", *VALUES, "storage/merge.h"),
    "server/core/batch": ("server/core/request", "server/core/replica", "server/core/upkeep",
                          "server/core/strong/batched_write.h", "server/core/report",
                          "server/core/seam", *VALUES),
    # worker.c
    "server/core/index": ("server/core/request", "server/core/upkeep", "server/core/seam", *VALUES,
                          "storage/merge.h"),
    "server/core": ("server/core/txn", "server/core/feed", "server/core/index",
                    "server/core/barrier", "server/core/batch",
                    "server/core/strong", "server/core/request", "server/core/replica",
                    "server/core/upkeep", "server/core/report", "server/core/seam", *VALUES),
    "server/core/schema": VALUES,
    "server/core/placement": ("server/core/schema", *VALUES),
    "server/core/register": VALUES,
    "server/core/membership": ("server/core/seam", *VALUES),
    "server/core/health": ("server/core/placement", "server/core/schema", *VALUES,
                           "server/core/redis/databases.h", "server/core/redis/refusals.h"),
    "server/core/activity": ("server/core/schema/key_bounds.h", *VALUES, "server/core/access",
                             "server/core/seam/event.h"),
    "server/core/limits": (*VALUES, "server/core/access", "server/core/redis",
                           "server/core/schema/key_bounds.h",
                           "server/core/report/usage_cache.h"),
    "server/core/steward": ("server/core/placement", "server/core/schema",
                            "server/core/activity/origins.h", *VALUES),
    "server/core/self_healing": ("server/core/placement", "server/core/health/trouble.h",
                                 *VALUES),
    "server/core/rebalancer": ("server/core/steward", "server/core/register",
                               "server/core/self_healing", "server/core/schema",
                               "server/core/placement", "server/core/seam", *VALUES,
                               "server/core/access"),

    # The headers are those of limits and defaults that options have.
    "server/edge/process": ("server/core/membership/form.h", "server/core/seam/worker.h",
                            "storage/store.h", "storage/lmdb/store_lmdb.h", "server/core/access",
                            "server/core/membership/token_history.h", "proto/tls",
                            "server/core/limits", "server/core/ring/ring.h"),
    "server/edge/security": ("server/edge/process", "server/core/access", "proto/tls"),
    "server/edge/loop": ("server/edge/security", "server/edge/process", "server/core/seam", *VALUES,
                         "proto/tls"),
    "server/edge/front": ("server/edge/security", "server/edge/loop", "server/edge/process",
                          "server/core/access", *VALUES, "storage/store.h", "proto/tls",
                          "server/core/limits"),
    "server/edge/worker": ("server/edge/security", "server/edge/front", "server/edge/loop",
                           "server/edge/process", "server/core/seam", *VALUES,
                           "server/core/health/verdict.h",
                           "server/core/membership/join_rules.h", "server/core/redis/refusals.h",
                           "server/core/report/report.h", "server/core/activity",
                           "server/core/limits/census.h", "server/core/report/usage_cache.h",
                           "server/core/report/data_usage.h", "proto/json/object_fields.h",
                           "server/core/report/slot_load.h", "storage/store.h"),
    "server/edge/redis": ("server/edge/worker", "server/edge/front", "server/edge/loop",
                          "server/edge/process", *VALUES, "server/core/seam", "server/core/redis",
                          "proto/tls"),
    "server/edge/control/cluster": ("server/core/access", "server/core/membership",
                                    "server/core/health/verdict.h",
                                    "server/core/register", *VALUES, "server/edge/loop",
                                    "server/edge/process", "server/edge/worker", "storage/store.h"),
    "server/edge/control/usage": ("server/edge/control/cluster", "server/core/activity",
                                  "server/core/limits", "server/core/membership",
                                  "server/core/health", "server/core/schema",
                                  "server/core/report/index_state_summary.h",
                                  "server/core/report/data_usage.h",
                                  "server/core/seam", *VALUES, "server/edge/process",
                                  "server/edge/worker", "storage/store.h"),
    "server/edge/control/admin": ("server/edge/control/cluster", "server/edge/control/usage",
                                  "proto/tls", "server/core/access", "server/core/activity",
                                  "server/core/membership", "server/core/placement",
                                  "server/core/health", "server/core/schema",
                                  "server/core/rebalancer", "server/core/register",
                                  "server/core/seam", *VALUES, "server/edge/security",
                                  "server/edge/worker", "storage/store.h"),
    "server/edge/control": ("server/edge/control/admin", "server/edge/control/cluster",
                            "server/edge/control/usage", "server/core/schema", *VALUES,
                            "server/edge/loop", "server/edge/process", "server/edge/worker",
                            "storage/store.h"),
    "server/edge/monitor": ("server/edge/security", "server/edge/control/*", "server/edge/worker",
                            "server/edge/loop", "server/edge/process", "proto/tls", *VALUES,
                            "server/core/health/verdict.h", "proto/json",
                            "proto/results/status.h", "proto/results/activity.h",
                            "proto/results/jobs.h", "proto/text/text.h",
                            "server/core/activity/redact_for_viewer.h",
                            "server/core/schema/key_bounds.h"),
    # start.c and recover.c
    "server/edge": ("server/edge/*", "server/core/membership", "server/core/register",
                    "server/core/access/non_member_access.h", *VALUES, "storage/disk",
                    "storage/engine", "storage/log/log.h"),
    # main.c
    "server": ("server/edge", "server/edge/process"),

    "client": ("proto/api",),
    "client/examples": (),
    "client/library/session": ("proto/api", "proto/tls"),
    "client/library/net": ("client/library/session", "proto/tls"),
    "client/library/scan": ("client/library/session/partition_map_cache.h", "proto/api",
                            "proto/results/sized.h", "proto/tls/base64.h"),
    "client/library/watch": ("client/library/scan", "client/library/session/partition_map_cache.h",
                             "proto/api"),
    "client/library": ("client/library/*", "proto/api", "proto/results", "proto/tls"),
    "client/select": ("proto/api", "proto/results", "client/library/*"),
    "client/sql": ("proto/api", "client/select", "client/sql/binder/binder.h"),
    "client/sql/engine": ("proto/api", "proto/results", "client/select", "client/sql",
                          "client/sql/binder/binder.h", "client/sql/table/tables.h"),
    "client/sql/dml": ("proto/api", "proto/results", "client/library/*", "client/select/lexer.h",
                       "client/select/text_check.h", "client/sql/engine/dispatch.h",
                       "client/sql/temp_vfs.h"),
    "client/sql/table": ("proto/api", "client/select/query_diagnostics.h", "client/sql/run.h",
                         "client/sql/value.h", "client/sql/binder/binder.h",
                         "client/select/statement.h", "client/sql/type_checks.h"),
    "client/sql/binder": ("proto/api", "client/select/lexer.h", "client/select/statement.h"),
    "client/python/backend": (),
    "client/python/native": ("proto/api",),

    f"{SHARED}/text": ("proto/api", "proto/text", "proto/tls/base64.h"),
    f"{SHARED}/cli": COMMAND,
    f"{SHARED}/views": COMMAND,
    f"{SHARED}/certificates": COMMAND + ("proto/tls",),
    f"{SHARED}/place": COMMAND + ("proto/tls/secret_file.h",),
    f"{SHARED}/schema": COMMAND + (f"{SHARED}/views", "proto/results/policy.h"),
    f"{SHARED}/transfer": COMMAND + (f"{SHARED}/schema",),
    f"{SHARED}/formats": COMMAND + (f"{SHARED}/transfer/duplicates.h",),
    f"{SHARED}/script": COMMAND + (f"{SHARED}/formats/text_file.h",),
    f"{SHARED}/backups": COMMAND + (f"{SHARED}/schema", f"{SHARED}/formats", f"{SHARED}/place",
                                    "proto/tls/secret_file.h"),
    f"{SHARED}/scan": COMMAND + (f"{SHARED}/views", f"{SHARED}/backups", f"{SHARED}/place",
                                 "client/library/local_source.h"),

    "client/command/admin": SUBCOMMAND + ("proto/results/policy.h",
                                          "client/library/unfiltered_reads.h",
                                          "server/core/ring/policies.h",
                                          "proto/tls/secret_file.h"),
    "client/command/archive": SUBCOMMAND + ("client/library/cluster_identity.h",),
    "client/command/backup": SUBCOMMAND + (
        "client/library/unfiltered_reads.h", "client/library/watch_start.h",
        "proto/tls/secret_file.h"),
    "client/command/bench": SUBCOMMAND,
    "client/command/cert": SUBCOMMAND + ("proto/tls",),
    "client/command/gateway": SUBCOMMAND + ("client/sql/no_sqlite.h", "proto/tls",
                                            "client/library/cluster_identity.h",
                                            "client/library/refusal_reason.h",
                                            "client/library/txn_stored_results.h"),
    "client/command/dev": SUBCOMMAND,
    "client/command/import": SUBCOMMAND + ("proto/tls/tls_files.h",),
    "client/command/index": SUBCOMMAND,
    "client/command/keys": SUBCOMMAND,
    "client/command/limit": SUBCOMMAND,
    "client/command/lock": SUBCOMMAND,
    "client/command/mirror": SUBCOMMAND + (
        "client/library/watch_history.h", "client/library/cluster_identity.h",
        "client/library/unfiltered_reads.h", "proto/tls/secret_file.h", "proto/results/policy.h"),
    "client/command/query": SUBCOMMAND,
    "client/command/range": SUBCOMMAND,
    "client/command/restore": SUBCOMMAND + ("proto/tls/secret_file.h",),
    "client/command/shell": SUBCOMMAND,
    # It runs pure code of the nodes, as admin does to check a policy. libquoit never links that.
    "client/command/simulate": SUBCOMMAND + (
        "server/base/prng.h", "server/core/placement", "server/core/schema", *VALUES,
        "server/core/steward/steward.h", "server/core/report/key_sample.h"),
    "client/command/top": SUBCOMMAND,
    "client/command/txn": SUBCOMMAND,
    "client/command/users": SUBCOMMAND,
    "client/command/watch": SUBCOMMAND + ("proto/tls/secret_file.h",),
    # The main program. It knows the other subcommands only through the table of verbs.
    "client/command": COMMAND + ("client/command/shell/shell.h",
                                 "client/command/gateway/sql_child_main.h"),

    "tests/unit": (),
    "tests/unit/proto": ("tests/unit", "proto/tls"),
    "tests/unit/storage": ("tests/unit", "storage/*"),
    "tests/unit/core": ("tests/unit", "server/core/*", "server/base", "storage",
                        "storage/model", "tests/unit/proto/query_rig.h"),
    "tests/unit/edge": ("tests/unit", "tests/unit/proto", "server/edge/*", "server/core/*",
                        "storage/*", "proto/tls"),
    "tests/unit/client": ("tests/unit", "tests/unit/proto", "client/*", "proto/*"),
    "tests/model": ("tests/unit", "storage/*", "server/core/*"),
    "tests/sim": ("client/library/session/txn_id_text.h", "client/library/barrier_driver.h",
                  "tests/unit", "server/core/*", "server/base", "storage", "storage/model",
                  "client/library/watch/watcher.h", "client/library/watch/watcher_state.h",
                  "client/select/select_plan.h"),
    "tests/fuzz": ("tests/unit/client/binder_rig.h", "client/command/gateway",
                   "tests/unit/proto", "proto/tls", "storage/*", f"{SHARED}/formats",
                   "client/library/*", "client/select", *VALUES, "server/core/redis",
                   "tests/unit/core/redis_rig.h", "tests/unit/core/lua_scripts.h"),
    "tests/bench": ("server/core/*", "storage/*", "proto/api"),
    "tests/browser": ("server/core/*", "server/edge/monitor", "proto/json", "proto/results"),
    "tests/e2e/common": (),
    "tests/e2e/library": ("proto/api",),
    "tests/e2e/promise": ("proto/api",),
    "tests/chaos": ("proto/api",),
}

# Third-party header -> who may include it. The rest of what is not listed is libc's.
THIRD_PARTY = {
    "uv.h": r"(server/edge/.*|client/library/net/client_link\.h|tests/.*)",
    "lmdb.h": r"(storage/lmdb/.*|tests/.*)",
    "murmurhash.h": r"(proto/(token|spread_key)\.c|client/library/watch/dedup\.c"
                    r"|tests/unit/proto/test_token\.c)",
    "protobuf-c/protobuf-c.h": r"(proto/wire/wire.*|tests/unit/proto/test_descriptor\.c)",
    "isa-l.h": r"storage/.*",
    "isa-l/crc.h": r"storage/.*",
    "xxhash.h": r"(storage/.*|server/edge/control/cluster/ring_shelf\.c|"
                rf"{SHARED}/transfer/key_sync\.c|tests/.*)",
    "zstd.h": rf"(server/edge/control/cluster/ring_shelf\.c|{SHARED}/formats/decompress\.c|"
              rf"{SHARED}/backups/compressor\.c|storage/runs/dictionary\.c|tests/.*)",
    "zlib.h": rf"({SHARED}/formats/decompress\.c|tests/.*)",
    "yaml.h": r"(server/edge/process/config_file\.c|client/command/admin/schema/yaml_file\.h)",
    "hiredis/": r"client/command/import/redis_connection\.h",
    "sqlite3.h": r"(client/sql/sqlite\.h|tests/.*)",
    "lauxlib.h": r"server/core/redis/lua_sandbox\.h",
    "lualib.h": r"server/core/redis/lua_borrowed\.c",
    "histedit.h": r"client/command/shell/editor\.c",
    "curses.h": r"client/command/top/terminal\.c",
    "microhttpd.h": r"(server/edge/monitor/http\.c|client/command/gateway/http_library\.h)",
    "openssl/": r"(proto/tls/.*|client/command/(cert/.*|import/redis_socket\.c)|tests/.*"
                rf"|{SHARED}/(certificates/certificate|backups/checksum)\.c)",
    "gnutls/": r"(server/edge/monitor/https_credentials\.c"
               r"|client/command/gateway/http_library\.h)",
    "argp.h": r"(server/edge/.*|server/main\.c|client/.*|tests/.*)",
    "jansson.h": r"(proto/json/.*|server/edge/.*|client/.*|tests/.*)",
    "Python.h": r"client/python/native/native\.h",
    "cmocka.h": r"tests/.*",
}
GENERATED = re.compile(r"(proto/wire/wire[a-z_]*\.[ch]"
                       r"|tests/unit/proto/test_(descriptor|tables)\.c)")
# Headers that proto/gen writes into proto/ of the build, and that belong to proto/wire.
WIRE_STRUCTS = re.compile(r"proto/(ring|quoit|peer|convert)\.wire\.h")

# What a pure room must not even know.
PURE = re.compile(r"proto(/base|/wire|/query|/results)?|server/(base|core)(/.*)?")
# The core calls into these two rooms of the store, and the simulator runs them.
NO_OS = re.compile(PURE.pattern + r"|storage|storage/model")
IMPURE = re.compile(
    r"(pthread|threads|time|sys/time|sys/socket|sys/stat|sys/mman|unistd|fcntl|poll|signal|syslog"
    r"|netinet/.*|arpa/.*|netdb|sys/random)\.h")
# address.c needs inet_pton, a function of its arguments.
# time_period.c takes the calendar from time.h, and reads no clock.
IMPURE_ALLOWED = re.compile(r"proto/(base/address\.c|time_period\.c)")


def room_of(path):
    """A file's folder. A folder inside that of a subcommand is a part of that subcommand."""
    subcommand = re.match(r"client/command/(?!shared/)[^/]+(?=/)", path)
    return subcommand[0] if subcommand else os.path.dirname(path)


def allows(room, target):
    """Whether files of a room may include this file."""
    there = "proto/wire" if WIRE_STRUCTS.fullmatch(target) else room_of(target)
    if there == room:
        return True
    if not room.startswith("proto"):
        if there == "proto/os":
            return not NO_OS.fullmatch(room)
        if there in COMMON:
            return True
    if there == "server/base" and room.startswith("server/"):
        return True
    return any(entry in (there, target) or (entry.endswith("/*") and
                                            (there + "/").startswith(entry[:-1]))
               for entry in ROOMS[room])


def circle(rooms):
    """Rooms that use each other in a circle, the first one twice; [] if there is none."""
    uses = {}
    for room, entries in rooms.items():
        there = {os.path.dirname(e) if e.endswith(".h") else e for e in entries}
        uses[room] = [r for r in rooms if r != room and
                      (r in there or any(e.endswith("/*") and (r + "/").startswith(e[:-1])
                                         for e in there))]
    done = set()

    def walk(room, way):
        if room in way:
            return way[way.index(room):] + [room]
        if room in done:
            return []
        for other in uses[room]:
            found = walk(other, way + [room])
            if found:
                return found
        done.add(room)
        return []

    for room in rooms:
        found = walk(room, [])
        if found:
            return found
    return []


def resolve(root, path, name):
    """The path from the root that a quoted include means, or None if it is not the project's."""
    beside = os.path.normpath(os.path.join(os.path.dirname(path), name))
    for candidate in (os.path.normpath(name), beside):
        if os.path.exists(os.path.join(root, candidate)):
            return candidate
    return None


def third_party(path, name):
    if name.endswith(".pb-c.h"):
        return None if GENERATED.fullmatch(path) else f"{path}: {name} belongs in proto/wire/"
    allowed = THIRD_PARTY.get(name) or THIRD_PARTY.get(os.path.dirname(name) + "/")
    if allowed:
        return None if re.fullmatch(allowed, path) else f"{path}: {name} belongs in {allowed}"
    room = os.path.dirname(path)
    if PURE.fullmatch(room) and IMPURE.fullmatch(name) and not IMPURE_ALLOWED.fullmatch(path):
        return f"{path}: {name} has no place in {room}"
    return None


def check_include(root, path, quoted, angled):
    if angled:
        return third_party(path, angled)
    target = resolve(root, path, quoted)
    if target is None:
        if quoted.endswith(".pb-c.h"):
            return third_party(path, quoted)
        # Generated at build time, or not there: the compiler judges, the arrow by its name.
        target = quoted if "/" in quoted else f"{os.path.dirname(path)}/{quoted}"
        target = os.path.normpath(target)
    if room_of(target) not in ROOMS:
        return f"{path}: {quoted} lies in no room of the table"
    room = room_of(path)
    return None if allows(room, target) else f"{path}: {room} must not include {target}"


def check_text(root, path, text):
    if room_of(path) not in ROOMS:
        return [f"{path}: its folder is no room of the table"]
    found = []
    for quoted, angled in INCLUDE.findall(text):
        complaint = check_include(root, path, quoted, angled)
        if complaint:
            found.append(complaint)
    return found


def sources(root):
    for top in (*PRODUCT, "tests"):
        for folder, _, names in os.walk(os.path.join(root, top)):
            for name in sorted(names):
                if name.endswith((".c", ".h")):
                    yield os.path.relpath(os.path.join(folder, name), root)


# What must be complained of, and what must not: the test of the test.
PLANTED_BAD = [
    ("proto/x.c", '#include "storage/store.h"'),
    ("proto/x.c", '#include "server/base/list.h"'),
    ("proto/wire/frame.c", '#include "quoit.pb-c.h"'),
    ("proto/x.c", "#include <unistd.h>"),
    ("proto/x.c", '#include "proto/wire/wire.h"'),
    ("proto/x.c", '#include "proto/quoit.wire.h"'),
    ("proto/base/x.c", '#include "proto/state.h"'),
    ("proto/wire/x.c", '#include "proto/os/clocks.h"'),
    ("storage/x.c", '#include "server/core/ring/ring.h"'),
    ("storage/x.c", '#include "storage/log/log.h"'),
    ("storage/x.c", '#include "server/base/list.h"'),
    ("storage/x.c", '#include "proto/../server/core/ring/ring.h"'),
    ("storage/x.c", "#include <uv.h>"),
    ("storage/disk/x.c", '#include "storage/lmdb/store_lmdb.h"'),
    ("storage/log/x.c", '#include "storage/engine/memtable.h"'),
    ("storage/lmdb/x.c", '#include "storage/log/log.h"'),
    ("storage/engine/x.c", '#include "storage/model/store_mem.h"'),
    ("storage/model/x.c", '#include "storage/engine/store_log.h"'),
    ("storage/model/store_mem.c", "#include <lmdb.h>"),
    ("server/base/x.c", '#include "server/core/ring/ring.h"'),
    ("server/core/value/x.c", '#include "server/core/seam/core.h"'),
    ("server/core/value/x.c", '#include "storage/merge.h"'),
    ("server/core/value/x.c", '#include "server/core/ring/ring.h"'),
    ("server/core/ring/x.c", '#include "storage/merge.h"'),
    ("server/core/seam/x.c", '#include "server/core/request/op.h"'),
    ("server/core/request/x.c", '#include "server/core/replica/replica.h"'),
    ("server/core/upkeep/x.c", '#include "server/core/replica/replica.h"'),
    ("server/core/upkeep/x.c", "#include <time.h>"),
    ("server/core/upkeep/x.c", '#include "proto/os/clocks.h"'),
    ("server/base/x.c", '#include "proto/os/clocks.h"'),
    ("proto/x.c", '#include "proto/os/file.h"'),
    ("storage/x.c", '#include "proto/os/clocks.h"'),
    ("server/core/replica/x.c", '#include "server/core/request/op.h"'),
    ("server/core/schema/x.c", '#include "server/core/placement/plan.h"'),
    ("server/core/placement/x.c", '#include "server/core/register/register.h"'),
    ("server/core/register/x.c", '#include "server/core/placement/plan.h"'),
    ("server/core/membership/x.c", '#include "server/core/rebalancer/rebalancer.h"'),
    ("server/core/rebalancer/x.c", '#include "server/core/membership/membership.h"'),
    ("server/core/x.c", '#include "server/core/register/register.h"'),
    ("server/core/x.c", '#include "storage/lmdb/store_lmdb.h"'),
    ("server/core/x.c", '#include "storage/record.h"'),
    ("server/core/x.c", '#include "server/edge/loop/loop.h"'),
    ("server/core/x.c", '#include "../edge/loop/loop.h"'),
    ("server/core/x.c", "#  include <uv.h>"),
    ("server/core/x.c", "#include <pthread.h>"),
    ("server/core/attic/x.c", ""),  # no such room
    ("server/edge/process/x.c", '#include "server/edge/loop/loop.h"'),
    ("server/edge/loop/x.c", '#include "server/edge/worker/worker_loop.h"'),
    ("server/edge/worker/x.c", '#include "server/edge/control/control.h"'),
    ("server/edge/worker/x.c", '#include "server/core/request/op.h"'),
    ("server/edge/control/x.c", '#include "server/edge/monitor/http.h"'),
    ("server/edge/control/x.c", '#include "storage/engine/store_log.h"'),
    ("server/edge/control/admin/x.c", '#include "server/edge/control/control.h"'),
    ("server/edge/control/usage/x.c", '#include "server/edge/control/admin/admin.h"'),
    ("server/edge/control/cluster/x.c", '#include "server/edge/control/usage/load.h"'),
    ("server/edge/monitor/x.c", '#include "server/edge/start.h"'),
    ("server/edge/x.c", '#include "proto/api/quoit.h"'),
    ("server/edge/monitor/x.c", '#include "client/library/admin.h"'),
    ("server/edge/monitor/x.c", '#include "client/command/shared/text/partition_bounds.h"'),
    ("proto/json/x.c", '#include "client/command/shared/text/partition_bounds.h"'),
    ("server/edge/x.c", "#include <lmdb.h>"),
    ("server/main.c", "#include <lmdb.h>"),
    ("client/library/x.c", '#include "storage/store.h"'),
    ("client/library/x.c", '#include "server/core/ring/ring.h"'),
    ("client/library/x.c", '#include "client/command/shared/cli/cli.h"'),
    ("client/library/x.c", '#include "peer.pb-c.h"'),
    ("client/library/session/route.c", "#include <uv.h>"),
    ("client/library/session/x.c", '#include "client/library/scan/page_token.h"'),
    ("client/library/scan/x.c", '#include "client/library/handle.h"'),
    ("client/command/x.c", '#include "client/library/session/session.h"'),
    ("client/command/x.c", '#include "client/command/admin/job.h"'),
    ("client/command/mirror/x.c", '#include "client/command/restore/restore.h"'),
    ("client/command/restore/x.c", '#include "client/command/backup/follow/follower.h"'),
    ("client/command/admin/copy/x.c", '#include "../../mirror/mirror.h"'),
    (f"{SHARED}/views/x.c", '#include "client/command/admin/job.h"'),
    (f"{SHARED}/text/x.c", '#include "client/command/shared/cli/cli.h"'),
    ("tests/unit/proto/test_wire.c", '#include "peer.pb-c.h"'),
    ("tests/unit/client/x.c", '#include "server/core/ring/ring.h"'),
]
PLANTED_GOOD = [
    ("proto/wire/wire_peer.c", '#include "peer.pb-c.h"'),
    ("proto/token.c", "#include <murmurhash.h>"),
    ("storage/log/x.c", '#include "proto/os/thread.h"'),
    ("storage/lmdb/store_lmdb_env.c", "#include <lmdb.h>"),
    ("storage/engine/x.c", '#include "storage/log/log.h"'),
    ("server/core/ring/x.c", '#include "storage/store.h"'),
    ("server/core/seam/x.c", '#include "core.h"'),
    ("server/core/request/x.c", '#include "server/core/seam/core.h"'),
    ("server/core/request/x.c", '#include "server/base/list.h"'),
    ("server/core/replica/x.c", '#include "server/core/upkeep/floor.h"'),
    ("server/core/replica/x.c", '#include "storage/merge.h"'),
    ("server/core/x.c", '#include "server/core/request/op.h"'),
    ("server/core/rebalancer/x.c", '#include "server/core/register/register.h"'),
    ("server/edge/worker/x.c", '#include "server/edge/loop/loop.h"'),
    ("server/edge/worker/x.c", "#include <uv.h>"),
    ("server/edge/control/x.c", '#include "server/edge/worker/worker_loop.h"'),
    ("server/edge/x.c", '#include "server/edge/monitor/http.h"'),
    ("client/library/net/client_link.h", "#include <uv.h>"),
    ("client/library/x.c", '#include "proto/api/quoit.h"'),
    ("client/command/x.c", "#include <argp.h>"),
    ("client/command/backup/follow/x.c", '#include "client/command/backup/recopy.h"'),
    ("tests/sim/x.c", '#include "server/core/seam/worker.h"'),
]
# Arrows with which the table would have a circle.
PLANTED_CIRCLES = [
    ("server/core/value", "server/core/seam"),
    ("server/core/seam", "server/core/replica/replica.h"),
    ("server/edge/worker", "server/edge/control/control.h"),
    ("storage", "storage/*"),
]


def self_test(root):
    wrong = []
    for path, text in PLANTED_BAD:
        if not check_text(root, path, text + "\n"):
            wrong.append(f"not caught: {path}: {text}")
    for path, text in PLANTED_GOOD:
        wrong += [f"caught for nothing: {c}" for c in check_text(root, path, text + "\n")]
    for room, entry in PLANTED_CIRCLES:
        if not circle({**ROOMS, room: ROOMS[room] + (entry,)}):
            wrong.append(f"no circle found: {room} with {entry}")
    if not check_server({**ROOMS, "server/edge/monitor": ("client/library/admin.h",)}):
        wrong.append("not caught: an exception from the server to the client")
    if not check_subcommands({"client/command/top": ("client/command/admin/job.h",)}):
        wrong.append("not caught: an exception from one subcommand to another")
    if not check_sizes(f"proto/{i}.c" for i in range(FOLDER_FILES_MAX + 1)):
        wrong.append("not caught: a folder with too many files")
    if not check_flags("client/library/x.c", "void fill(struct arena *arena, bool *ok);"):
        wrong.append("not caught: a conversion with a bool *ok")
    return wrong


def check_table(paths):
    found = circle(ROOMS)
    complaints = [f"rooms in a circle: {' -> '.join(found)}"] if found else []
    empty = set(ROOMS) - {os.path.dirname(path) for path in paths}
    return complaints + [f"{room}: there is no such room any more" for room in sorted(empty)]


def check_server(rooms):
    """The server, and all that it is built on, may use nothing of the client."""
    return [f"{room} must not be allowed {entry}" for room, entries in rooms.items()
            for entry in entries
            if room.startswith(("proto", "storage", "server")) and entry.startswith("client")]


def check_subcommands(rooms):
    """Neither a subcommand nor a shared room may use the folder of another subcommand."""
    return [f"{room} must not be allowed {entry}: move what they share into {SHARED}"
            for room, entries in rooms.items() if room.startswith("client/command/")
            for entry in entries
            if entry.startswith(("client/command", "client/*")) and not entry.startswith(SHARED)]


def check_sizes(paths):
    counts = collections.Counter(os.path.dirname(path) for path in paths)
    return [f"{folder} has {n} files" for folder, n in sorted(counts.items())
            if n > FOLDER_FILES_MAX]


def check_flags(path, text):
    """A conversion of a result leaves failed allocations to its builder."""
    if path.startswith(("proto/results/", "client/library/")) and re.search(r"bool \*ok\b", text):
        return [f"{path}: pass a struct builder (proto/results/builder.h), not a bool *ok"]
    return []


def product_files(root):
    for top in PRODUCT:
        for folder, _, names in os.walk(os.path.join(root, top)):
            if os.path.basename(folder) != "__pycache__":
                yield from (os.path.relpath(os.path.join(folder, name), root) for name in names)


def report(number, name, complaints):
    for c in complaints:
        print(f"# {c}")
    print(f"{'not ok' if complaints else 'ok'} {number} - {name}")
    return not complaints


def main():
    root = sys.argv[1]
    paths = list(sources(root))
    complaints = []
    flags = []
    n_includes = 0
    for path in paths:
        with open(os.path.join(root, path), encoding="utf-8") as f:
            text = f.read()
        n_includes += len(INCLUDE.findall(text))
        complaints += check_text(root, path, text)
        flags += check_flags(path, text)
    print("1..8")
    ok = report(1, "planted includes are caught, good ones are not", self_test(root))
    few = [] if len(paths) > 20 and n_includes > 60 else [f"only {len(paths)} files found"]
    ok &= report(2, f"the tree was read: {len(paths)} files, {n_includes} includes", few)
    ok &= report(3, "the table has no circle, and no room that is gone", check_table(paths))
    ok &= report(4, "every file lies in a room, and includes what its room may", complaints)
    ok &= report(5, "the server may use nothing of the client", check_server(ROOMS))
    ok &= report(6, f"no folder of the product has more than {FOLDER_FILES_MAX} files",
                 check_sizes(product_files(root)))
    ok &= report(7, "no subcommand may use another's folder", check_subcommands(ROOMS))
    ok &= report(8, "no conversion of a result has a bool *ok parameter", flags)
    return 0 if ok else 1


if __name__ == "__main__":
    sys.exit(main())

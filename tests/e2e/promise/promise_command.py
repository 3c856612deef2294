"""promise_command: what scripts see of the command: its exit codes, the names of its JSON, and the
text that they read as text. Each line runs with the release's command and with today's."""

import json
import random
import re
import shlex
import subprocess

import rig
import promise_data as data
import promise_gateway
import promise_level6
import promise_secure as secure
from harness import START_S, check, equal, free_port
from promise_names import lost_in_json, nothing_lost

# The same line with both commands, on today's nodes. {n} is 2, then 3.
LINES = """
put k1 v
put --hex 6b32 --hex-value 00ff -o json
put k3 --value @literal --repeat -o jsonl
put k4 @value -c all
put k5 -
get k1
get k1 -o json
get k1 -o jsonl
get k1 -o table
get --hex 6b32
get --direct -v -t 20s k4
get nothing
get nothing -o json
QUOIT_OUTPUT=json QUOIT_TIMEOUT=20s QUOIT_CONSISTENCY=all QUOIT_DIRECT=1 get k1
QUOIT_VERBOSE=1 get k1
QUOIT_QUIET=1 get nothing
import -
import @lines -o json --in-flight 8 --max-errors 1
export
import --jsonl @objects -o json
export --jsonl
export -o json
del k5
del --hex 6b35 --repeat -o json
where k1
where k1 -o json
where --hex 00
ping
ping -o json
ping -e {dead} -o json
get k1 -e {dead} -t 300ms
get k1 --endpoints {dead} --timeout 300ms --verbose
QUOIT_ENDPOINTS={dead} get k1 -t 300ms
get k1 --consistency one --output json --quiet
get --help
bench --keys 50 --value-size 10 --clients 2 --duration 100ms --warmup 0s --seed 2 --prefix b: \
-o json
bench --keys 50 --no-load --reads 100 --depth 2 --threads 2 --distribution zipf --duration 100ms \
--warmup 0s --prefix b: --repeat --assert errors=0 -o table
bench --keys 50 --mix b --rate 500 --duration 100ms --warmup 0s --assert p99_us<1 -o json
admin status
admin status -o json
admin status --vnodes -o json
admin status --check -q
admin status n0
admin status nobody
admin add n1 --dry-run
admin add n1 --dry-run -o json
admin add nobody --dry-run -o json
admin add n1
admin drain n0 --dry-run -o json
admin remove n0 --yes -o json
admin replace n0 n1 --dry-run -o json
admin job -o json
admin weight n0 {n} --yes -o json
admin weight n0 1{n} -y --detach
admin balance --dry-run -o json
admin job
admin job -o json
admin job 1 pause
admin job 77
admin jobs
admin jobs -o json
admin history -o json
admin recover
help
help exit-codes
--version
get
gte k1
get k1 -t soon
admin
"""
# For releases that know level 4, on a node with TLS. {certs} is the folder of its authority.
SECURE_LINES = """
admin bucket create s --kind strong -o json
admin bucket create b{n} --ttl 1h -o json
admin bucket set b{n} --ttl never -o json
admin bucket show s -o json
admin bucket list -o json
admin bucket drop b{n} --dry-run -o json
admin bucket drop b{n} --yes -o json
admin bucket show nothing
admin upgrade -o json
put room --sort 1 one --ttl 1h -o json
put room --sort 2 two
put room --sort 3 three
get room --sort 2 --with-version
get room nothing -o jsonl
get --bucket nothing room
ttl room --sort 1 -o json
ttl room --sort 2
scan room
scan room --from 2 --to 4 --reverse --keys-only
scan room --prefix 2 -o jsonl
scan room --count --deadline 1m
scan room --limit 5 -o json
scan room --page nonsense
ls ro --values
ls -o jsonl
count ro -o json
del room --all --dry-run -o json
del room --from 3 -o json
del --prefix ro --yes -o json
put -b s k{n} v --if-absent -o json
put -b s k2 v --if-absent -o json
put -b s k2 v --if-present --keep-ttl --get
put -b s k2 v --if-value v --with-version -o json
put -b s k2 v --if-version 1
del -b s k{n} --get -o json
put k v --if-absent
add -b s n 1 --ttl 1h -o json
add -b s n 9223372036854775807
expire -b s n 1h -o json
persist -b s n -o json
QUOIT_BUCKET=s get n
lock -b s l --ttl 1m --wait 1m -- sh -c 'exit 42'
lock -b s n --no-wait -- true
import -b s table.csv --key id --value name -o json
import -b s table.csv --format csv --separator , --no-header --key 1 --value 2 --dry-run -o json
import -b s lines --format export --encoding utf-8 --stop-after 5 --rejects rejects{n} -o json
export -b s --jsonl
bench -b s --write add --keys 10 --clients 2 --duration 100ms --warmup 0s -o json
admin role add r{n} read --all-buckets -o json
admin role grant r{n} write --bucket s --prefix p -o json
admin role list -o json
admin user add u{n} --role r{n} --new-password-file password -o json
admin user add v{n} --ask-password
admin user list -o json
whoami -o json
whoami --user u{n} --password-file password -o json
QUOIT_USER=u{n} QUOIT_PASSWORD_FILE=password put k v
QUOIT_PASSWORD_FD=0 whoami --user u{n}
whoami --user u{n} --password-fd 0
admin user password u{n} --none -o json
admin user drop u{n} --yes -o json
admin role drop r{n} --yes -o json
cert init n1 localhost --dir new{n} --valid 30d -o json
cert init n1 localhost --dir new{n}
cert node n2 localhost --dir new2 -o json
cert show new2/nodes/n2 -o json
cert show --dir new2 -o json
cert authority --dir new{n} --next -o json
cert authority --dir new{n} --retire
cert authority --dir other{n} --cluster 0123456789abcdef0123456789abcdef -o json
cert user w{n} --dir {certs} -o json
cert revoke user w{n} --dir {certs} --older --yes
cert revoke user w{n} --dir {certs} --force --yes -o json
cert token m{n} localhost --dir {certs} --file token{n} -o json
cert token m{n} --dir {certs} --drop -o json
QUOIT_TLS=nowhere ping --tls {certs}/users/root -o json
admin status -o json
"""
# For releases that know level 5, likewise. These must succeed, unless their exit code leads them.
LEVEL_5_LINES = """
admin tag n0 ssd t{n} --yes -o json
9 admin tag n0 big --only --dry-run -o json
admin untag n0 t{n} --yes -o json
admin bucket create r --by range --at g,u --feed 1d --steward off --split-size 1GiB \
--split-rate 900 -o json
admin bucket create l --by list --listed eu,us --only-listed --parts 2 --replicas 1 --on ssd -o json
admin bucket create t --by time --every year --ahead 1 --keep 900d --cold ssd --cold-after 400d \
--steward off -o json
admin bucket create s --kind strong
admin bucket create c{n} --by hash
admin bucket copy c{n} d{n} --by range --switch --yes -o json
admin bucket copy c{n} d{n} --switch --back --yes -o json
admin bucket resume c{n} -o json
admin bucket list -o json
import -b r table.csv --key id --types auto -o json
put -b r h1 '{{"id":7}}' --trace 4bf92f3577b34da6a3ce929d0e0e4736
TRACEPARENT=00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01 get -b r h1
admin partitions r -o json
admin partitions split r --at m{n} --yes -o json
admin partitions merge r --start g --end u --dry-run -o json
admin partitions pin r --all --on ssd --dry-run -o json
admin partitions open l p{n} --yes -o json
admin partitions drop l p{n} --yes -o json
9 admin partitions drop r --partition 9999 --dry-run
ls -b r --start 2 --end z
ls -b r --explain -o json
9 query "SELECT name FROM r" --max-partitions 1 --parallel 2
admin index create i{n} -b r .id -o json
admin index create g{n} -b r .name --global --index-on any -o json
admin index list -o json
admin index show i{n} -b r -o json
admin index rebuild i{n} -b r -o json
admin index drop g{n} -b r --yes -o json
query "SELECT _key, id FROM r WHERE id > ? ORDER BY id DESC" 1
query "SELECT _key, name FROM r" -o csv --no-header
query "SELECT count(*), sum(id) FROM r" -o jsonl
query "SELECT name FROM r" -o json
query "SELECT name FROM r WHERE id = 1" --explain -o json
2 query "SELECT FROM"
watch -b r h1 --initial --once --state state{n} -o jsonl
watch -b r h1 --initial --once
9 watch -b s --initial --once
add -b s ann 100
add -b s ann -1 --if-at-least 1 -o json
4 add -b s ann -1 --if-at-least 1000 -o json
txn -b s transfer -o json
2 txn --outcome nonsense
add -b s hits 1 --spread 4 -o json
get -b s hits --spread 4
admin user add u{n} --role reader
admin limit set r --quota 1GiB --rate 9000 --byte-rate 50MB -o json
admin limit set --of-user u{n} --rate 100 -o json
admin limit list -o json
admin limit remove --of-user u{n} -o json
admin balance --by size --dry-run -o json
admin balance --auto on --budget {n}GiB --yes -o json
admin balance --forget --dry-run -o json
backup backup{n} -b r --full --exact --no-users -o json
backup backup{n} -b r -o json
backup backup2 --verify -o json
backup backup2 --list -o json
restore backup2 -b r --as r2 --run 1 --overwrite -o json
admin hot -o json
admin hot --record sample{n} --duration 1s -o json
admin slow -o json
admin clients -o json
simulate counts.csv --key id --counts hits --nodes 4 shared 'range --at 2' -o json
1 simulate counts.csv --key id --requests nothing
2 top --interval 1s
cert crl --dir {certs} -o json
"""
# For releases that know level 6, likewise. n1 is a candidate, and {standby} another cluster.
LEVEL_6_LINES = """
admin heal --after {n}h -o json
admin maintenance n0 --for 1h -o json
admin maintenance --all off -o json
admin compact -o json
admin add n1 --spare --dry-run -o json
9 admin remove n0 --accept-loss --dry-run -o json
admin tag n0 ssd --yes
admin bucket create s --kind strong --by list --listed p2,p3 --feed 1d --lead ssd --steward off
admin partitions s -o json
admin bucket set redis --redis-database on -o json
patch -b s p{n}:a '{{"a":1}}' --increment n=1 --upsert --returning -o json
4 patch -b s p{n}:a '{{}}' --where 'n > ?' --param 1 -o json
put -b s p{n}:b '{{"n":2}}'
QUOIT_ZONE=any get -b s p2:a
get -b s p2:a --zone any
query "UPDATE s SET n = n + 1 WHERE _key = 'p{n}:a'" --yes -o json
query "DELETE FROM s" --dry-run -o json
query "SELECT x._key, count(*), rank() OVER (ORDER BY x._key) FROM s x JOIN s y ON x.n = y.n \
GROUP BY 1 ORDER BY 1" --max-temp 1MiB -o jsonl
bench --keys 10 --connections 1 --duration 100ms --warmup 0s -o json
backup backup -b s --prefix p2: --consistent --retain 1d -o json
backup whole{n} --consistent -o json
restore backup -b s --prefix p2: --missing -o json
restore backup -b s --prefix p2: --replace --reset-fencing-tokens --dry-run -o json
9 restore backup -b s --at '1d ago' --per-key
backup --unmonitor -o json
admin trash --grace {n}d -o json
admin partitions drop s p{n} --yes -o json
admin bucket create b{n}
admin bucket drop b{n} --yes -o json
admin trash -o json
admin bucket undrop b{n} -o json
admin partitions undrop s p{n} -o json
admin bucket drop b{n} --now --yes -o json
3 admin trash empty --id 999 --yes
admin trash empty --all --yes -o json
admin bucket create t{n} --by time --every year --ahead 1
import -b t{n} times.csv --key-template '{{at:year}}:{{id}}' --sort-template '{{at:utc}}' \
--time-format unix --types auto --null NA -o json
export -b t{n} --jsonl
archive archive{n} -b t{n} --older-than 1d -o json
9 count -b t{n}
count -b t{n} --live
export -b t2 --archive archive2 --jsonl
QUOIT_ARCHIVE=archive2 query "SELECT * FROM t2" -o jsonl
admin partitions t{n} -o json
admin partitions unfence t{n} 2020 --yes -o json
admin partitions forget t{n} 2020 --yes -o json
import rediss://{redis} --redis-tls {certs}/users/root -b s --dry-run -o json
mirror --to {standby} --to-tls {to_certs} --to-user ann --to-password-file password -b t{n} --once
admin status -e {standby} --tls {to_certs} -o json
admin promote -e {standby} --tls {to_certs} -b t{n} --yes -o json
3 admin promote --dry-run
1 gateway --listen {standby} --https {certs}/nodes/n0 --token-file token
"""
FILES = {"value": "the bytes\0 of a file\n", "lines": "a\t1\nb\\t\t2\nno tab\n",
         "objects": '{"key":"c","value":"3"}\n'
                    '{"key_b64":"/w==","value_b64":"/w==","sort_key":"s"}\n',
         "table.csv": "id,name\n1,one\n2,two\n", "password": "open sesame\n",
         "token": promise_gateway.TOKEN + "\n",
         "times.csv": "id,at,n\n1,1600000000,5\n2,1600000001,NA\n",
         "counts.csv": "id,hits\n1,10\n2,20\n3,5\n",
         "transfer": "add ann -1 --if-at-least 1\nadd bob 1\nget ann\n"}
# Scripts read their text.
EXACT = re.compile(r"(\w+=\S+ )*(get|export|where|scan|ls|count|watch)\b(?!.*--help|.*--explain)"
                   r"|query (?!.*-o json$)")


def run(*command, env=None, stdin="", cwd=None, timeout=START_S):
    return subprocess.run([str(word) for word in command], input=stdin, capture_output=True,
                          text=True, errors="backslashreplace", timeout=timeout, cwd=cwd,
                          env={**rig.ENV, **(env or {})}, check=False)


def read_json(text):
    """A document, or one a line; None: it is neither."""
    try:
        return json.loads(text)
    except ValueError:
        pass
    try:
        return [json.loads(line) for line in text.splitlines()] or None
    except ValueError:
        return None


def compare_lines(p, lines, nodes, env, code=None, **places):
    """code: the exit code of lines that name none; None: any. places: what the names in braces
    stand for."""
    for name, content in FILES.items():
        (nodes.root / name).write_text(content)
    env = {**env, "QUOIT_ENDPOINTS": f"127.0.0.1:{nodes.clients[0]}"}
    nothing_lost((lost for line in lines.strip().splitlines()
                  for lost in compare_line(p, line, nodes.root, dict(env), code, places)),
                 "quoit")


def compare_line(p, line, folder, env, code, places):
    if line[0].isdigit():
        code, line = int(line.split()[0]), line.split(maxsplit=1)[1]
    words = [shlex.split(line.format(n=n, **places)) for n in "23"]
    while words[0] and "=" in words[0][0]:
        name, _, value = words[0].pop(0).partition("=")
        env[name] = value
        words[1].pop(0)
    old, new = (run(v.quoit, *w, env=env, stdin="x\ty\n", cwd=folder)
                for v, w in zip((p.old, p.new), words))
    exact = bool(EXACT.match(line))
    told = read_json(old.stdout)
    if code not in (None, old.returncode):
        yield f"{line}: the release exits {old.returncode}, not {code}: {old.stderr.strip()}"
    elif old.returncode != new.returncode:
        yield f"{line}: exits {new.returncode}, not {old.returncode}: {new.stderr.strip()}"
    elif isinstance(told, (dict, list)):
        yield from (f"{line}: {lost}"
                    for lost in lost_in_json(told, read_json(new.stdout), exact))
    elif exact and old.stdout != new.stdout:
        yield f"{line}: prints {new.stdout[:200]!r}, not {old.stdout[:200]!r}"


def both_commands_say_the_same(p):
    """Exit codes, the names of JSON, and the text of what scripts read as text."""
    tables = json.loads(run(p.old.quoit, "__tables").stdout)
    names = [v["name"] for v in tables["verbs"]] + [f"--{o['name']}" for o in tables["options"]] + \
        [o["env"] for o in tables["options"] if "env" in o]
    by_level = {1: LINES, 4: SECURE_LINES, 5: LEVEL_5_LINES,
                6: f"{LEVEL_6_LINES} {promise_level6.FOLLOW} {promise_gateway.OPTIONS} "}
    lines = "".join(some for level, some in by_level.items() if p.release.level >= level)
    equal([name for name in names if not re.search(rf"(^|\s){name}[\s=]", lines)], [],
          "what is not tried")
    with rig.cluster(1, programs=(p.new.quoitd, p.new.quoit), partitions=None) as nodes:
        nodes.join(nodes.add(), 0)
        nodes.wait_candidates(["n1"], [0])
        compare_lines(p, LINES, nodes, {}, dead=f"127.0.0.1:{free_port()}")


def both_commands_say_the_same_of_buckets_order_and_users(p):
    with secure.Secure(p, p.new.quoitd, 1) as nodes:
        compare_lines(p, SECURE_LINES, nodes, {"QUOIT_TLS": str(nodes.certs / "users/root")},
                      certs=nodes.certs)


def both_commands_say_the_same_of_partitions_queries_and_backups(p):
    with secure.Secure(p, p.new.quoitd, 1) as nodes:
        compare_lines(p, LEVEL_5_LINES, nodes, {"QUOIT_TLS": str(nodes.folder_of("root"))}, 0,
                      certs=nodes.certs)


def both_commands_say_the_same_of_healing_undo_archives_and_standbys(p):
    with secure.Secure(p, p.new.quoitd, 1) as nodes, secure.Secure(p, p.new.quoitd, 1) as standby:
        standby.administer("admin user add ann --role admin --new-password-file {root}/password")
        nodes.wait_bucket()
        nodes.run(f"cert node n1 {nodes.host} --dir {{certs}}")
        nodes.join(nodes.add(), 0)
        nodes.wait_candidates(["n1"], [0])
        compare_lines(p, LEVEL_6_LINES, nodes, {"QUOIT_TLS": str(nodes.folder_of("root"))}, 0,
                      certs=nodes.certs, redis=f"{nodes.host}:{nodes.redis[0]}",
                      standby=standby.address(0), to_certs=standby.folder_of("root"))


def random_lines(seed, n):
    """Of an export: any bytes, some like the beginnings of other files, some like line ends."""
    rng = random.Random(seed)
    marks = [b"", b"\x1f\x8b\x08", b"\x28\xb5\x2f\xfd", b"\xef\xbb\xbf", b"\xff\xfe", b'"', b"{"]
    lines = []
    for i in range(n):
        record = rng.choice(marks) + b"%d" % i + rng.randbytes(rng.randrange(20)), \
            rng.randbytes(rng.randrange(50)) + rng.choice([b"", b"\r", b'"'])
        lines.append(b"\t".join(part.replace(b"\\", b"\\\\").replace(b"\t", b"\\t")
                                .replace(b"\n", b"\\n") for part in record))
    return lines


def lines_of(export):
    """Sorted. An export begins with an empty line where it would look like another kind of file."""
    return sorted(export.removeprefix(b"\n").split(b"\n")[:-1])


def exports_come_back_to_the_byte(p):
    lines = random_lines(1, 2000)
    with data.One(p) as first, data.One(p) as second:
        def quoit(programs, node, *args, stdin=b""):
            done = subprocess.run([str(programs.quoit), "-q", "-e", f"127.0.0.1:{node.ports[0]}",
                                   *args], input=stdin, capture_output=True, check=False)
            equal((done.returncode, done.stderr), (0, b""), args)
            return done.stdout
        for node in first, second:
            node.start(p.new)
        quoit(p.old, first, "import", "-", stdin=b"\n".join(lines + [b""]))
        exported = quoit(p.old, first, "export")
        if p.release.level > 1:  # it escapes CR
            lines = [line.replace(b"\r", b"\\r") for line in lines]
        check(lines_of(exported) == sorted(lines), "the release exports what it has not imported")
        (p.scratch / "backup").write_bytes(exported)
        # What happens to be first may look like the mark of an editor: then it has to be said.
        told = ["--format", "export"] if exported.startswith(b"\xef\xbb\xbf") else []
        quoit(p.new, second, "import", *told, str(p.scratch / "backup"))
        back = quoit(p.old, second, "export")
        check(lines_of(back) == lines_of(exported), "a record has changed")

"""promise_names: the names, numbers and shapes of a version that users' programs and scripts hold
on to, read from its header, its schemas, its help and its JSON."""

import os
import re
import subprocess

from harness import check


def nothing_lost(lost, what):
    lost = list(lost)
    check(not lost, f"{what}: {len(lost)} changed or gone: " + "; ".join(lost[:20]))


# ---- quoit.h ---------------------------------------------------------------------------------

STRUCT = re.compile(r"^struct (quoit_\w+) \{(.*?)^\};", re.M | re.S)
ENUM = re.compile(r"^enum quoit_\w+ \{(.*?)^\};", re.M | re.S)
# All constants but the version.
DEFINE = re.compile(r"^#define (QUOIT_(?!VERSION)\w+) +[^_\s]", re.M)
PROTOTYPE = re.compile(r"^(?:QUOIT_API|typedef) [^;]*;", re.M)
# The library makes these, one at a time, so that they may grow at their end. So may those that
# begin with their size, and those in lists of pointers. All others are made by programs, or stand
# in arrays.
GROWING = ("quoit_status", "quoit_plan", "quoit_jobs", "quoit_balance", "quoit_history")


def fields(body):
    """Names of the members of a struct."""
    for declaration in re.sub(r"\[.*?\]", "", body).split(";"):
        for part in declaration.split(","):
            yield from re.findall(r"(\w+)\s*$", part)


def declarations(source):
    """The public headers of a source tree, without comments."""
    folder = source / ("proto/api" if (source / "proto/api").is_dir() else "client")
    paths = [*sorted(folder.glob("quoit*.h")), *sorted(folder.glob("quoit_api/*.h"))]
    return re.sub(r"/\*.*?\*/", "", "".join(path.read_text() for path in paths), flags=re.S)


def structs(header):
    """{name: its fields}"""
    return {name: list(fields(body)) for name, body in STRUCT.findall(header)}


def fixed_structs(header):
    return {name: members for name, members in structs(header).items()
            if name not in GROWING and members[0] != "size"
            and f"struct {name} *const *" not in header}


def layout(source):
    """A C program that prints where each field is, how large it is, and the value of each constant,
    for the names in the headers of this source tree, whichever version it is compiled with. It
    repeats their prototypes, so it does not compile if one has changed."""
    header = declarations(source)
    lines = [f'printf("sizeof {name} %zu\\n", sizeof(struct {name}));'
             for name in fixed_structs(header)]
    lines += [f'printf("{name}.{f} %zu %zu\\n", offsetof(struct {name}, {f}), '
              f"sizeof(((struct {name} *)0)->{f}));"
              for name, members in structs(header).items() for f in members]
    constants = DEFINE.findall(header)
    for body in ENUM.findall(header):
        constants += re.findall(r"\bQUOIT_\w+", body)
    lines += [f'printf("{c} %lld\\n", (long long){c});' for c in constants]
    return "\n".join(["#include <stddef.h>", "#include <stdio.h>",
                      *(f"#include <{path.name}>" for path in source.glob("client/quoit*.h")),
                      *PROTOTYPE.findall(header), "int main(void) {", *lines, "return 0; }", ""])


# ---- the protocol ----------------------------------------------------------------------------


def schema(folder, scratch):
    """{"Message 3": (name, type, repeated or not, name of that type)}, and so the values of enums,
    of what clients and nodes say to each other."""
    from google.protobuf import descriptor_pb2
    out = scratch / "schema"
    subprocess.run(["protoc", f"--proto_path={folder}", f"--descriptor_set_out={out}", "ring.proto",
                    "quoit.proto"], check=True)
    found = {}
    for file in descriptor_pb2.FileDescriptorSet.FromString(out.read_bytes()).file:
        for message in file.message_type:
            for f in message.field:
                found[f"{message.name} {f.number}"] = f.name, f.type, f.label, f.type_name
        for enum in file.enum_type:
            found.update({f"{enum.name} {v.number}": v.name for v in enum.value})
    return found


# ---- quoitd ----------------------------------------------------------------------------------

OPTION = re.compile(r"^ +(?:-., )?--([a-z-]+)(?:=(\S+))? {2,}(\S.*)$", re.M)
FILE_ONLY = re.compile(r"([a-z-]+)\s+\((\w+)\)")
DEFAULT = re.compile(r"\[(\S+)\]")
VALUES = {"HOST:PORT": "127.0.0.1:7999", "PEER,PEER,...": "127.0.0.1:7401,127.0.0.1:7999",
          "PEER,...": "127.0.0.1:7999", "N": "2", "SIZE": "1GiB", "TIME": "10m", "LEVEL": "warn",
          "FORMAT": "json", "SEVERITY": "warn", "WHEN": "never", "on|off": "off",
          "CIDR,...": "127.0.0.0/8"}


def options_of_daemon(quoitd):
    """(name, a value that it takes or None, its default where that is one word) of each option, and
    of what may stand in the file only."""
    env = {**os.environ, "ARGP_HELP_FMT": "rmargin=1000,opt-doc-col=60", "LC_ALL": "C"}
    text = subprocess.run([str(quoitd), "--help"], check=True, capture_output=True, text=True,
                          env=env).stdout
    found = [(name, VALUES.get(arg, "word") if arg else None, (DEFAULT.findall(told) or [None])[-1])
             for name, arg, told in OPTION.findall(text)]
    rare = text.partition("The file may also hold")[2].partition("\n\n")[0]
    return found, [(name, value, value) for name, value in FILE_ONLY.findall(rare)]


# ---- quoit -----------------------------------------------------------------------------------


def lost_in_tables(old, new):
    """What `quoit __tables` of the release knows, and today's does not."""
    options, verbs = ({o["name"]: o for o in new["options"]}, {v["name"]: v for v in new["verbs"]})
    for option in old["options"]:
        name, now = f"--{option['name']}", options.get(option["name"])
        if now is None:
            yield name
            continue
        if any(option.get(k) != now.get(k) for k in ("letter", "env")):
            yield f"the letter or the variable of {name}"
        if ("arg" in option) != ("arg" in now):
            yield f"whether {name} takes a value"
        if "|" in option.get("arg", "") and \
                not set(option["arg"].split("|")) <= set(now["arg"].split("|")):
            yield f"a choice of {name}"
        if DEFAULT.findall(option["help"]) != DEFAULT.findall(now["help"]):
            yield f"the default of {name}"
    for verb in old["verbs"]:
        name, now = f"quoit {verb['name']}", verbs.get(verb["name"])
        if now is None:
            yield name
            continue
        yield from (f"{name} --{o}" for o in verb["options"] if o not in now["options"])
        yield from (f"{name} -o {o}" for o in verb.get("outputs", "").split("|")
                    if o not in now.get("outputs", "").split("|"))
    numbers = re.compile(r"^ *(\d+)  ", re.M)
    yield from (f"exit code {n}" for n in numbers.findall(old["exit_codes"])
                if n not in numbers.findall(new["exit_codes"]))


# ---- JSON ------------------------------------------------------------------------------------


def lost_in_json(old, new, exact, path=""):
    """Names that are gone or hold another type; exact: or another value. Of lists that need not be
    equal the first elements are compared."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name, value in old.items():
            if name in new:
                yield from lost_in_json(value, new[name], exact, f"{path}.{name}")
            else:
                yield f"{path}.{name} is gone"
    elif isinstance(old, list) and isinstance(new, list):
        if exact and len(old) != len(new):
            yield f"{path} has {len(new)} elements and had {len(old)}"
        for a, b in list(zip(old, new))[:None if exact else 1]:
            yield from lost_in_json(a, b, exact, f"{path}[]")
    elif None not in (old, new) and kind(old) != kind(new):
        yield f"{path} was {old!r} and is {new!r}"
    elif exact and old != new:
        yield f"{path} was {old!r} and is {new!r}"


def kind(value):
    return float if type(value) is int else type(value)

#!/usr/bin/env python3
"""Writes man pages and completions from the things that they describe, so both always agree.

    gen_docs.py SOURCE man TEMPLATE VERSION    the template with each @NAME@ filled in, for scdoc
    gen_docs.py QUOIT bash|zsh|fish            a completion script

The SOURCE of a page depends on its template:

    quoit.1        the command; `quoit __tables` prints its verbs and options as JSON
    libquoit.3     quoit.h; quoit_access.h beside it and the topics of both are read too
    quoit.yaml.5   the sample configuration
    quoitd.8       the daemon; its --help is read

tests/e2e/pages/test_generated_pages.py makes the manual's reference pages with the same readers.
"""

import json
import os
import re
import subprocess
import sys
import textwrap
from itertools import groupby
from pathlib import Path
from typing import Any

Json = dict[str, Any]
Block = tuple[str, str]  # "heading", "text", "item" of a list, or "code"; and its text
CHOICES = re.compile(r"^[a-z0-9-]+(\|[a-z0-9-]+)+$")
LAID_OUT = re.compile(r" |\S+  ")
# The subcommands to which a common option means something else, so that they ignore its variable.
NO_VARIABLE = {"admin hot": ["bucket"], "admin slow": ["bucket", "trace"],
               "admin maintenance": ["zone"]}


def load(quoit: str) -> Json:
    told = subprocess.run([quoit, "__tables"], check=True, capture_output=True)
    tables: Json = json.loads(told.stdout)
    tables["by_name"] = {o["name"]: o for o in tables["options"]}
    tables["common"] = [o for o in tables["options"]
                        if "env" in o or o["name"] in ("help", "version")]
    for verb in tables["verbs"]:
        for name in NO_VARIABLE.get(verb["name"], []):
            verb["wordings"][name]["env"] = None
    return tables


def choices(option: Json, verb: Json | None = None) -> list[str]:
    """The words that an option takes, if they can be listed."""
    if option["name"] == "output":
        formats: str = verb.get("outputs", "") if verb else "raw|json|jsonl|table"
        return formats.split("|") if formats else []
    arg: str = option.get("arg", "")
    return arg.split("|") if CHOICES.match(arg) else []


def names_file(option: Json) -> bool:
    return option.get("arg") in ("FILE", "DIR")


def words(tables: Json) -> list[str]:
    """What may follow `quoit`: verbs of one word, and the first words of those of two."""
    return list(dict.fromkeys(v["name"].split()[0] for v in tables["verbs"]))


def groups(tables: Json) -> dict[str, list[Json]]:
    """First words of verbs of two -> these verbs."""
    out: dict[str, list[Json]] = {}
    for verb in tables["verbs"]:
        if " " in verb["name"]:
            out.setdefault(verb["name"].split()[0], []).append(verb)
    return out


def own_options(tables: Json, verb: Json) -> list[Json]:
    """The options that are not common, in the words of this verb."""
    return [tables["by_name"][n] | verb["wordings"].get(n, {}) for n in verb["options"]]


def actions(verb: Json) -> list[Json]:
    """The actions of a verb such as `admin bucket`, under their full names."""
    return [action | {"name": f"{verb['name']} {action['name']}",
                      "wordings": action["wordings"] or verb["wordings"]}
            for action in verb["actions"]]


def about_blocks(about: str) -> list[Block]:
    """Lines that are indented, or have a second column, keep their layout."""
    out: list[Block] = []
    for paragraph in about.split("\n\n"):
        for is_code, lines in groupby(paragraph.splitlines(), lambda s: bool(LAID_OUT.match(s))):
            out.append(("code", textwrap.dedent("\n".join(lines))) if is_code
                       else ("text", " ".join(lines)))
    return out


def verb_options(tables: Json, verb: Json) -> list[Json]:
    """--strict is common only before a subcommand, where it is for the shell."""
    return [*own_options(tables, verb), *(o for o in tables["common"] if o["name"] != "strict")]


# ---- man ----


def scd(text: str) -> str:
    """Escapes what scdoc would take for markup."""
    return re.sub(r"([\\*_]|^[`-])", r"\\\1", text)


def scd_literal(text: str) -> str:
    return "```\n" + text.rstrip("\n").replace("\\", "\\\\") + "\n```"


def scd_option(option: Json) -> str:
    names = ([f"*-{option['letter']}*"] if "letter" in option else []) + [f"*--{option['name']}*"]
    arg = f" {scd(option['arg'])}" if "arg" in option else ""
    env = f" Environment: _{scd(option['env'])}_." if option.get("env") else ""
    help_text = option["help"][0].upper() + option["help"][1:]
    return f"{', '.join(names)}{arg}\n\t{scd(help_text)}.{env}\n"


def scd_blocks(blocks: list[Block]) -> str:
    forms = {"heading": "\n## {}\n", "text": "\n{}\n", "item": "- {}\n"}
    return "".join(f"\n{scd_literal(text)}\n" if kind == "code" else forms[kind].format(scd(text))
                   for kind, text in blocks).lstrip("\n")


def scd_usage(tables: Json, verb: Json) -> list[str]:
    """Of a verb or an action. The options of a verb with actions are left to those."""
    return [scd_blocks([("heading", f"quoit {verb['name']} {verb['usage']}".rstrip()),
                        ("text", verb["summary"]), *about_blocks(verb["about"]),
                        ("code", verb["examples"])]),
            *(scd_option(o) for o in own_options(tables, verb) if not verb.get("actions"))]


def scd_verb(tables: Json, verb: Json) -> str:
    out = scd_usage(tables, verb)
    if "outputs" in verb:
        out.append(f"Formats of *-o*: {scd(verb['outputs'].replace('|', ', '))}.\n")
    out.append(f"Exit: {scd(' '.join(verb['exits'].split()))}.\n")
    return "\n".join(out + [part for a in actions(verb) for part in scd_usage(tables, a)])


def command_parts(quoit: str) -> dict[str, str]:
    tables = load(quoit)
    return {
        "VERBS": "\n".join(scd_verb(tables, v) for v in tables["verbs"]),
        "COMMON": "\n".join(scd_option(o) for o in tables["common"]),
        "EXIT": scd_literal(tables["exit_codes"]),
    }


OPTION = re.compile(r"^ +(?:-., )?--([a-z-]+)(?:=(\S+))? {2,}(\S.*)$")
GROUP = re.compile(r"^ (\S.*)$")


def daemon_help(quoitd: str) -> list[str]:
    """The options of `quoitd --help` under their headings, one per line when its margin is wide."""
    env = {**os.environ, "ARGP_HELP_FMT": "rmargin=1000,opt-doc-col=60", "LC_ALL": "C"}
    told = subprocess.run([quoitd, "--help"], check=True, capture_output=True, env=env)
    return told.stdout.decode().split("Examples:")[0].splitlines()


def daemon_parts(quoitd: str) -> dict[str, str]:
    out = []
    for line in daemon_help(quoitd):
        option, group = OPTION.match(line), GROUP.match(line)
        if option:
            name, arg, help_text = option.groups()
            arg = f" {scd(arg)}" if arg else ""
            out.append(f"*--{name}*{arg}\n\t{scd(help_text)}.\n")
        elif group:
            out.append(f"## {scd(group.group(1))}\n")
    if len(out) < 10:
        sys.exit("gen_docs: cannot read the options of quoitd --help")
    return {"OPTIONS": "\n".join(out)}


HEADING = re.compile(r"(?:#|/\*) ---- (.*?) -+(?: \*/)?$")


def heading(line: str) -> Block:
    title = HEADING.sub(r"\1", line)
    return "heading", title[0].upper() + title[1:]


def config_parts(sample: str) -> dict[str, str]:
    """After its first heading, each paragraph of the sample is a heading or a comment and a key."""
    text = Path(sample).read_text(encoding="utf-8")
    out = []
    for paragraph in text[text.index("# ---- "):].strip().split("\n\n"):
        *comment, last = paragraph.splitlines()
        if comment:
            key, value = last.lstrip("#").split(": ", 1)
            about = " ".join(line.removeprefix("# ") for line in comment)
            about = about.removesuffix(" Example:")
            example = " (example)" if comment[-1].endswith("Example:") else ""
            out.append(f"*{key}*: {scd(value)}{example}\n\t{scd(about)}\n")
        else:
            out.append(scd_blocks([heading(last)]))
    return {"KEYS": "\n".join(out)}


def comment_blocks(comment: str) -> list[Block]:
    """A C comment as paragraphs. Lines indented by four are code, lines with "- " begin items."""
    text = re.sub(r"^(/| )\* ?", "", comment.removesuffix("*/").rstrip(), flags=re.M)
    out: list[Block] = []
    for paragraph in text.split("\n\n"):
        if paragraph.startswith("    "):
            out.append(("code", textwrap.dedent(paragraph)))
        else:
            first, *items = (" ".join(p.split()) for p in re.split(r"\n +- ", paragraph))
            if re.match(r"(0|-?QUOIT_\w+):|-QUOIT", first):  # a list of outcomes
                out += [("text", e) for e in re.split(r"(?<=\.) (?=-QUOIT|QUOIT_\w+:)", first)]
            else:
                out += [("text", first), *(("item", item) for item in items)]
    return out


def with_topics(header: Path) -> str:
    """The header, with the declarations of its topics in the place of their list."""
    before, listed, after = re.split(r"/\* The topics(.*?)/\* clang-format on \*/\n",
                                     header.read_text(encoding="utf-8"), flags=re.S)
    topics = ((header.parent / name).read_text(encoding="utf-8")
              for name in re.findall(r'#include "(.*)"', listed))
    return before + "\n".join(text[text.index("/* ---- "):] for text in topics) + after


def header_blocks(header: Path) -> tuple[list[Block], list[Block]]:
    """The essay, and the declarations. Comments that begin in the first column become text, the
    declarations between them code."""
    text = with_topics(header)
    essay = text[:text.index("*/") + 2]
    first = {"quoit.h": "/* Version of this header", "quoit_access.h": "#define QUOIT_WHY_BYTES"}
    body = text[text.index(first[header.name]):text.rindex("#ifdef __cplusplus")]
    out = []
    for piece in re.split(r"^(/\*.*?\*/)$", body, flags=re.M | re.S):
        if HEADING.fullmatch(piece):
            out.append(heading(piece))
        elif piece.startswith("/*"):
            out += comment_blocks(piece)
        elif piece.strip():
            code = re.sub(r"^QUOIT_API (.*?;)", lambda m: m[1].replace("\n" + " " * 10, "\n"),
                          piece.strip("\n"), flags=re.M | re.S)
            out.append(("code", re.sub(r" +\\$", r" \\", code, flags=re.M)))
    return comment_blocks(essay)[1:], out


def library_parts(header: str) -> dict[str, str]:
    essay, declarations = map(scd_blocks, header_blocks(Path(header)))
    access = map(scd_blocks, header_blocks(Path(header).with_name("quoit_access.h")))
    return {"ESSAY": essay, "DECLARATIONS": declarations, "ACCESS": "\n".join(access)}


def man(source: str, template: str, version: str) -> str:
    parts = {"quoit.1": command_parts, "libquoit.3": library_parts, "quoit.yaml.5": config_parts,
             "quoitd.8": daemon_parts}[Path(template).name.removesuffix(".scd.in")](source)
    parts["VERSION"] = version
    return re.sub(r"@([A-Z]+)@", lambda m: parts[m[1]], Path(template).read_text(encoding="utf-8"))


# ---- completions ----


def flags(options: list[Json]) -> list[str]:
    return ([f"--{o['name']}" for o in options]
            + [f"-{o['letter']}" for o in options if "letter" in o])


def valued_flags(tables: Json) -> str:
    """A pattern of the shell for the options that take a value."""
    return "|".join(flags([o for o in tables["options"] if "arg" in o]))


def names_script(tables: Json) -> str:
    """complete_names.sh without its comments: each completion carries it, and runs it with sh."""
    text = Path(__file__).with_name("complete_names.sh").read_text(encoding="utf-8")
    parts = {verb["name"].split()[-1].upper(): " ".join(a["name"] for a in verb["actions"])
             for verb in tables["verbs"] if verb["actions"]} | {"VALUED": valued_flags(tables)}
    return re.sub(r"@([A-Z]+)@", lambda m: parts[m[1]], re.sub(r"^ *#.*\n", "", text, flags=re.M))


# COMP_WORDS is split at colons, also in HOST:PORT, so the line is split anew. Names from the
# cluster never go through `compgen -W`, which would run a $(...) in them.
BASH_BEGIN = r"""# bash completion of quoit, generated from its tables
_quoit_names() {
    local name head=${cur%"${cur##*[:=]}"}
    [[ ${line##* } != *[\'\"]* ]] || return 0
    while IFS= read -r name; do
        [[ $name != "$cur"* ]] || COMPREPLY+=("$(printf %q "${name#"$head"}")")
    done < <(sh -c @NAMES@ sh "${words[@]:0:last}" 2>/dev/null)
}

_quoit() {
    local line=${COMP_LINE:0:COMP_POINT} words last cur prev verb= i
    read -a words <<<"${line//[\'\"]/}"
    [[ $line != *' ' ]] || words+=('')
    last=$((${#words[@]} - 1))
    cur=${words[last]} prev=${words[last-1]}
    COMPREPLY=()
    for ((i = 1; i < last; i++)); do
        case ${words[i]} in
        @VALUED@) ((i++)) ;;
        -*) ;;
        *) verb+=${verb:+ }${words[i]}
            case $verb in @GROUPS@) ;; *) break ;; esac ;;
        esac
    done
    case $prev in @FILES@) return 0 ;; esac
    if [[ $verb == 'admin '* && $cur != -* ]]; then
        compopt +o default 2>/dev/null
        _quoit_names
        ((${#COMPREPLY[@]} == 0)) || return 0
    fi
    case $verb:$prev in"""


def bash(tables: Json) -> str:
    verbs = " ".join(words(tables) + ["help"])
    parts = {"NAMES": quote(names_script(tables)), "VALUED": valued_flags(tables),
             "FILES": "|".join(flags([o for o in tables["options"] if names_file(o)])),
             "GROUPS": "|".join(groups(tables))}
    out = [re.sub(r"@([A-Z]+)@", lambda m: parts[m[1]], BASH_BEGIN)]
    for verb in tables["verbs"]:
        for option in verb_options(tables, verb):
            taken = choices(option, verb)
            if taken:
                names = "|".join(f"'{verb['name']}:{f}'" for f in flags([option]))
                out.append(f"    {names})"
                           f" COMPREPLY=($(compgen -W '{' '.join(taken)}' -- \"$cur\"));"
                           " return ;;")
    out += ["    esac", "    if [[ $cur == @* ]]; then",
            "        COMPREPLY=($(compgen -P @ -f -- \"${cur#@}\")); return", "    fi",
            "    case $verb in",
            f"    '') COMPREPLY=($(compgen -W '{verbs} {' '.join(flags(tables['common']))}'"
            " -- \"$cur\")) ;;"]
    for verb in tables["verbs"]:
        offer = " ".join(flags(verb_options(tables, verb)))
        out.append(f"    '{verb['name']}') COMPREPLY=($(compgen -W '{offer}' -- \"$cur\")) ;;")
    for word, members in groups(tables).items():
        offer = " ".join(v["name"].split()[1] for v in members)
        out.append(f"    {word}) COMPREPLY=($(compgen -W '{offer}' -- \"$cur\")) ;;")
    out.append(f"    help)"
               f" COMPREPLY=($(compgen -W '{verbs} exit-codes environment login' -- \"$cur\")) ;;")
    return "\n".join(out + ["    esac", "}", "complete -o default -F _quoit quoit", ""])


def quote(text: str) -> str:
    return "'" + text.replace("'", "'\\''") + "'"


def zsh_spec(option: Json, verb: Json | None) -> list[str]:
    help_text = option["help"].replace("[", "(").replace("]", ")").replace(":", " ")
    taken = choices(option, verb)
    value = f":{option['name']}:({' '.join(taken)})" if taken else f":{option['name']}: "
    value = f":{option['name']}:_files" if names_file(option) else value
    value = value if "arg" in option else ""
    names = flags([option])
    return [quote(f"{n}[{help_text}]{value}") for n in names]


def zsh(tables: Json) -> str:
    out = ["#compdef quoit", "# zsh completion of quoit, generated from its tables",
           "_quoit_names() {",
           '  local -a names=(${(f)"$(sh -c $script sh "${(@)typed}" 2>/dev/null)"})',
           "  compadd -a names", "}", "_quoit() {",
           f"  local curcontext=$curcontext state line script={quote(names_script(tables))}",
           '  local -a typed=("${(@Q)words[1,CURRENT-1]}")',
           "  local -a verbs=("]
    out += ["    " + quote(f"{v['name']}:{v['summary']}") for v in tables["verbs"]
            if " " not in v["name"]]
    out += [f"    {quote(word + ':' + members[0]['summary'])}"
            for word, members in groups(tables).items()]
    out += ["    'help:Explain a subcommand, exit-codes or environment.'", "  )",
            "  _arguments -C \\"]
    for option in tables["common"]:
        out += [f"    {spec} \\" for spec in zsh_spec(option, None)]
    out += ["    '1:subcommand:->verb' '*::argument:->rest'", "  case $state in",
            "  verb) _describe subcommand verbs ;;", "  rest)", "    case $line[1] in"]
    for word, members in groups(tables).items():
        taken = " ".join(v["name"].split()[1] for v in members)
        out.append(f"    {word}) case $line[2] in")
        # A verb that words options its own way cannot share them with the others.
        cases = [(v["name"].split()[1], [v]) for v in members if v["wordings"]]
        for pattern, some in cases + [("*", [v for v in members if not v["wordings"]])]:
            specs = list(dict.fromkeys(s for v in some for o in verb_options(tables, v)
                                       for s in zsh_spec(o, v)))
            out.append(f"      {pattern}) _arguments {' '.join(specs)} '1:subcommand:({taken})'"
                       " '*:argument:_quoit_names' ;;")
        out.append("      esac ;;")
    for verb in tables["verbs"]:
        if " " in verb["name"]:
            continue
        specs = [s for o in verb_options(tables, verb) for s in zsh_spec(o, verb)]
        out.append(f"    {verb['name']}) _arguments {' '.join(specs)} '*:argument:_files' ;;")
    out += [f"    help) _values topic {' '.join(words(tables))}"
            " exit-codes environment login ;;"]
    return "\n".join(out + ["    esac", "  esac", "}", '_quoit "$@"', ""])


def fish(tables: Json) -> str:
    verbs = " ".join(words(tables))
    none = f"not __fish_seen_subcommand_from {verbs} help"
    script = re.sub(r"([\\'])", r"\\\1", names_script(tables))
    out = ["# fish completion of quoit, generated from its tables", "function __quoit_names",
           f"    sh -c '{script}' sh (commandline -opc) 2>/dev/null", "end", "complete -c quoit -f",
           "complete -c quoit -n '__fish_seen_subcommand_from admin' -a '(__quoit_names)'"]
    for word in words(tables):
        summary = next(v["summary"] for v in tables["verbs"] if v["name"].split()[0] == word)
        out.append(f"complete -c quoit -n {quote(none)} -a {word} -d {quote(summary)}")
    for word, members in groups(tables).items():
        seconds = " ".join(v["name"].split()[1] for v in members)
        out.append(f"complete -c quoit -n '__fish_seen_subcommand_from {word};"
                   f" and not __fish_seen_subcommand_from {seconds}' -a '{seconds}'")
    out.append(f"complete -c quoit -n {quote(none)} -a help -d 'Explain a subcommand'")
    out.append(f"complete -c quoit -n '__fish_seen_subcommand_from help' -a '{verbs} exit-codes"
               " environment login'")

    out.append("complete -c quoit -n '__fish_seen_subcommand_from import txn' -F")

    def option_line(option: Json, condition: str, verb: Json | None) -> str:
        line = f"complete -c quoit{condition} -l {option['name']} -d {quote(option['help'])}"
        line += f" -s {option['letter']}" if "letter" in option else ""
        taken = choices(option, verb)
        if names_file(option):
            return line + " -r -F"
        line += f" -x -a {quote(' '.join(taken))}" if taken else " -x" if "arg" in option else ""
        return line

    out += [option_line(o, "", None) for o in tables["common"]]
    for verb in tables["verbs"]:
        seen = "; and ".join(f"__fish_seen_subcommand_from {w}" for w in verb["name"].split())
        if any(v["name"].endswith(" " + verb["name"]) for v in tables["verbs"]):  # add, admin add
            seen += f"; and not __fish_seen_subcommand_from {' '.join(groups(tables))}"
        condition = f" -n '{seen}'"
        out += [option_line(o, condition, verb) for o in own_options(tables, verb)]
    return "\n".join(out + [""])


def main() -> None:
    source, what = sys.argv[1:3]
    if what == "man":
        sys.stdout.write(man(source, *sys.argv[3:5]))
    else:
        sys.stdout.write({"bash": bash, "zsh": zsh, "fish": fish}[what](load(source)))


if __name__ == "__main__":
    main()

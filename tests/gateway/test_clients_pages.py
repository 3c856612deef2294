#!/usr/bin/python3
"""The clients install outside the checkout as their guides say. Their examples, there and in their
READMEs, print what their comments say.

    test_clients_pages.py QUOITD QUOIT [CASE...]        prints TAP
"""

import re
import shutil
import sys
from pathlib import Path

import rig
from drivers import GO, TSC, TYPESCRIPT, run, typescript_package
from harness import check, equal, has, main
from manual import TOOLS
from rig.nodes import SOURCE

DEV = f"{Path(sys.argv[2]).resolve()} dev -q"
MODULE = "quoit.invalid/quoit.git/client/go"
GO_GUIDE, TYPESCRIPT_GUIDE = SOURCE / "docs/develop/go.md", SOURCE / "docs/develop/typescript.md"


def blocks(page, language):
    return re.findall(f"^```{language}\n(.*?)^```$", page.read_text(), re.M | re.S)


def new_folder(name, guide):
    folder = rig.scratch() / name
    folder.mkdir()
    (folder / "quoit.yaml").write_text(*blocks(guide, "yaml"))
    return folder


def check_prints(file, program, *commands, **env):
    """The last command runs the program, and the others build it."""
    file.write_text(program)
    for command in commands[:-1]:
        run(command, cwd=file.parent, **env)
    printed = run(f"{DEV} --schema quoit.yaml -- {commands[-1]}", cwd=file.parent, **env)
    check(printed, "it has printed nothing")
    equal(printed.splitlines(), re.findall("// Prints (.*)", program))


def install_commands(guide):
    section = guide.read_text().partition("## Install")[2].partition("\n## ")[0]
    return [part.splitlines() for part in section.split("\n\n") if part.startswith("    ")]


def the_go_module_is_fetched_from_a_git_url():
    clone, app = rig.scratch() / "quoit", new_folder("app", GO_GUIDE)
    shutil.copytree(GO, clone / "client/go")
    env = {"GIT_CONFIG_GLOBAL": str(app / "gitconfig"), "GOENV": str(app / "goenv"),
           "GOPATH": str(app / "_gopath"), "GOFLAGS": "-modcacherw"}
    for line in "init -q", "add .", "-c user.name=test -c user.email=test@invalid commit -qm all":
        run("git " + line, cwd=clone, **env)
    for line in "go mod init app", *install_commands(GO_GUIDE)[1]:
        run("sh -c", line.replace("/path/to/quoit", str(clone)), cwd=app, **env)
    has((app / "go.sum").read_text(), MODULE)
    check_prints(app / "main.go", *blocks(GO / "README.md", "go"), "go run .", **env)


def the_go_guide_is_one_program():
    app = new_folder("app", GO_GUIDE)
    for line in "go mod init app", *install_commands(GO_GUIDE)[0]:
        run("sh -c", line.replace("/path/to/quoit", str(SOURCE)), cwd=app)
    first, *others = blocks(GO_GUIDE, "go")
    first = first.replace('"log"', '"log"; "errors"; "time"').removesuffix("}\n")
    check_prints(app / "main.go", "".join([first, *others, "}"]), "go vet", "go run .")


def the_examples_of_the_go_documentation_pass():
    has(run(f"{DEV} --schema testdata/quoit.yaml -- go test -count=1 -v ./...", cwd=GO),
        "PASS: ExampleClient_Transact")


def the_npm_package_installs_from_its_file():
    package, app = typescript_package(), new_folder("app", TYPESCRIPT_GUIDE)
    run("npm pack --silent", cwd=package)
    (app / "package.json").write_text("{}")
    run("npm install --offline --no-audit", *package.glob("quoit-*.tgz"), cwd=app)
    shutil.rmtree(package)
    equal([path.name for path in (app / "node_modules").glob("[!.]*")], ["quoit"], "packages")
    (app / "node_modules/@types").symlink_to(TOOLS / "node/node_modules/@types")
    for page in TYPESCRIPT / "README.md", TYPESCRIPT_GUIDE:
        check_prints(app / "main.mts", "".join(blocks(page, "typescript")), f"{TSC} main.mts",
                     "node main.mjs")


if __name__ == "__main__":
    main([the_go_module_is_fetched_from_a_git_url, the_go_guide_is_one_program,
          the_examples_of_the_go_documentation_pass, the_npm_package_installs_from_its_file],
         sys.argv[3:])

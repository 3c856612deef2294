"""The schemas serve clients in Python and Go: test_schemas.py SOURCE_ROOT. Prints TAP.

Generates and imports the Python code. Of Go it checks only the packages' names, because compiling
would need a Go toolchain.
"""
import importlib
import keyword
import pathlib
import subprocess
import sys
import tempfile

GO_PACKAGES = {"ring": "quoit/quoitpb", "quoit": "quoit/quoitpb", "peer": "quoit/quoitpb/peerpb"}
# Fields of the client protocol that were released under a keyword's name.
RELEASED_KEYWORDS = {"quoit.Request.del", "quoit.JobStep.from"}


def generate(folder):
    """Returns each schema's descriptor."""
    with tempfile.TemporaryDirectory() as out:
        subprocess.run(["protoc", f"--proto_path={folder}", f"--python_out={out}",
                        *(f"{name}.proto" for name in GO_PACKAGES)], check=True)
        sys.path.insert(0, out)
        return {name: importlib.import_module(f"{name}_pb2").DESCRIPTOR for name in GO_PACKAGES}


def main():
    schemas = generate(pathlib.Path(sys.argv[1]) / "proto")
    keywords = {field.full_name for name in ("ring", "quoit")
                for message in schemas[name].message_types_by_name.values()
                for field in message.fields if keyword.iskeyword(field.name)}
    packages = {name: schema.GetOptions().go_package for name, schema in schemas.items()}
    checks = [("no new field is a keyword of Python", keywords, RELEASED_KEYWORDS),
              ("each schema names its Go package", packages, GO_PACKAGES)]
    print(f"1..{len(checks)}")
    for number, (name, got, want) in enumerate(checks, 1):
        print(f"ok {number} - {name}" if got == want else f"not ok {number} - {name}\n# {got}")
    return any(got != want for _, got, want in checks)


if __name__ == "__main__":
    sys.exit(main())

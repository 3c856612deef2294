"""The generator of proto/gen: test_gen.py SOURCE_ROOT. Prints TAP.

That the project's own messages convert rightly is the matter of test_wire.c and its neighbours.
"""
import os
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(sys.argv[1])
sys.path += [str(ROOT / "proto/gen"), str(ROOT / "tests/e2e/common")]
import gen_wire  # noqa: E402
import schema  # noqa: E402
from harness import check, equal, main  # noqa: E402


def read(text):
    return schema.read({"t": "package t;\n" + text})


def refusal(text):
    try:
        gen_wire.files(read(text))
    except schema.SchemaError as error:
        return str(error)
    return "accepted"


def declarations(text):
    """The lines of the structs, without comments."""
    lines = [line.strip() for line in gen_wire.files(read(text))["t.wire.h"].splitlines()]
    return " ".join(line for line in lines if line and line[0] not in "#/")


def marks_are_taken_from_a_comment_and_from_its_next_lines():
    first, second = read("""message A {
  bytes a = 1;  // by "ann@desk" @text(N) or '@'
                // @when(f(.a) && (.b)) more
  // above
  uint32 b = 2;
}""")[0].messages[0].fields
    equal(first.marks, {"text": "N", "when": "f(.a) && (.b)"})
    equal(first.comment, "by \"ann@desk\" or '@' more")
    equal((second.marks, second.comment, second.place), ({}, "above", "t.proto:6"))


def a_mistake_is_refused_with_its_line():
    for line, why in [
            ("repeated uint32 a = 1;", "a: a list needs @max or @len"),
            ("repeated uint32 a = 1; // @as(rows[].a)", "a: a list needs @max or @len"),
            ("uint32 a = 1; // @maximum(3)", "a: @maximum is no mark"),
            ("uint32 a = 1; // @struct(b)", "a: @struct is no mark"),
            ("uint32 a = 1; // @max(3", "a: @max lacks its closing parenthesis"),
            ("uint32 a = 1; // @max", "a: @max needs an argument"),
            ("uint32 a = 1; // @text(3)", "a: @text does not go with this type"),
            ("uint32 a = 1; // @hand(both)", "a: @hand does not take 'both'"),
            ("bytes a = 1; // @min(1)", "a: @min does not go with this type"),
            ("repeated bytes a = 1; // @max(2) @inline", "a: @inline does not go with this type"),
            ("uint32 a = 1; // @type(uint8_t)", "a: @type needs @max"),
            ("bytes a = 1; // a key,@secret", "a: @secret needs a blank before it"),
            ("// @secret", "a mark must stand behind its declaration"),
            ("string a = 1;", "a: the type string is not known"),
            ("A a = 1;", "a: the type A is not known"),
            ("map<uint32, bytes> a = 1;", "the generator does not understand")]:
        told = refusal("message A {\n  " + line + "\n}")
        check(told.startswith("t.proto:3: " + why), f"{line}: {told}")


def a_oneof_must_say_which_field_is_sent():
    text = "message E {}\nmessage A {\n  oneof o { // %s\n E a = 1;\n E b = 2; // %s\n }\n}"
    by = "@by(enum k k, K_)"
    check("a oneof needs @by" in refusal(text % ("", "")), "without @by")
    check("all but one need @when" in refusal(text % (by, "@is(K_A)")), "two for one value")
    check("a member of a oneof" in refusal(text % (by, "@secret")), "a mark that would be lost")
    equal(refusal(text % (by, "@is(K_A) @when(.k)")), "accepted")


def a_local_value_shares_no_number_with_one_that_is_sent():
    text = "enum E {\n  A = 0;\n  B = 1;\n  // @local(C = %d)\n}"
    equal(refusal(text % 1), "t.proto:5: C = 1: a value that is sent has this number too")
    equal(refusal(text % 11), "accepted")


def a_direct_message_has_only_what_its_codec_can_do():
    text = ("message P { // @when\n  bool p = 1;\n}\nmessage Q {\n  bool q = 1;\n}\n"
            "message A { // @direct\n  %s\n}")
    equal(refusal(text % "uint32 a = 2047; // @max(3)"), "accepted")
    for line, why in [
            ("repeated uint32 a = 1; // @max(3)", "9: a: a direct message has no list"),
            ("bytes a = 1; // @secret", "9: a: a direct message has no list, @secret"),
            ("uint32 a = 2048;", "9: a: a direct message has no number above 2047"),
            ("uint32 a = 1; // @hand(read)", "8: A: a direct message needs a field, and takes"),
            ("Q a = 1;", "9: a: it is always sent, so Q needs @direct too"),
            ("P a = 1;", "9: a: only an envelope may hold P")]:
        told = refusal(text % line)
        check(told.startswith("t.proto:" + why), f"{line}: {told}")


def messages_of_one_name_share_their_members():
    text = """message A { // @struct(wire_s)
  uint32 x = 1;
  bytes y = 2; // @as(u.y)
}
message B { // @struct(wire_s)
  %s x = 1;
  repeated fixed64 z = 2; // @max(3)
  uint32 w = 3; // @as(own.w)
  // @local(struct own own)
}"""
    equal(declarations(text % "uint32"),
          "struct wire_s { uint32_t x; const uint64_t *z; size_t n_z; struct own own; "
          "union { struct slice y; } u; };")
    equal(refusal(text % "uint64"), "t.proto:7: x: x is declared otherwise at t.proto:3")


PROGRAM = r"""
#include "proto/wire/wire_copy.h"
#include "proto/wire/wire_zero_copy.h"
#include "tests/unit/proto/both_ways.h"
#include <stdio.h>

static void through_the_wire(const char *note, size_t n_tags)
{
    struct slice tags[] = {slice_str("a"), slice_str("b"), slice_str("c")};
    struct wire_request req = {.id = 1, .op = OP_JOB}, back;
    struct buf out = {0};
    struct arena arena;
    uint64_t kept[16];

    req.u.job = (struct wire_job_request){.note = slice_str(note), .tags = tags, .n_tags = n_tags};
    req.u.job.bits = (const bool[]){false, true};
    req.u.job.n_bits = 2;
    arena_init(&arena, 1 << 20);
    if (wire_request_pack(&req, &out) < 0)
        return;
    if (wire_request_unpack(slice_of(out.data + 4, out.len - 4), &arena, &back) < 0) {
        puts(back.wrong);
        return;
    }
    struct slice unpacked = back.u.job.tags[1];
    wire_request_copy(&(struct deep_copy){.at = (uint8_t *)kept}, &back);
    memset((void *)unpacked.data, 'X', unpacked.len);
    printf("%.*s %zu %c %d%d\n", (int)back.u.job.note.len, back.u.job.note.data, back.u.job.n_tags,
           back.u.job.tags[1].data[0], back.u.job.bits[0], back.u.job.bits[1]);
}

static void directly(const char *hint)
{
    struct wire_request req = {.op = OP_GET, .key.partition = slice_str("k"), .late = 7,
                               .hint = slice_str(hint), .owner.b[3] = 5}, back;
    struct buf out = {0};

    if (wire_direct_pack_request(&req, &out) != 0 || !request_packs_agree(&req))
        return;
    struct slice body = slice_from(buf_slice(&out), 4);
    if (!request_ways_agree(body))
        return;
    if (wire_direct_unpack_request(body, &back))
        printf("%zu %u %d\n", back.hint.len, back.late, back.owner.b[3]);
    else
        puts("declined");
}

static void around_a_value(uint32_t early, uint64_t late)
{
    struct wire_response res = {.type = RESULT_GET, .early = early, .late = late,
                                .u.get = {.found = true, .value = slice_str("value")}};
    struct buf whole = {0}, around = {0};
    struct wire_gap gap;

    if (wire_response_pack(&res, &whole) == 0 && wire_response_pack_gap(&res, &around, &gap) == 0)
        printf("gap %zu %d\n", gap.bytes.len, slice_equal(buf_slice(&whole), buf_slice(&around)));
}

int main(void)
{
    around_a_value(0, 0);
    around_a_value(1, 0);
    around_a_value(0, 1);
    directly("four");
    directly("longer");
    through_the_wire("four", 2);
    through_the_wire("longer", 2);
    through_the_wire("four", 3);
    return 0;
}
"""


def a_new_field_is_one_line_of_the_schema():
    """It is packed, checked, unpacked and copied; in a direct message also by the direct way."""
    with tempfile.TemporaryDirectory() as folder:
        out = Path(folder, "proto")
        out.mkdir()
        schemas = [out / f"{name}.proto" for name in ("ring", "quoit", "peer")]
        for path in schemas:
            path.write_text((ROOT / "proto" / path.name).read_text().replace(
                "message JobRequest {\n", "message JobRequest {\n  bytes note = 98; // @text(4)\n"
                "  repeated bytes tags = 99; // @max(2)\n"
                "  repeated bool bits = 97; // @max(2)\n").replace(
                "}\nmessage GetResult",
                "  bytes hint = 99; // @text(4)\n  bytes owner = 9; // @id @optional\n"
                "}\nmessage GetResult").replace(
                "  oneof op {", "  fixed32 late = 2047;\n  oneof op {").replace(
                "  oneof result {", "  fixed32 early = 7;\n  uint64 late = 99;\n  oneof result {"))
        (out / "main.c").write_text(PROGRAM)
        subprocess.run([sys.executable, "-B", gen_wire.__file__, out, *schemas], check=True)
        subprocess.run(["protoc", f"--proto_path={out}", f"--c_out={out}", *schemas], check=True)
        sources = [*out.glob("*.c"), *ROOT.glob("proto/wire/wire*.c"),
                   *(ROOT / f"proto/{name}.c" for name in
                     ("base/err", "base/slice", "bucket_definition", "redis_collection",
                      "level", "scan_bounds", "wire/frame",
                      "wire/message_tables"))]
        subprocess.run([*shlex.split(os.environ.get("CC", "cc")), "-D_GNU_SOURCE", "-I", folder,
                        "-I", ROOT, "-isystem", out, *sources, "-lprotobuf-c", "-o", out / "main"],
                       check=True)
        told = subprocess.run([out / "main"], capture_output=True, text=True, check=True).stdout
    equal(told.splitlines(),
          ["gap 5 0", "gap 0 1", "gap 0 1", "4 7 5", "declined", "four 2 b 01",
           "the request is malformed: note is too long, or is not printable ASCII",
           "the request is malformed: tags has too many entries"])


if __name__ == "__main__":
    main([marks_are_taken_from_a_comment_and_from_its_next_lines,
          a_mistake_is_refused_with_its_line,
          a_oneof_must_say_which_field_is_sent,
          a_local_value_shares_no_number_with_one_that_is_sent,
          a_direct_message_has_only_what_its_codec_can_do,
          messages_of_one_name_share_their_members,
          a_new_field_is_one_line_of_the_schema], [])

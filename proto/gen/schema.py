"""Reads the schemas, with the marks in their comments. README.md says what each mark means.

This file knows no C. It reads the part of protobuf's language that the schemas use, one declaration
on each line, and refuses everything else with the file and the line. protoc checks the rest.
"""
from __future__ import annotations

import re
from dataclasses import dataclass, field
from pathlib import Path

NUMBERS = {"bool", "uint32", "uint64", "fixed32", "fixed64", "sint64"}

# Where each mark may stand.
MARKS = {
    "Schema": {"include"},
    "Enum": {"enum", "last"},
    "Value": {"as"},
    "Message": {"struct", "extra", "when", "hand", "direct", "rules"},
    "Oneof": {"by", "last", "unless"},
    "Local": {"local", "check"},
    "Field": {"max", "min", "text", "id", "size", "check", "unknown", "or", "ascending", "len",
              "as", "type", "count", "per", "inline", "pointer", "none",
              "when", "always", "optional", "secret", "no_extra", "is", "hand", "rules"},
}
# Marks that may stand without an argument, and the arguments of those that have only a few.
BARE = {"id", "ascending", "inline", "pointer", "none", "when", "always", "optional", "secret",
        "no_extra", "hand", "direct"}
CHOICES = {"unknown": {"zero", "kept", "highest", "unsupported"}, "hand": {"", "read", "write"}}


class SchemaError(Exception):
    """A mistake in a schema. The text begins with its file and line."""


@dataclass
class Item:
    name: str
    place: str  # "quoit.proto:12"
    comment: str = ""  # without the marks
    marks: dict[str, str] = field(default_factory=dict)  # name -> argument, or ""

    def wrong(self, why: str) -> SchemaError:
        return SchemaError(f"{self.place}: {self.name}: {why}")

    def by_hand(self, direction: str) -> bool:
        """Whether C that is written by hand takes part in the direction "read" or "write"."""
        return "none" in self.marks or self.marks.get("hand") in ("", direction)


@dataclass
class Value(Item):
    number: int = 0


@dataclass
class Local(Item):
    """A member or an enum's value that is not sent. Its name is its declaration."""
    oneof: Oneof | None = None


@dataclass
class Enum(Item):
    package: str = ""
    values: list[Value] = field(default_factory=list)
    locals: list[Local] = field(default_factory=list)


@dataclass
class Oneof(Item):
    pass


@dataclass
class Field(Item):
    type_name: str = ""
    number: int = 0
    repeated: bool = False
    oneof: Oneof | None = None
    message: Message | None = None  # the type, if it is a message
    enum: Enum | None = None  # the type, if it is an enum


@dataclass
class Message(Item):
    package: str = ""
    fields: list[Field] = field(default_factory=list)
    locals: list[Local] = field(default_factory=list)
    oneof: Oneof | None = None

    def by_hand(self, direction: str) -> bool:
        return super().by_hand(direction) or any(f.by_hand(direction) for f in self.fields)


@dataclass
class Schema(Item):
    package: str = ""
    enums: list[Enum] = field(default_factory=list)
    messages: list[Message] = field(default_factory=list)


def take_comment(item: Item, text: str) -> None:
    """Adds one line of comment: its marks to item.marks, its words to item.comment."""
    while found := re.search(r"(?:^|\s)@(\w+)", text):
        name, end, argument = found[1], found.end(), ""
        if text[end:end + 1] == "(":
            close = next((i for i in range(end + 1, len(text) + 1)
                          if text.count("(", end, i) == text.count(")", end, i)), None)
            if close is None:
                raise item.wrong(f"@{name} lacks its closing parenthesis")
            argument, end = text[end + 1:close - 1], close
        if name not in MARKS[type(item).__name__]:
            raise item.wrong(f"@{name} is no mark for this kind of line")
        if not argument and name not in BARE:
            raise item.wrong(f"@{name} needs an argument")
        if argument not in CHOICES.get(name, {argument}):
            raise item.wrong(f"@{name} does not take '{argument}'")
        item.marks[name] = argument
        text = text[:found.start()] + text[end:]
    if found := re.search(r"[^\w\s]@(\w+)", text):
        raise item.wrong(f"@{found[1]} needs a blank before it")
    item.comment = " ".join((item.comment + " " + text).split())


class Reader:
    """Reads one file, line by line."""

    def __init__(self, name: str) -> None:
        self.schema = Schema(name, name + ".proto")
        self.inside: Enum | Message | None = None
        self.oneof: Oneof | None = None
        self.last: Item | None = None  # a comment that is indented further goes on with its own
        self.indent = 0  # of self.last
        self.above: list[str] = []  # lines of comment that wait for the next declaration

    def line(self, place: str, line: str) -> None:
        code, _, comment = (part.strip() for part in line.partition("//"))
        indent = len(line) - len(line.lstrip())
        if not code and self.last and comment and indent > self.indent + 2:
            take_comment(self.last, comment)
        elif not code and not comment.startswith("@local("):
            if re.search(r"(^|\W)@\w", comment):
                raise SchemaError(f"{place}: a mark must stand behind its declaration, or below "
                                  "that in the column of comments")
            self.above = self.above + [comment] if line.strip() else []
        else:
            self.last = self.declaration(place, code) if code else self.local(place)
            for text in self.above + [comment] if self.last else []:
                take_comment(self.last or self.schema, text)
            if isinstance(self.last, Local):
                self.last.name = self.last.marks["local"]
            self.indent, self.above = indent, []

    def local(self, place: str) -> Local:
        local = Local("@local", place, oneof=self.oneof)
        if not self.inside:
            raise local.wrong("stands outside a message")
        self.inside.locals.append(local)
        return local

    def declaration(self, place: str, code: str) -> Item | None:
        if self.inside is None:
            return self.at_top(place, code)
        if code == "}":
            self.inside, self.oneof = self.inside if self.oneof else None, None
            return None
        if isinstance(self.inside, Enum):
            if found := re.fullmatch(r"(\w+) = (\d+);", code):
                self.inside.values.append(Value(found[1], place, number=int(found[2])))
                return self.inside.values[-1]
        elif code.startswith("reserved "):
            return None
        elif (found := re.fullmatch(r"oneof (\w+) {", code)) and not self.inside.oneof:
            self.oneof = self.inside.oneof = Oneof(found[1], place)
            return self.oneof
        elif found := re.fullmatch(r"(repeated )?([\w.]+) (\w+) = (\d+)( \[packed = true])?;",
                                   code):
            self.inside.fields.append(
                Field(found[3], place, type_name=found[2].split(".")[-1], number=int(found[4]),
                      repeated=bool(found[1]), oneof=self.oneof))
            return self.inside.fields[-1]
        raise SchemaError(f"{place}: the generator does not understand '{code}'")

    def at_top(self, place: str, code: str) -> Item | None:
        if code.startswith(("syntax ", "option ", "import ")):
            return None
        if found := re.fullmatch(r"package ([\w.]+);", code):
            self.schema.package = found[1]
            return self.schema
        if found := re.fullmatch(r"enum (\w+) {", code):
            self.inside = Enum(found[1], place, package=self.schema.package)
            self.schema.enums.append(self.inside)
            return self.inside
        if found := re.fullmatch(r"message (\w+) {(})?", code):
            message = Message(found[1], place, package=self.schema.package)
            self.schema.messages.append(message)
            self.inside = None if found[2] else message
            return message
        raise SchemaError(f"{place}: the generator does not understand '{code}'")


def is_bounded(message: Message, f: Field) -> bool:
    """A column of a list of structs is as long as the first one."""
    rows, is_column, _ = f.marks.get("as", "").partition("[]")
    if is_column:
        f = next(g for g in message.fields if g.marks.get("as", "").startswith(rows + "[]"))
    return bool({"max", "len", "none"} & f.marks.keys())


def check_field(message: Message, f: Field) -> None:
    if not (f.message or f.enum or f.type_name in NUMBERS or f.type_name == "bytes"):
        raise f.wrong(f"the type {f.type_name} is not known, or is defined further down")
    if f.repeated and not is_bounded(message, f):
        raise f.wrong("a list needs @max or @len, so that nobody can send one without end")
    is_bytes, is_number = f.type_name == "bytes", f.type_name in NUMBERS
    is_array = "id" in f.marks or "size" in f.marks
    fits = {
        "text": is_bytes, "id": is_bytes, "optional": is_array,
        "size": is_bytes and (not f.repeated or "type" in f.marks),
        "min": f.repeated or not (is_bytes or f.message), "max": f.repeated or not f.message,
        "or": not (is_bytes or f.message), "unknown": f.enum,
        "pointer": f.message and not f.repeated, "no_extra": f.message and not f.repeated,
        "always": f.message and not f.repeated, "is": f.oneof,
        "rules": f.message and not f.repeated,
        "len": f.repeated, "count": f.repeated, "per": f.repeated and is_number,
        "ascending": f.repeated and f.type_name in ("uint32", "fixed32"),
        "inline": f.repeated and (is_number or is_array),  # its entries point to nothing
    }
    for mark in f.marks:
        if not fits.get(mark, True):
            raise f.wrong(f"@{mark} does not go with this type")
        if f.oneof and mark not in ("as", "is", "when", "pointer"):
            raise f.wrong(f"@{mark} does not go with a member of a oneof")
    if "type" in f.marks and is_number and not f.repeated and "max" not in f.marks:
        raise f.wrong("@type needs @max, so that the number fits")
    if f.oneof and not f.message:
        raise f.wrong("a member of a oneof must be a message")
    if f.oneof and "by" not in f.oneof.marks:
        raise f.oneof.wrong("a oneof needs @by")


def check_enum(enum: Enum) -> None:
    for local in enum.locals:
        if any(local.name.endswith(f"= {value.number}") for value in enum.values):
            raise local.wrong("a value that is sent has this number too")


def read(texts: dict[str, str]) -> list[Schema]:
    """Reads schemas by name and text. A message must stand above those that use it, which also
    rules out a message that holds itself."""
    schemas = []
    messages: dict[str, Message] = {}
    enums: dict[str, Enum] = {}
    for name, text in texts.items():
        reader = Reader(name)
        for number, line in enumerate(text.splitlines(), 1):
            reader.line(f"{name}.proto:{number}", line)
        schemas.append(reader.schema)
        for enum in reader.schema.enums:
            check_enum(enum)
            enums[enum.name] = enum
        for message in reader.schema.messages:
            for f in message.fields:
                f.message, f.enum = messages.get(f.type_name), enums.get(f.type_name)
                check_field(message, f)
            if messages.setdefault(message.name, message) is not message:
                raise message.wrong("another message has this name")
    return schemas


def read_files(paths: list[Path]) -> list[Schema]:
    return read({path.stem: path.read_text(encoding="utf-8") for path in paths})

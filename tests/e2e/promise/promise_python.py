"""promise_python: prints the public interface of the Python package on PYTHONPATH as JSON: its
names, the bases and members of its classes, and the parameters of whatever can be called."""

import dataclasses
import importlib.util
import inspect
import json
from collections.abc import Iterator
from typing import Any

MODULES = "quoit", "quoit.aio", "quoit.testing", "quoit.dbapi"
PROTOCOLS = ("__init__", "__enter__", "__aenter__", "__iter__", "__aiter__", "__getitem__",
             "__len__")


def parameters(name: str, function: Any) -> Iterator[str]:
    """A new optional parameter changes none of these lines, unless it displaces another."""
    required = []
    for place, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield f"{name} takes {parameter.name} in place {place}"
        if parameter.kind != parameter.POSITIONAL_ONLY:
            yield f"{name} takes {parameter.name}"
        if isinstance(parameter.default, (bool, int, float, str, bytes, type(None))):
            yield f"{name} has the default {parameter.name}={parameter.default!r}"
        elif parameter.default is parameter.empty and "*" not in str(parameter)[0]:
            required.append(parameter.name)
    yield f"{name} requires {required}"
    yield f"{name} is {'async' if inspect.iscoroutinefunction(function) else 'blocking'}"


def describe(name: str, thing: Any) -> Iterator[str]:
    yield name
    if inspect.isfunction(thing):
        yield from parameters(name, thing)
    elif inspect.isclass(thing):
        yield from (f"{name} is a {base.__name__}" for base in thing.__mro__
                    if "._" not in base.__module__)
        if dataclasses.is_dataclass(thing):
            yield from (f"{name}.{field.name}" for field in dataclasses.fields(thing))
        for member, value in inspect.getmembers(thing):
            if not member.startswith("_") or member in PROTOCOLS:
                yield f"{name}.{member}"
                if inspect.isfunction(value):
                    yield from parameters(f"{name}.{member}", value)


def own_names(module: Any) -> list[str]:
    """For a module without __all__: its public names that it has not imported."""
    return [name for name, thing in vars(module).items()
            if not name.startswith("_") and not inspect.ismodule(thing)
            and getattr(thing, "__module__", module.__name__) == module.__name__]


def interface() -> Iterator[str]:
    for module in map(importlib.import_module, filter(importlib.util.find_spec, MODULES)):
        for name in getattr(module, "__all__", None) or own_names(module):
            yield from describe(f"{module.__name__}.{name}", getattr(module, name))


if __name__ == "__main__":
    print(json.dumps(sorted(set(interface()))))

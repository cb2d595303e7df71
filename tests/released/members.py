"""The public members of the classes that a release exports, with their arguments.

A member is a method, a property, a field or an attribute that the class's own code assigns to `self`. Inherited
ones count if Mythos defines them. To record those of a release, put its `src` first on the path:

    python tests/released/members.py tests/golden/released/VERSION > tests/golden/released/VERSION/members.json
"""

import ast
import functools
import importlib
import inspect
import json
import sys
from pathlib import Path

PROTOCOLS = {
    "__aenter__", "__aexit__", "__aiter__", "__bool__", "__call__", "__contains__", "__enter__", "__exit__",
    "__getitem__", "__iter__", "__len__",
}  # fmt: skip
"""Special methods that callers use through syntax."""

VALUE = "value"


def members(kind):
    """Return `VALUE` for what is read, and for a method how it is called: [manner, parameters]."""
    own_classes = [base for base in kind.__mro__ if base.__module__.startswith("mythos")]

    described = {}
    for base in reversed(own_classes):
        described |= dict.fromkeys(_declared_attributes(base), VALUE)
        described |= {name: _describe(member) for name, member in vars(base).items()}

    return {name: described[name] for name in sorted(described) if name[0] != "_" or name in PROTOCOLS}


def _describe(member):
    is_static = isinstance(member, staticmethod)
    is_on_class = isinstance(member, staticmethod | classmethod)
    function = member.__func__ if is_on_class else member
    if not inspect.isfunction(function):
        return VALUE

    parameters = list(inspect.signature(function).parameters.values())
    if not is_static:
        del parameters[0]

    manner = "async" if inspect.iscoroutinefunction(function) else "plain"
    if is_on_class:
        manner += " on the class"
    return [manner, [[one.name, one.kind.name.lower(), one.default is not one.empty] for one in parameters]]


def _declared_attributes(kind):
    """Return the names that a class annotates, or that its methods assign to `self`."""
    definition = _class_definitions(kind.__module__).get(kind.__name__)
    nodes = ast.walk(definition) if definition else ()
    assigned = {node.attr for node in nodes if _is_assigned_to_self(node)}
    return assigned | vars(kind).get("__annotations__", {}).keys()


def _is_assigned_to_self(node):
    is_assigned = isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
    return is_assigned and isinstance(node.value, ast.Name) and node.value.id == "self"


@functools.cache
def _class_definitions(module):
    tree = ast.parse(inspect.getsource(sys.modules[module]))
    return {node.name: node for node in tree.body if isinstance(node, ast.ClassDef)}


def of_module(module, names):
    """Return the members of each class among these names of a module."""
    loaded = importlib.import_module(module)
    exported = {name: getattr(loaded, name, None) for name in names}
    return {name: members(value) for name, value in exported.items() if inspect.isclass(value)}


def broken(released, now, broken_call):
    """Yield a sentence for each member of one class that is gone, or is used in another way."""
    for name, old in released.items():
        new = now.get(name)
        if new is None:
            yield f"{name}: gone"
        elif VALUE in (old, new):
            if old != new:
                yield f"{name}: was {'read' if old == VALUE else 'called'}, and is not now"
        elif not new[0].startswith(old[0]):
            yield f"{name}: was {old[0]}, is {new[0]}"
        elif name not in PROTOCOLS or len(old[1]) != len(new[1]):  # syntax passes arguments by position
            yield from (f"{name}: {problem}" for problem in broken_call(old[1], new[1]))


def promised_names(release):
    """Return the names of each module that a release's folder promises, with their parameters."""
    promised = json.loads((release / "surface.json").read_bytes())["names"]

    if (release / "taught.json").exists():
        for module, names in json.loads((release / "taught.json").read_bytes()).items():
            promised[module] = promised.get(module, {}) | names

    return promised


if __name__ == "__main__":
    lines = []
    for module, names in sorted(promised_names(Path(sys.argv[1])).items()):
        for name, described in of_module(module, names).items():
            lines.append(f" {json.dumps(f'{module}.{name}')}: {json.dumps(described, separators=(',', ':'))}")
    print("{\n" + ",\n".join(lines) + "\n}")

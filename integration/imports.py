#!/usr/bin/env python3
"""Fails if imports form a cycle, or if a crate uses files of a later top-level folder. Compiles nothing.

Rust: at each level of a crate's module tree, sibling modules, each with its submodules, must not depend on each other
in a cycle. A re-exported name counts where it is defined. As in Rust's own privacy rules, a submodule is part of its
parent, and may use what the parent defines. TypeScript and Python: files must not form a cycle, not even through
types. Tests are exempt.
"""

import ast
import os
import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from pathlib import Path

LAYERS = ["protocol", "config", "actors", "node", "integration"]

Sources = dict[str, str]
Name = tuple[str, ...]
# The importer, what it imports, and where.
Edge = tuple[str, str, str]

RUST_TOKEN = re.compile(
    r"""//[^\n]*|/\*.*?\*/|b?r(\#*)".*?"\1|"(?:\\.|[^"\\])*"|'(?:\\.[^']*|[^'\\])'|(\w+|::|\S)""", re.DOTALL
)
TEST_ONLY = ["#", "[", "cfg", "(", "test", ")", "]"]


def place(file: str, text: str, offset: int) -> str:
    return file + ":" + str(text.count("\n", 0, offset) + 1)


def beside(file: str, path: str) -> str:
    return os.path.normpath(os.path.join(os.path.dirname(file), path))


def end_of_item(tokens: list[str], at: int) -> int:
    """The index after the item, statement or field that starts at `at`."""
    depth = 0
    while True:
        depth += (tokens[at] in "([{") - (tokens[at] in ")]}")
        if depth < 0:
            return at
        at += 1
        if depth == 0 and tokens[at - 1] in ";,}":
            return at


def read_paths(tokens: list[str], at: int, path: Name = ()) -> tuple[list[tuple[Name, str]], int]:
    """Reads a path or a `use` tree. Returns each path with its local name, and the index after them."""
    while tokens[at + 1] == "::":
        path, at = (*path, tokens[at]), at + 2
    if tokens[at] != "{":
        path = path if tokens[at] == "self" else (*path, tokens[at])
        return ([(path, tokens[at + 2])], at + 3) if tokens[at + 1] == "as" else ([(path, path[-1])], at + 1)
    paths, at = [], at + 1
    while tokens[at] != "}":
        more, at = read_paths(tokens, at, path)
        paths += more
        at += tokens[at] == ","
    return paths, at + 1


class Crate:
    def __init__(self, sources: Sources, root: str) -> None:
        self.sources = sources
        self.folder = os.path.dirname(root)
        self.modules: set[Name] = set()
        self.items: set[Name] = set()
        self.imports: dict[Name, list[Name]] = defaultdict(list)
        self.uses: list[tuple[Name, Name, str]] = []
        self.read(root, ())

    def read(self, file: str, module: Name) -> None:
        text = self.sources[file]
        matches = [match for match in RUST_TOKEN.finditer(text) if match[2]]
        tokens = [match[2] for match in matches]
        scopes, at = [(module, len(tokens))], 0
        while at < len(tokens) - 1:
            module = next(name for name, end in reversed(scopes) if at < end)
            self.modules.add(module)
            token, following = tokens[at : at + 2]
            if token == "#" and tokens[at : at + len(TEST_ONLY)] == TEST_ONLY:
                at = end_of_item(tokens, at)
            elif token == "use" or (following == "::" and token.isidentifier()):
                where = place(file, text, matches[at].start())
                paths, at = read_paths(tokens, at + (token == "use"))
                for path, name in paths:
                    self.uses.append((module, path, where))
                    if token == "use":
                        self.imports[(*module, name)].append(path)
            else:
                if token in ("struct", "enum", "trait", "type", "fn", "const", "static"):
                    self.items.add((*module, following))
                elif token == "mod" and tokens[at + 2] == "{":
                    scopes.append(((*module, following), end_of_item(tokens, at)))
                elif token == "mod":
                    stem = os.path.join(self.folder, *module, following)
                    for child in self.sources.keys() & {f"{stem}.rs", f"{stem}/mod.rs"}:
                        self.read(child, (*module, following))
                at += 1

    def resolve(self, module: Name, path: Name, seen: tuple[Name, ...] = ()) -> Name | None:
        """The module that defines what `path` means in `module`, if it is in this crate."""
        if not path or path[0] == "*":
            return module
        name, rest = (*module, path[0]), path[1:]
        relative = {"crate": (), "self": module, "super": module[:-1]}
        if path[0] in relative or name in self.modules:
            inner = relative.get(path[0], name)
            found = self.resolve(inner, rest, seen)
            return inner if found is None else found
        if name in seen:
            return None
        candidates = [(*target, *rest) for target in self.imports[name]]
        if candidates:
            return self.resolve(module, candidates[0], (*seen, name))
        if name in self.items:
            return module
        for glob in self.imports[(*module, "*")]:
            source = self.resolve(module, glob, (*seen, name))
            if source is not None and (found := self.resolve(source, path, (*seen, name))) is not None:
                return found
        return None

    def edges(self) -> Iterator[Edge]:
        for module, path, where in self.uses:
            target = self.resolve(module, path) or ()
            for depth, (one, other) in enumerate(zip(module, target, strict=False)):
                if one != other:
                    parent = os.path.join(self.folder, *module[:depth])
                    yield f"{parent}/{one}", f"{parent}/{other}", f"{where} {'::'.join(path)}"
                    break


def typescript_edges(sources: Sources, file: str) -> Iterator[Edge]:
    for match in re.finditer(r'\b(?:from |import[ (])"(\.[^"]*)\.[jt]sx?"', sources[file]):
        for target in sources.keys() & {beside(file, match[1] + ending) for ending in (".ts", ".tsx")}:
            yield file, target, place(file, sources[file], match.start())


def python_edges(sources: Sources, file: str) -> Iterator[Edge]:
    """Follows relative imports, which are the only ones within the package."""
    for node in ast.walk(ast.parse(sources[file])):
        if isinstance(node, ast.ImportFrom) and node.level:
            stem = beside(file, "../" * (node.level - 1) + (node.module or "").replace(".", "/"))
            for alias in node.names:
                choices = (f"{stem}/{alias.name}.py", f"{stem}.py", f"{stem}/__init__.py")
                yield file, next((one for one in choices if one in sources), stem), f"{file}:{node.lineno}"


def edges(sources: Sources) -> Iterator[Edge]:
    for file in sources:
        if file.endswith(("/lib.rs", "/src/main.rs")):
            yield from Crate(sources, file).edges()
        elif file.endswith((".ts", ".tsx")):
            yield from typescript_edges(sources, file)
        elif file.endswith(".py") and "/src/" in file:
            yield from python_edges(sources, file)


def cycles(sources: Sources) -> Iterator[str]:
    graph: dict[str, dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
    for importer, imported, where in edges(sources):
        graph[importer][imported].append(where)
    while True:
        try:
            return TopologicalSorter(graph).prepare()
        except CycleError as error:
            cycle = error.args[1][::-1]
        steps = list(pairwise(cycle))
        lines = [f"\n  {where}" for one, other in steps for where in graph[one][other][:3]]
        yield f"import cycle; move what they share into its own file: {' -> '.join(cycle)}{''.join(lines)}"
        # Look for further cycles without the weakest link of this one.
        one, other = min(steps, key=lambda step: len(graph[step[0]][step[1]]))
        del graph[one][other]


def layer_violations(sources: Sources) -> Iterator[str]:
    """Finds embedded files, `#[path]` modules and dependencies that come from a later folder."""
    crates = dict(re.findall(r'^(\S+) = \{ path = "(.*?)"', sources.get("Cargo.toml", ""), re.MULTILINE))
    reference = re.compile(r'(?:include(?:_str|_bytes)?!\([^";]*|path = )"(.*?)"|\n([\w-]+)(?:\.| = \{ )workspace')
    for file, text in sources.items():
        layer = file.split("/")[0]
        if layer in LAYERS and file.endswith((".rs", ".toml")):
            for match in reference.finditer(text):
                target = beside(file, match[1]) if match[1] else crates.get(match[2], "")
                if target.split("/")[0] in LAYERS[LAYERS.index(layer) + 1 :]:
                    yield f"{place(file, text, match.end())}: {layer}/ must not use {target}; move it, or pass it in"


def problems(sources: Sources) -> list[str]:
    return [*cycles(sources), *layer_violations(sources)]


def source_files() -> Iterator[str]:
    yield "Cargo.toml"
    for layer in LAYERS:
        for folder, folders, files in os.walk(layer):
            folders[:] = sorted(set(folders) - {"node_modules", "dist", "target", ".venv"})
            yield from (f"{folder}/{file}" for file in sorted(files) if re.search(r"\.(rs|tsx?|py|toml)$", file))


if __name__ == "__main__":
    os.chdir(Path(__file__).parents[1])
    sys.exit("\n".join(problems({file: Path(file).read_text("utf-8") for file in source_files()})) or 0)

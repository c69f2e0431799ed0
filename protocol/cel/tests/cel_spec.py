"""Prints the applicable cases of google/cel-spec as [name, rule, record, is_error], and counts the others by kind.

A case's kind follows from its text alone. This script never sees a result.
"""

import ast
import json
import os
import re
import sys
from collections import Counter, defaultdict
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

Message = defaultdict[str, list[Any]]
QUOTED = r""""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'"""
TOKEN = re.compile(rf"#.*|((?:(?:{QUOTED})\s*)+|\[[^\]]*\]|[\w.+-]+|[{{}}<>])")
TEXT = re.compile(rf"""(?s)'''.*?'''|"{{3}}.*?"{{3}}|{QUOTED}""")
NUMBER = r"(?<![\w.])\d*\.?\d+(?:[eE][+-]?\d+)?"


def parse(tokens: Iterator[str]) -> Message:
    message: Message = defaultdict(list)
    while (name := next(tokens, "}")) not in "}>":
        token = next(tokens)
        message[name].append(parse(tokens) if token in "{<" else token)
    return message


def text(token: str) -> str:
    """Escapes stand for bytes, except those of Unicode."""

    def unescape(match: re.Match[bytes]) -> bytes:
        character: str = "?" if match[0] == rb"\?" else ast.literal_eval(f'"{match[0].decode()}"')
        return character.encode("utf-8" if match[0][1] in b"uU" else "latin-1")

    joined = "".join(piece[1:-1] for piece in re.findall(QUOTED, token)).encode()
    return re.sub(rb"\\(?:x\w{2}|u\w{4}|U\w{8}|[0-7]{1,3}|.)", unescape, joined).decode()


def expression(value: Message, record: list[str]) -> str:
    """Texts and numbers are passed in the record, so that literals are not compared with themselves."""
    [(kind, [inner])] = value.items()
    if kind == "list_value":
        return "[" + ", ".join(expression(item, record) for item in inner["values"]) + "]"
    if kind == "map_value":
        pairs = ([expression(entry[part][0], record) for part in ("key", "value")] for entry in inner["entries"])
        return "{" + ", ".join(map(": ".join, pairs)) + "}"
    if kind in ("null_value", "bool_value"):
        return "null" if kind == "null_value" else str(inner).lower()
    record.append(text(inner) if kind == "string_value" else inner)
    return f"{'string' if kind == 'string_value' else 'decimal'}(self[{len(record) - 1}])"


def left_out(file: str, case: Message) -> str | None:
    source, data = text(case["expr"][0]), json.dumps([case[part] for part in ("value", "bindings", "type_env")])
    code, errors = TEXT.sub("''", source), json.dumps(case["eval_error"])
    numbers = [Decimal(number) for number in re.findall(NUMBER, source if "double(" in code else code)]
    names = [text(binding["key"][0]) for binding in case["bindings"]]
    kinds = {
        "extension libraries": file.endswith("_ext") or file in ("optionals", "macros2"),
        "protocol buffers": file in ("enums", "proto2", "proto3", "wrappers")
        or re.search(r"\w\s*\{|google\.protobuf|TestAllTypes", re.sub(r"\bin\b", "?", code))
        or "object_value" in data,
        "types as values, and deduced types": file == "type_deduction" or "type(" in code or "type_value" in data,
        "namespaces": case["container"] or any("." in name for name in names),
        "bytes": re.search(r"(?i)\b(b|br|rb)''|bytes\(", code) or "bytes_value" in data,
        "unsigned integers": re.search(r"\b(\d+|0x\w+)[uU]\b|uint\(", code) or "uint64_value" in data,
        "parts of times, and bool()": re.search(r"\.get[A-Z]|\bbool\(", code),
        "infinity and NaN": re.search(r"(?i)/ ?-?0\.0|'(nan|-?inf\w*)'", source) or re.search(r'(?i)"-?inf', data),
        "numbers beyond 38 digits": any(one and not -38 <= one.adjusted() < 38 for one in numbers),
        "floats of 2^53 and more": re.search(r"\d\.\d|double\(", code) and any(one >= 2**53 for one in numbers),
        "% of floats, which CEL lacks": re.search(r"\.\d+ %", code),
        "overflow of 64-bit integers": re.search("overflow|range", errors)
        and not re.search("timestamp|duration|\\[", code),
        "values with the type checker off": case["disable_check"] == ["true"] and not case["eval_error"],
    }
    return next((kind for kind, applies in kinds.items() if applies), None)


def main() -> None:
    cases = []
    counts: Counter[str] = Counter()
    for path in sorted(Path(os.environ["TEST_CEL_SPEC"], "tests/simple/testdata").glob("*.textproto")):
        sections = parse(filter(None, TOKEN.findall(path.read_text("utf-8"))))["section"]
        for case in (case for section in sections for case in section["test"]):
            if kind := left_out(path.stem, case):
                counts[kind] += 1
                continue
            record: list[str] = []
            source, is_error = text(case["expr"][0]), bool(case["eval_error"] or case["any_eval_errors"])
            expected = expression(case["value"][0], record) if case["value"] else "true"
            rule = f"size([{source}\n]) == 1" if is_error else f"({source}\n) == {expected}"
            for binding in case["bindings"]:
                rule = f"[{expression(binding['value'][0]['value'][0], record)}].all({text(binding['key'][0])}, {rule})"
            cases.append([f"{path.stem}/{text(case['name'][0])}", rule, record, is_error])
    for kind, count in counts.most_common():
        print(f"{count:5} left out: {kind}", file=sys.stderr)
    print(json.dumps(cases))


main()

"""Tests of imports.py."""

import unittest

from imports import problems


def crate(source: str) -> list[str]:
    """The problems of a crate in which `a` uses `b`, and `b` has this source."""
    return problems(
        {
            "src/lib.rs": "mod a; mod b; pub use self::a::{A as Renamed, inner::*}; struct Shared;",
            "src/a/mod.rs": "pub mod inner;\nuse crate::b::B; pub struct A;",
            "src/a/inner.rs": "pub struct Inner;",
            "src/b.rs": source,
        }
    )


class Imports(unittest.TestCase):
    def test_rust_cycle_is_reported_with_its_lines(self) -> None:
        for source in [
            "use crate::{Shared, a::{self, A}};",
            "fn f() { super::a::A::new::<u8>(); }",
            "use crate::Renamed;",
            "use crate::Inner;",
            "mod deep { use super::super::a::inner::Inner; }",
            "#[cfg(test)] mod tests; const QUOTE: char = '\"'; fn f<'a>(_: &'a crate::a::A) { \"\"; }",
        ]:
            with self.subTest(source):
                [problem] = crate("\n\n" + source)
                for part in ("src/a -> src/b", "src/a/mod.rs:2", "src/b.rs:3"):
                    self.assertIn(part, problem)

    def test_rust_cycle_below_the_top_level(self) -> None:
        [problem] = crate("mod x { use super::y::Y; } mod y { use super::x::X; }")
        self.assertIn("src/b/x -> src/b/y", problem)

    def test_comments_strings_tests_and_other_crates_make_no_cycle(self) -> None:
        for source in [
            "/// [`crate::a`]\nuse other::a::A;",
            'const TEXT: &str = r#"" crate::a::A"#;',
            "#[cfg(test)] mod tests { use crate::a::A; }",
            "use crate::Shared;",
        ]:
            self.assertEqual(crate(source), [], source)

    def test_typescript_cycle_through_a_type(self) -> None:
        [problem] = problems({"a.ts": 'export * from "./ui/b.js";', "ui/b.tsx": '\nimport type { A } from "../a.js";'})
        self.assertIn("ui/b.tsx:2", problem)

    def test_python_cycle_through_a_late_import(self) -> None:
        [problem] = problems({"p/src/a.py": "from .x import b", "p/src/x/b.py": "def f():\n from ..a import A"})
        self.assertIn("p/src/x/b.py:2", problem)

    def test_only_earlier_folders_may_be_used(self) -> None:
        for file, source in [
            ("actors/a.rs", 'include_bytes!("../FOLDER/x")'),
            ("actors/a.rs", 'include_str!(concat!("../FOLDER/", $name))'),
            ("actors/a.rs", '#[path = "../FOLDER/x.rs"] mod x;'),
            ("actors/Cargo.toml", "[dependencies]\nx.workspace = true"),
        ]:
            for folder, count in ("node", 1), ("config", 0):
                sources = {"Cargo.toml": f'x = {{ path = "{folder}/x" }}', file: source.replace("FOLDER", folder)}
                self.assertEqual(len(problems(sources)), count, sources)


if __name__ == "__main__":
    unittest.main()

"""Cycles between directories, and the dependencies between files from which they are derived."""

import unittest

import rust
from cycles import cycles, findings
from modules import Crate


def told(sources):
    arrows = Crate(sources).arrows()
    return [[f"{file} uses {', '.join(sorted(arrows[file][to]))} of {to}" for file, to in zip(way, way[1:] + way[:1])]
            for way in cycles(arrows)]


class Directories(unittest.TestCase):
    def test_files_within_a_directory_may_use_each_other(self):
        sources = {"lib.rs": "mod a;", "a.rs": "mod x;\nmod y;\npub struct A(x::X);",
                   "a/x.rs": "pub struct X(super::A, super::y::Y);", "a/y.rs": "pub struct Y(super::x::X);"}
        self.assertTrue(told(sources))
        self.assertEqual(list(findings("x", sources)), [])

    def test_directories_form_a_cycle_although_their_files_do_not(self):
        for parent, path in [("", "crate"), ("p/", "crate::p")]:
            sources = {"lib.rs": "mod p;", "p.rs" if parent else "lib.rs": "mod a;\nmod b;",
                       f"{parent}a.rs": "mod x;\npub struct A;", f"{parent}a/x.rs": f"use {path}::b::B;",
                       f"{parent}b/mod.rs": "mod y;\npub struct B;", f"{parent}b/y.rs": f"use {path}::a::A;"}
            self.assertEqual(told(sources), [])
            (found,) = findings("x", sources)
            self.assertIn(f"{parent}a/ -> {parent}b/ -> {parent}a/", found)
            self.assertIn(f"{parent}b/y.rs uses A of {parent}a.rs", found)
            self.assertEqual(list(findings("x", {**sources, f"{parent}b/y.rs": ""})), [])

    def test_the_gateway_has_no_loose_files(self):
        sources = {"lib.rs": "mod a;\nmod b;", "a.rs": "mod x;", "a/x.rs": "", "b.rs": ""}
        self.assertEqual(list(findings("gateway", sources)), ["crates/gateway: move b.rs into the directory of its subject"])
        self.assertEqual(list(findings("store", sources)), [])


class FileDependencies(unittest.TestCase):
    def assert_cycle(self, sources, *parts):
        found = told(sources)
        self.assertEqual(len(found), 1, found)
        for part in parts:
            self.assertIn(part, found[0])

    def test_a_parent_that_uses_what_uses_it(self):
        self.assert_cycle(
            {"lib.rs": "mod a;\npub struct S;\nfn f() { a::g(); }", "a.rs": "use crate::S;\npub fn g() -> S { S }"},
            "a.rs uses S of lib.rs",
            "lib.rs uses g of a.rs",
        )

    def test_a_parent_that_declares_and_re_exports(self):
        sources = {"lib.rs": "mod a;\nmod b;\npub use a::S;", "a.rs": "pub struct S;", "b.rs": "use crate::S;\nuse super::a;"}
        self.assertEqual(told(sources), [])
        sources["lib.rs"] += "\nfn f() -> &'static S { b::g() }"
        self.assertEqual(told(sources), [])
        sources["b.rs"] += "\nuse super::f;"
        self.assert_cycle(sources, "lib.rs uses g of b.rs", "b.rs uses f of lib.rs")

    def test_a_name_leads_to_the_file_that_defines_it(self):
        # Through a re-export, a glob, an alias, an imported module and a path in the code.
        for use in ["use crate::a::T;", "use crate::a::*;\nfn f(_: T) {}", "use crate::a::{T as U};",
                    "use crate::a;\nfn f(_: a::T) {}", "fn f(_: super::a::T) {}", "fn f(_: crate::a::inner::T) {}"]:
            self.assert_cycle(
                {"lib.rs": "mod a;\nmod b;", "a/mod.rs": "mod inner;\npub use inner::T;",
                 "a/inner.rs": "use crate::b::S;\npub struct T;", "b.rs": f"{use}\npub struct S;"},
                "b.rs uses T of a/inner.rs", "a/inner.rs uses S of b.rs",
            )

    def test_an_item_with_the_name_of_its_crate(self):
        self.assertEqual(told({"lib.rs": "mod a;", "a.rs": "use x::x;\n#[x]\nfn f() { x::g(); }"}), [])

    def test_three_in_a_ring(self):
        self.assert_cycle(
            {"lib.rs": "mod a;\nmod b;\nmod c;", "a.rs": "use crate::b::B;\npub struct A;",
             "b.rs": "use crate::c::C;\npub struct B;", "c.rs": "use crate::a::A;\npub struct C;"},
            "a.rs uses B of b.rs", "b.rs uses C of c.rs", "c.rs uses A of a.rs",
        )

    def test_a_list_that_a_macro_turns_into_paths(self):
        self.assert_cycle(
            {"lib.rs": "mod a;\npub struct S;\nmacro_rules! all { ($m:ident) => { $m::f() }; }\nall! { a }",
             "a.rs": "use super::S;\npub fn f() {}"},
            "lib.rs uses * of a.rs",
        )

    def test_tests_comments_and_texts_use_nothing(self):
        sources = {
            "lib.rs": "mod a;\n#[cfg(test)]\nmod tests;\npub struct S;\n// a::g()\nconst T: &str = r#\"a::g()\"#;",
            "a.rs": "use crate::S;\npub fn g() {}\n#[cfg(test)]\nmod tests { use super::*; }",
            "tests.rs": "use crate::a::g;",
        }
        sources["lib.rs"] += "\n#[cfg(test)]\nfn f() { a::g(); }"
        self.assertEqual(told(sources), [])

    def test_blank_keeps_every_character_in_its_place(self):
        source = "a /* b /* c */ d */ 'e' b'\\'' \"f\\\"{\" r#\"g\"{\"# '\\u{7d}' <'h> // i\nj"
        code = rust.blank(source)
        self.assertEqual(len(code), len(source))
        self.assertEqual(code.split(), ["a", "<'h>", "j"])


if __name__ == "__main__":
    unittest.main()

"""The notices cover exactly the code that is linked, and a dependency without a license is an error."""

import json
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from notices import ROOT, MissingLicense, notices


def titles(text):
    return re.findall(r"^={80}\n(.*)$", text, re.MULTILINE)


class SmallWorkspace(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        self.dependencies = []

    def write_crate(self, name, manifest, files):
        files = {"Cargo.toml": f'[package]\nname = "{name}"\nversion = "1.0.0"\nedition = "2021"\n{manifest}\n', "src/lib.rs": "", **files}
        for file, text in files.items():
            (self.root / name / file).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name / file).write_text(text)

    def add(self, name, manifest="", files=None, table="dependencies", options=""):
        self.write_crate(name, manifest, files or {})
        self.dependencies.append(f'[{table}.{name}]\npath = "../{name}"\n{options}')

    def notices(self):
        self.write_crate("app", "\n".join(["[workspace]", *self.dependencies]), {})
        subprocess.run(["cargo", "generate-lockfile", "--offline", "--quiet"], cwd=self.root / "app", check=True)
        return notices(self.root / "app", ["app"])

    def test_only_linked_crates_are_listed(self):
        self.add("linked", 'license = "MIT"')
        self.add("for-tests", table="dev-dependencies")
        self.add("for-building", table="build-dependencies")
        self.add("for-windows", table="target.'cfg(windows)'.dependencies")
        self.add("disabled", options="optional = true")
        self.add("derive", "[lib]\nproc-macro = true")
        crate, standard_library = titles(self.notices())
        self.assertEqual(crate, "linked 1.0.0")
        self.assertRegex(standard_library, r"^Rust standard library 1\.")

    def test_bundled_code_and_notice_files_are_included(self):
        included = {"LICENCE.txt": "own terms", "NOTICE": "attribution", "c/zip/COPYING": "bundled terms", "legal/terms": "declared file"}
        excluded = {"tests/LICENSE": "terms of test data", "src/license.rs": "// source code"}
        self.add("zip-sys", 'license-file = "legal/terms"', {**included, **excluded})
        text = self.notices()
        for name, content in included.items():
            self.assertIn(f"--- {name}\n\n{content}\n", text)
        for content in excluded.values():
            self.assertNotIn(content, text)

    def test_a_repeated_text_refers_to_the_first(self):
        self.add("first", 'license = "MIT"', {"LICENSE": "shared terms"})
        self.add("second", 'license = "MIT"', {"COPYING": "shared\nterms"})
        self.assertIn("--- COPYING\n\nThe same text as under first 1.0.0 above (LICENSE).\n", self.notices())

    def test_a_crate_without_a_file_gets_the_text_of_its_repository(self):
        manifest = 'license = "ISC"\nrepository = "https://git.example/family"'
        self.add("child", manifest)
        self.add("parent", manifest, {"LICENSE": "Copyright the parent"})
        self.assertIn("--- LICENSE of parent, from the same repository\n\nCopyright the parent\n", self.notices())

    def test_a_crate_without_a_file_gets_the_standard_text(self):
        self.add("bare", 'license = "Zlib OR MIT"\nauthors = ["The Author"]', {"c/LICENSE": "bundled terms"})
        self.assertRegex(self.notices(), r"Authors: The Author\n\n--- Standard text of MIT.*\n\nPermission is hereby granted")

    def test_a_crate_without_a_license_is_an_error(self):
        cases = [
            ("", {"LICENSE": "terms"}, "declares no license"),
            ('license = "Zlib"', {}, "has no license file"),
            ('license = "Zlib"', {"LICENSE": "\n", "c/LICENSE": "bundled terms"}, "has no license file"),
            ('license = "MIT OR ISC AND Zlib"', {}, "has no license file"),
            ('license-file = "terms"', {"terms": ""}, "has an empty license file"),
        ]
        for number, (manifest, files, message) in enumerate(cases):
            with self.subTest(manifest=manifest, files=files):
                self.dependencies.clear()
                self.add(f"case{number}", manifest, files)
                self.assertRaisesRegex(MissingLicense, f"^case{number} 1.0.0 {message}", self.notices)


class ShippedBinaries(unittest.TestCase):
    def test_the_gateway(self):
        text = notices(ROOT, ["pgqueue-gateway"])
        names = {title.split()[0] for title in titles(text)}
        self.assertLessEqual({"tokio", "sqlx-postgres", "ring", "zstd-sys", "libmimalloc-sys"}, names)
        self.assertFalse(names & {"rdkafka-sys", "proptest", "store"})
        self.assertRegex(text, r"--- zstd/LICENSE\n\nBSD License\s+For Zstandard software")
        self.assertRegex(text, r"--- c_src/mimalloc/.*LICENSE\n\nMIT License\s+Copyright .* Microsoft")
        for package, version in json.loads((ROOT / "console/package.json").read_text())["dependencies"].items():
            self.assertIn(f"\n{package} {version} (", text)

    def test_the_kafka_tools(self):
        text = notices(ROOT, ["kafka-tools"])
        self.assertRegex(text, r"--- librdkafka/LICENSE\n\nlibrdkafka")
        self.assertIn("--- librdkafka/LICENSE.lz4\n", text)
        self.assertNotIn("npm packages in the web console", titles(text))

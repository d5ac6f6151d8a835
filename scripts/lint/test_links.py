import unittest

from links import problems

FILES = {"README.md": "[a](docs/a.md)", "docs/a.md": "# A\n## `pg_cron`, TLS\n```sh\n# comment\n```\n[up](#a)"}


def check(path, text):
    return list(problems({**FILES, path: text}))


class Links(unittest.TestCase):
    def test_valid_links(self):
        self.assertEqual(check("x/b.md", "[a](../docs/a.md#pg_cron-tls) [web](https://example.com/docs/c.md#d)"), [])

    def test_missing_headings(self):
        self.assertEqual(check("b.md", "[a](docs/a.md#comment)"), ["b.md: docs/a.md has no heading #comment"])
        self.assertEqual(check("b.md", "[a](#a)"), ["b.md: b.md has no heading #a"])

    def test_references_in_messages(self):
        self.assertEqual(check("b.rs", '"see docs/a.md#b or docs/c.md."'),
                         ["b.rs: docs/a.md has no heading #b", "b.rs: docs/c.md does not exist"])

    def test_page_missing_from_the_readme(self):
        self.assertEqual(check("docs/b.md", "# B"), ["README.md does not link to docs/b.md"])

"""Each kind of file is passed to the right linters."""

import tempfile
import unittest
from pathlib import Path

from linters import commands


class Selection(unittest.TestCase):
    def test_linters_by_extension_shebang_and_location(self):
        cases = [
            ("bench/a.py", "", ["ruff", "mypy"]),
            ("bench/test_a.py", "", ["ruff"]),
            ("compat-tests/operations/upgrade/a.py", "", ["ruff"]),
            ("compat-tests/targets/a.py", "", ["ruff", "mypy"]),
            ("compat-tests/harness/a.py", "", ["ruff", "mypy"]),
            ("a.sh", "", ["shellcheck"]),
            ("run", "#!/usr/bin/env bash\n", ["shellcheck"]),
            ("tool", "#!/usr/bin/env python3\n", ["ruff", "mypy"]),
            (".github/workflows/ci.yaml", "", ["actionlint"]),
            ("docker/compose.yaml", "", []),
            ("kind", "bash\n", []),
        ]
        with tempfile.TemporaryDirectory() as root:
            for name, content, expected in cases:
                path = Path(root, name)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(content)
                self.assertEqual([command[0] for command in commands(Path(root), [name])], expected, name)

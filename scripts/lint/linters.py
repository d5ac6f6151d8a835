"""Runs ruff, mypy, ShellCheck and actionlint on every script and workflow that is not listed in exempt.txt. Start it with linters.sh."""

import os
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def language(path: Path) -> str:
    """The file extension, or for a file without one the extension that its shebang implies."""
    if path.suffix:
        return path.suffix
    shebang = re.match(rb"#!.*\b(python3?|bash|sh)\b", path.read_bytes())
    if not shebang:
        return ""
    return ".py" if shebang[1].startswith(b"python") else ".sh"


def is_test(path: Path) -> bool:
    """Tests need no type annotations. compat-tests/targets and the harness's own modules are tooling, not tests."""
    if path.name.startswith("test_") or "tests" in path.parts:
        return True
    return path.is_relative_to("compat-tests") and path.parent.as_posix() not in ("compat-tests/targets", "compat-tests/harness")


def commands(root: Path, files: list[str]) -> list[list[str]]:
    python = [file for file in files if language(root / file) == ".py"]
    shell = [file for file in files if language(root / file) == ".sh"]
    typed = [Path(file) for file in python if not is_test(Path(file))]
    checks = [(["ruff", "check", "--quiet"], python), (["shellcheck", "--external-sources", "--source-path=SCRIPTDIR"], shell)]
    checks.append((["actionlint"], [file for file in files if file.startswith(".github/workflows/")]))
    # One run per directory: scripts in different directories may have the same module name.
    for directory in sorted({path.parent for path in typed}):
        checks.append((["mypy"], [str(path) for path in typed if path.parent == directory]))
    return [command + arguments for command, arguments in checks if arguments]


def main() -> int:
    os.chdir(ROOT)
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], text=True)
    exempt = set(Path("scripts/lint/exempt.txt").read_text().splitlines())
    files = sorted(file for file in set(listed.split("\0")) - exempt if Path(file).is_file())
    failed = {command[0] for command in commands(ROOT, files) if subprocess.call(command) != 0}
    print(f"failed: {', '.join(sorted(failed))}" if failed else "ruff, mypy, ShellCheck, actionlint: no findings")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())

"""The scripts that the release workflow calls. A shell script that logs its arguments replaces Docker."""

import json
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
METADATA = json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=HERE))
(GATEWAY,) = (package for package in METADATA["packages"] if package["name"] == "pgqueue-gateway")
VERSION = GATEWAY["version"]

DOCKER = """#!/bin/sh
echo "$*" >>docker.log
case "$*" in
  version*) echo arm64 ;;
  run*--version) echo "pgqueue-gateway $IMAGE_VERSION" ;;
  save*) touch "$3" ;;
  load*) test -e "$3" ;;
esac
"""


class Version(unittest.TestCase):
    def run_script(self, *arguments):
        return subprocess.run([HERE / "version.sh", *arguments], capture_output=True, text=True)

    def test_it_prints_the_version_that_cargo_reports(self):
        for arguments in ([], [f"v{VERSION}"]):
            done = self.run_script(*arguments)
            self.assertEqual((done.returncode, done.stdout), (0, f"{VERSION}\n"))

    def test_other_tags_are_rejected(self):
        for tag in ("v0.1.0", VERSION, f"v{VERSION}-rc1", "v*", ""):
            done = self.run_script(tag)
            self.assertEqual((done.returncode, done.stdout), (1, ""), tag)
            self.assertIn(f"does not match version {VERSION}", done.stderr)

    def test_workflows_and_images_build_with_the_minimum_rust_version(self):
        for path in [HERE.parent / "docker/Dockerfile", *HERE.parent.glob(".github/workflows/*")]:
            self.assertEqual(set(re.findall(r"\brust:([\d.]+)", path.read_text())), {GATEWAY["rust_version"]}, path)


class Images(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.work = Path(directory.name)
        (self.work / "docker").write_text(DOCKER)
        (self.work / "docker").chmod(0o755)

    def run_script(self, *arguments, image_version=VERSION):
        environment = {**os.environ, "PATH": f"{self.work}:{os.environ['PATH']}", "IMAGE_VERSION": image_version}
        return subprocess.run([HERE / "images.sh", *arguments], cwd=self.work, env=environment, capture_output=True, text=True)

    def calls(self, command):
        return [line for line in (self.work / "docker.log").read_text().splitlines() if line.startswith(command)]

    def test_both_images_are_published_for_both_architectures(self):
        self.assertEqual(self.run_script("build", "saved").returncode, 0)
        for target in ("slim", "standalone"):
            (self.work / f"saved/{target}-amd64.tar").touch()
        self.assertEqual(self.run_script("publish", "saved", "registry.example/Owner/Name").returncode, 0)
        name = "registry.example/owner/name"
        tags = {f"{name}:{VERSION}": f"{name}:latest", f"{name}:{VERSION}-standalone": f"{name}:standalone"}
        self.assertEqual(self.calls("push"), [f"push {tag}-{architecture}" for tag in tags for architecture in ("amd64", "arm64")])
        indexes = [f"buildx imagetools create --tag {tag} --tag {alias} {tag}-amd64 {tag}-arm64" for tag, alias in tags.items()]
        self.assertEqual(self.calls("buildx"), indexes)

    def test_nothing_is_pushed_if_an_architecture_is_missing(self):
        self.assertEqual(self.run_script("build", "saved").returncode, 0)
        (self.work / "saved/slim-amd64.tar").touch()
        self.assertNotEqual(self.run_script("publish", "saved", "registry.example/name").returncode, 0)
        self.assertEqual(self.calls("push"), [])

    def test_an_image_of_another_version_is_not_saved(self):
        done = self.run_script("build", "saved", image_version="0.1.0")
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"not version {VERSION}", done.stderr)
        self.assertEqual(self.calls("save"), [])

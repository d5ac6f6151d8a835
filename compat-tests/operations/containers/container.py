"""A container without a container engine: an overlay file system and its own PID, network, UTS and IPC namespaces.

Containers exist inside the namespaces that `isolated` in namespaces.py creates, and end with them. Their state is stored
in files below $CONTAINERS, because each `docker` command is a separate process.
"""

import contextlib
import json
import os
import secrets
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import network
from mounts import PATH, bind, mount, mount_devices

HOME = Path(os.environ.get("CONTAINERS", "/nowhere"))
#: The capabilities that Docker leaves to root.
CAPABILITIES = "chown dac_override fowner fsetid kill setgid setuid setpcap net_bind_service net_raw sys_chroot setfcap".split()
#: Runs a command and writes its exit code to a file.
RECORD_STATUS = '"$@"; echo $? >"$0"'
#: Writes the PID that a process has outside its container to a file, and replaces the process with a command.
RECORD_PID = 'read -r pid _ </proc/self/stat; echo "$pid" >"$0"; exec "$@"'


class Container:
    """Named after its service. Exists from `create` to `remove`, and can be started again after it stops."""

    def __init__(self, name):
        self.name = name
        self.directory = HOME / name
        self.root = self.directory / "root"
        self.log = self.directory / "log"

    @property
    def exists(self):
        return self.directory.exists()

    def create(self, image, environment=None, user=None, hostname=None, workdir=None, names=(), networks=("default",),
               mounts=(), tmpfs=(), read_only=False):
        """`names` are further host names for containers in the same networks. Each of `mounts` is a source, a target
        and a read-only flag; the source is a path, or a string that names a volume."""
        self.directory.mkdir(parents=True)
        hostname = hostname or secrets.token_hex(6)
        environment = {**image.environment, **(environment or {})}
        self._record(
            address=network.attach(self.directory, next_host_number(), hostname), hostname=hostname,
            names=sorted({self.name, hostname, *names}), networks=sorted(networks), environment=environment,
            user=user or image.user or "0", workdir=workdir or image.workdir or "/",
        )
        self._mount_root(image)
        image.prepare(self.root, environment)
        anonymous = [(secrets.token_hex(32), path, False) for path in set(image.volumes) - {each[1] for each in mounts}]
        for source, target, is_read_only in sorted([*anonymous, *mounts], key=lambda each: each[1]):
            path = self.root / target.lstrip("/")
            bind(source if isinstance(source, Path) else volume(source, path), path, is_read_only)
        for target in tmpfs:
            mount("-t", "tmpfs", "tmpfs", self.root / target.lstrip("/"))
        if read_only:
            mount("-o", "remount,ro", self.root)

    def _mount_root(self, image):
        for part in ("upper", "work", "root"):
            (self.directory / part).mkdir()
        lower = ":".join(reversed(image.layers)) or "/"
        layers = f"lowerdir={lower},upperdir={self.directory / 'upper'},workdir={self.directory / 'work'}"
        mount("-t", "overlay", "overlay", "-o", layers, self.root)
        mount_devices(self.root)
        if not image.layers:
            # Hide this machine's sockets and temporary files.
            for path in ("tmp", "run"):
                mount("-t", "tmpfs", "-o", "mode=1777", "tmpfs", self.root / path)
        write_hosts()
        bind(self.directory / "hosts", self.root / "etc/hosts", False)
        # There is no name server.
        (self.root / "etc/resolv.conf").unlink(missing_ok=True)

    def start(self, command):
        """Runs a command as PID 1, in the background."""
        for name in ("status", "pid"):
            (self.directory / name).unlink(missing_ok=True)
        self._record(command=[str(word) for word in command])
        with open(self.log, "ab") as log:
            subprocess.Popen(
                ["sh", "-c", RECORD_STATUS, self.directory / "status", *self._as_init(command)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
            )
        while self._number("pid") is None and self.status is None:
            time.sleep(0.01)

    def run_foreground(self, command, **options):
        """Runs a command as PID 1 and waits for it, like `docker run`."""
        return subprocess.run(self._as_init(command), check=False, **options)

    def run(self, command, **options):
        """Runs a command in the started container, like `docker exec`."""
        enter = ["nsenter", f"--target={self._number('pid')}", "--mount", "--pid", "--net", "--uts", "--ipc"]
        return subprocess.run([*enter, *self._in_root(command)], check=False, **options)

    def publish(self, address, port):
        """Forwards connections from an address of the host to a port of the container."""
        forward = [sys.executable, Path(__file__).with_name("forward.py"), address, f"{self.facts['address']}:{port}"]
        # A pipe of the caller would stay open.
        nothing = {name: subprocess.DEVNULL for name in ("stdin", "stdout", "stderr")}
        process = subprocess.Popen(forward, start_new_session=True, **nothing)
        self._record(forwarders=[*self.facts.get("forwarders", []), process.pid])

    def _as_init(self, command):
        return [
            "nsenter", f"--net={self.directory / 'net'}", f"--uts={self.directory / 'uts'}",
            "unshare", "--pid", "--ipc", "--fork", "--kill-child", f"--mount-proc={self.root / 'proc'}",
            "sh", "-c", RECORD_PID, self.directory / "pid", *self._in_root(command),
        ]

    def _in_root(self, command):
        facts = self.facts
        uid, gid, home = resolve_user(self.root, facts["user"])
        environment = {"PATH": PATH, "HOME": home, "HOSTNAME": facts["hostname"], **facts["environment"]}
        capabilities = ",".join(["-all", *(f"+{name}" for name in CAPABILITIES if uid == "0")])
        # Docker adds a user's supplementary groups only if no group is given.
        is_known = f":x:{uid}:" in (self.root / "etc/passwd").read_text()
        groups = "--init-groups" if is_known and ":" not in facts["user"] else "--clear-groups"
        return [
            "chroot", self.root, "/usr/bin/setpriv", "--reuid", uid, "--regid", gid, groups, "--inh-caps=-all",
            f"--bounding-set={capabilities}", "--no-new-privs",
            "/usr/bin/env", "-i", f"--chdir={facts['workdir']}", *(f"{name}={value}" for name, value in environment.items()),
            *command,
        ]

    @property
    def facts(self):
        return json.loads((self.directory / "facts").read_text())

    def _record(self, **facts):
        path = self.directory / "facts"
        path.write_text(json.dumps({**(self.facts if path.exists() else {}), **facts}))

    def _number(self, name):
        path = self.directory / name
        text = path.read_text().strip() if path.exists() else ""
        return int(text) if text else None

    @property
    def is_running(self):
        return self._number("pid") is not None and self.status is None

    @property
    def status(self):
        """The exit code of PID 1, or None while it runs."""
        return self._number("status")

    def stop(self, grace):
        """Sends SIGTERM to PID 1 and returns its exit code, or None if it had to be killed after `grace` seconds."""
        self._signal(signal.SIGTERM, grace)
        status = self.status
        self.kill()
        return status

    def kill(self):
        """Sends SIGKILL to PID 1, which ends every process of the container."""
        self._signal(signal.SIGKILL, 30)

    def _signal(self, number, seconds):
        if self.is_running:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self._number("pid"), number)
        deadline = time.monotonic() + seconds
        while self.is_running and time.monotonic() < deadline:
            time.sleep(0.02)

    def remove(self):
        for pid in self.facts.get("forwarders", []):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        subprocess.run(["umount", "--recursive", "--lazy", self.root], check=True)
        network.detach(self.directory)
        shutil.rmtree(self.directory)
        write_hosts()


def next_host_number():
    """Addresses are not reused, because the kernel deletes a removed container's interface asynchronously."""
    path = HOME / "last-host-number"
    number = int(path.read_text()) + 1 if path.exists() else 2
    path.write_text(str(number))
    return number


def volume(name, mount_point):
    """The directory of a volume. As in Docker, a new volume gets the files, owner and mode of its first mount point."""
    path = HOME / "volumes" / name
    if not path.exists():
        path.mkdir(parents=True)
        if mount_point.exists():
            subprocess.run(["cp", "--archive", "--no-target-directory", mount_point, path], check=True)
    return path


def resolve_user(root, user):
    """The user ID, group ID and home directory for Docker's USER[:GROUP]."""

    def entry(database, key):
        rows = (line.split(":") for line in (root / "etc" / database).read_text().splitlines())
        return next((row for row in rows if key in (row[0], row[2])), None)

    name, _, group = user.partition(":")
    _, _, uid, gid, _, home, _ = entry("passwd", name) or ("", "", name, "0", "", "/", "")
    if group:
        gid = group if group.isdigit() else entry("group", group)[2]
    return uid, gid, home


def write_hosts():
    """Each container resolves the names of the containers in its networks."""
    containers = {path.parent: json.loads(path.read_text()) for path in HOME.glob("*/facts")}
    for directory, own in containers.items():
        peers = [facts for facts in containers.values() if set(facts["networks"]) & set(own["networks"])]
        lines = [f"{facts['address']} {name}\n" for facts in peers for name in dict.fromkeys([facts["hostname"], *facts["names"]])]
        # Written in place, because the file is mounted into the container.
        (directory / "hosts").write_text("".join(["127.0.0.1 localhost\n::1 localhost\n", *lines]))

"""The containers' network: a bridge in the test's network namespace, and one namespace per container."""

import subprocess
from pathlib import Path

#: The bridge's address, which is the containers' default gateway.
HOST_ADDRESS = "172.30.0.1"


def attach(directory: Path, number: int, hostname: str) -> str:
    """Creates a network and a UTS namespace, mounted as `net` and `uts` in `directory`. Returns the IP address."""
    if subprocess.run(["ip", "link", "show", "bridge0"], capture_output=True, check=False).returncode != 0:
        ip([], "link add name bridge0 up type bridge", f"address add {HOST_ADDRESS}/24 dev bridge0")
    net, uts, address = directory / "net", directory / "uts", f"{HOST_ADDRESS.rpartition('.')[0]}.{number}"
    net.touch()
    uts.touch()
    subprocess.run(["unshare", f"--net={net}", f"--uts={uts}", "hostname", hostname], check=True)
    ip([], f"link add name veth{number} up master bridge0 type veth peer name eth0 netns {net}")
    ip(["nsenter", f"--net={net}"], "link set lo up", "link set eth0 up", f"address add {address}/24 dev eth0",
       f"route add default via {HOST_ADDRESS}")
    return address


def detach(directory: Path) -> None:
    subprocess.run(["umount", directory / "net", directory / "uts"], check=True)


def ip(prefix: list[str], *commands: str) -> None:
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands) + "\n", encoding="utf-8", check=True)

"""The images of the Compose files. The gateway's are assembled from docker/Dockerfile; the others are replaced by
programs of this machine, at the paths where the image has them."""

import glob
import json
import os
from dataclasses import dataclass, field
from pathlib import Path
from typing import Callable, Optional

from dockerfiles import ROOT, WORK, parse, stage
from mounts import Failed, bind

HERE = Path(__file__).resolve().parent
JAVA = ["java", "-Xms64m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]


@dataclass
class Image:
    entrypoint: list = field(default_factory=list)
    command: list = field(default_factory=list)
    environment: dict = field(default_factory=dict)
    user: Optional[str] = None
    healthcheck: Optional[list] = None
    workdir: Optional[str] = None
    volumes: list = field(default_factory=list)
    #: The directories of its file system, lowest first. Without any, it is this machine's file system.
    layers: list = field(default_factory=list)
    #: Puts its files into a root, given the environment that the service has.
    prepare: Callable = lambda root, environment: None


def image(name):
    """Of a name such as `postgres:15`; None for what cannot run here."""
    if name in TARGETS:
        return assembled(TARGETS[name])
    repository = name.rpartition(":")[0] or name
    if repository not in IMAGES:
        raise Failed(f"no program of this machine is known for the image {name}")
    make = IMAGES[repository]
    return make and make()


def assembled(target):
    """A stage of docker/Dockerfile; see `assemble` in namespaces.py."""
    described, built = stage(target), json.loads(os.environ["ASSEMBLED_IMAGES"])[target]
    return Image(
        described["Entrypoint"] or [], described["Command"], built["environment"], described["User"],
        described["Healthcheck"], described["Workdir"], described["Volumes"] or [], built["layers"],
    )


def postgres_environment():
    binaries = sorted(glob.glob("/usr/lib/postgresql/*/bin"))[-1:]
    return {"PATH": ":".join([*binaries, "/usr/local/bin:/usr/bin:/bin"]), "LANG": "C.UTF-8"}


def postgres():
    def prepare(root, _):
        bind(HERE / "postgres.sh", root / "usr/local/bin/docker-entrypoint.sh", True)

    return Image(["bash", "/usr/local/bin/docker-entrypoint.sh"], ["postgres"], postgres_environment(), prepare=prepare)


def patroni():
    """examples/patroni/Dockerfile installs the same packages as scripts/setup.sh and compat-tests/operations/patroni/run.sh."""
    (described,) = parse("dockerfile", ROOT / "examples/patroni/Dockerfile")
    environment = postgres_environment()
    environment["PATH"] = f"/opt/patroni/bin:{environment['PATH']}"

    def prepare(root, _):
        bind(WORK.parent / "patroni" / "venv", root / "opt/patroni", True)

    return Image(environment=environment, user=described["User"], workdir=described["Workdir"], prepare=prepare)


def kcat():
    return Image(["kcat"])


def python(environment=WORK / "venv"):
    """With the packages that the examples install already there: the containers here reach no registry."""
    path = f"{environment / 'bin'}:/usr/local/bin:/usr/bin:/bin"
    return Image(["env"], ["python3"], {"PATH": path}, prepare=lambda root, _: visible(root, environment))


def apache_kafka():
    """Settings are variables: KAFKA_NODE_ID is node.id."""
    jars = WORK.parent / "apache-kafka" / "jars"
    java = " ".join([*JAVA, "-cp", f"'{jars}/*'"])
    script = (
        f"{java} kafka.tools.StorageTool format -t 4L6g3nShT-eMCtK--X86sw -c /etc/kafka.properties &&"
        f" exec {java} kafka.Kafka /etc/kafka.properties"
    )

    def prepare(root, environment):
        visible(root, jars)
        # The default, 128 MiB, is taken from the heap at the start.
        write_properties(root / "etc/kafka.properties", environment, "KAFKA_", {"log.cleaner.dedupe.buffer.size": 4194304})

    return Image(["sh", "-c", script], prepare=prepare)


def kafka_connect():
    """Settings are variables: CONNECT_GROUP_ID is group.id."""
    jars = WORK / "connect" / "jars"
    command = [*JAVA, "-cp", f"{jars}/*", "org.apache.kafka.connect.cli.ConnectDistributed", "/etc/connect.properties"]

    def prepare(root, environment):
        visible(root, jars)
        (root / "usr/share/filestream-connectors").mkdir()
        for jar in jars.glob("connect-file-*.jar"):
            bind(jar, root / "usr/share/filestream-connectors" / jar.name, True)
        write_properties(root / "etc/connect.properties", environment, "CONNECT_", {})

    return Image(command, prepare=prepare)


def prometheus():
    return Image(["prometheus", "--web.listen-address=0.0.0.0:9090"])


def datahub():
    """pgQueue's own client, which is DataHub's."""
    return python(WORK.parent / "datahub" / "venv")


#: The stages of docker/Dockerfile, by image name.
TARGETS = {"pgqueue-gateway": "slim", "pgqueue-gateway:standalone": "standalone"}
#: By repository. None: no package brings the program.
IMAGES = {
    "acryldata/datahub-upgrade": datahub,
    "postgres": postgres,
    "pgqueue-gateway-patroni": patroni,
    "edenhill/kcat": kcat,
    "python": python,
    "apache/kafka": apache_kafka,
    "confluentinc/cp-kafka-connect": kafka_connect,
    "confluentinc/cp-zookeeper": None,
    "wurstmeister/zookeeper": None,
    "zookeeper": None,
    "prom/prometheus": prometheus,
    "grafana/grafana": None,
}


def visible(root, path):
    """Lets a container see a directory of the tests where it is; a container has a /tmp of its own."""
    bind(path, root / str(path).lstrip("/"), True)


def write_properties(path, environment, prefix, more):
    settings = {name[len(prefix):].lower().replace("_", "."): value
                for name, value in environment.items() if name.startswith(prefix)}
    path.write_text("".join(f"{name}={value}\n" for name, value in {**more, **settings}.items()))

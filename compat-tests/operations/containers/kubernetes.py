"""Runs the gateways of docker/kubernetes.yaml: `kubernetes.py MANIFEST`.

Their variables, addresses, ports and probes are the manifest's, and so is the URL of the Postgres that they meet.
"""

import re
import sys
import time
from urllib.parse import urlsplit
from urllib.request import urlopen

import yaml

from container import Container
from images import image

NAMESPACE = "default"
SECONDS = 60


def main(path):
    with open(path, encoding="utf-8") as manifest:
        objects = {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(manifest)}
    secret = objects["Secret", "pgqueue-gateway"]["stringData"]
    start_postgres(urlsplit(secret["database-url"]))
    stateful_set = objects["StatefulSet", "pgqueue-gateway"]
    nodes = [start_pod(stateful_set, number, secret) for number in range(stateful_set["spec"]["replicas"])]
    for node in nodes:
        probe(node, stateful_set)
    brokers = metadata(nodes)
    expected = [f"{name}:9092" for node in nodes for name in node.facts["names"] if "." in name]
    assert sorted(brokers) == sorted(expected), f"Metadata tells {brokers}, not {expected}"
    for node in nodes:
        status = node.stop(stateful_set["spec"]["template"]["spec"]["terminationGracePeriodSeconds"])
        assert status == 0, f"{node.name} ended with {status}: {node.log.read_text()}"


def start_postgres(url):
    of_image, container = image("postgres:15"), Container(url.hostname)
    environment = {"POSTGRES_USER": url.username, "POSTGRES_PASSWORD": url.password, "POSTGRES_DB": url.path[1:]}
    container.create(of_image, environment)
    container.start([*of_image.entrypoint, *of_image.command])
    wait(lambda: container.run(["pg_isready", "-q", "-h", url.hostname]).returncode == 0, container)


def start_pod(stateful_set, number, secret):
    metadata, spec = stateful_set["metadata"], stateful_set["spec"]
    name = f"{metadata['name']}-{number}"
    (description,) = spec["template"]["spec"]["containers"]
    security = description["securityContext"]
    fields = {
        "metadata.labels['apps.kubernetes.io/pod-index']": str(number),
        "metadata.name": name,
        "metadata.namespace": NAMESPACE,
    }
    of_image, container = image(description["image"]), Container(name)
    container.create(
        of_image, variables(description["env"], fields, secret), hostname=name,
        names=[f"{name}.{spec['serviceName']}.{NAMESPACE}.svc"],
        read_only=security["readOnlyRootFilesystem"],
    )
    container.start([*of_image.entrypoint, *of_image.command])
    return container


def variables(described, fields, secret):
    """As Kubernetes sets them: $(NAME) is one that stands above."""
    out = {}
    for variable in described:
        source = variable.get("valueFrom", {})
        if "fieldRef" in source:
            value = fields[source["fieldRef"]["fieldPath"]]
        elif "secretKeyRef" in source:
            value = secret[source["secretKeyRef"]["key"]]
        else:
            value = re.sub(r"\$\((\w+)\)", lambda name: out[name[1]], variable["value"])
        out[variable["name"]] = value
    return out


def probe(node, stateful_set):
    (description,) = stateful_set["spec"]["template"]["spec"]["containers"]
    ports = {port["name"]: port["containerPort"] for port in description["ports"]}
    for kind in ("livenessProbe", "readinessProbe"):
        get = description[kind]["httpGet"]
        url = f"http://{node.facts['address']}:{ports[get['port']]}{get['path']}"
        wait(lambda url=url: answers(url), node)


def answers(url):
    try:
        with urlopen(url, timeout=5):
            return True
    except OSError:
        return False


def metadata(nodes):
    """The brokers that the first node tells, once it knows all of them."""
    client = Container("kcat")
    client.create(image("edenhill/kcat"))

    def ask():
        listed = client.run_foreground(["kcat", "-b", f"{nodes[0].name}:9092", "-L"], capture_output=True, encoding="utf-8").stdout
        return re.findall(r"^ +broker \d+ at (\S+)", listed, re.MULTILINE)

    wait(lambda: len(ask()) == len(nodes), nodes[0])
    return ask()


def wait(is_so, container):
    deadline = time.monotonic() + SECONDS
    while not is_so():
        if container.status is not None or time.monotonic() > deadline:
            sys.exit(f"{container.name} does not come up: {container.log.read_text()}")
        time.sleep(0.2)


if __name__ == "__main__":
    main(sys.argv[1])

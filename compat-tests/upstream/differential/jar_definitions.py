"""Message definitions that kafka-python lacks, read from the kafka-clients jar of the reference broker."""

import functools
import json
import re
import subprocess
import zipfile
from pathlib import Path

APIS = (
    "ConsumerGroupHeartbeat", "ConsumerGroupDescribe", "ShareGroupHeartbeat", "ShareGroupDescribe", "ShareFetch", "ShareAcknowledge",
    "DescribeShareGroupOffsets", "AlterShareGroupOffsets", "DeleteShareGroupOffsets",
)
SERVER = Path(__file__).resolve().parents[2] / "harness" / "apache-kafka" / "server.sh"


@functools.cache
def clients_jar():
    directory = subprocess.check_output([SERVER, "jars"], text=True).strip()
    (jar,) = Path(directory).glob("kafka-clients-*.jar")
    return jar


def load(name):
    """The definition of a message, with its common structures inlined."""
    with zipfile.ZipFile(clients_jar()) as jar:
        text = jar.read(f"common/message/{name}.json").decode()
    message = json.loads(re.sub(r"(?m)^\s*//.*$", "", text))
    inline(message["fields"], {struct["name"]: struct["fields"] for struct in message.get("commonStructs", ())})
    return message


def inline(fields, structs):
    for field in fields:
        struct = structs.get(field["type"].removeprefix("[]"))
        if struct:
            field.setdefault("fields", struct)
        inline(field.get("fields", ()), structs)

"""One interface to the three clients.

`write` registers a version of the order schema under the topic's subject, and produces one value with it. `read` returns
the first `count` values of a topic, decoded with the schemas in the registry. `message` selects the Protobuf message.
"""

import json
import select
import subprocess

import serializers
from confluent_kafka.schema_registry.error import SchemaRegistryError
from serializers import ORDER
from servers import TIMEOUT_SECONDS


class PythonClient:
    def __init__(self, server):
        self.server = server

    def write(self, format, version, topic, value, message=ORDER):
        self.server.produce(topic, serializers.serialize(self.server.registry(), format, version, topic, value, message=message))

    def read(self, format, topic, count, message=ORDER):
        return serializers.read(self.server, format, topic, message=message)[:count]


class ProcessClient:
    """Sends one line of JSON per operation. The response has `result`, or `error` and, from the registry, `status` and `code`."""

    def __init__(self, command, server):
        command = [*command, server.bootstrap, server.registry_url]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")

    def call(self, operation, **arguments):
        print(json.dumps({"do": operation, **arguments}), file=self.process.stdin, flush=True)
        if not select.select([self.process.stdout], [], [], 2 * TIMEOUT_SECONDS)[0]:
            # A late response would be taken for that of the next operation.
            self.process.kill()
            raise TimeoutError(f"no response to {operation}")
        response = json.loads(self.process.stdout.readline())
        if response.get("status"):
            raise SchemaRegistryError(response["status"], response["code"], response["error"])
        assert "error" not in response, response["error"]
        return response.get("result")

    def write(self, format, version, topic, value, message=ORDER):
        self.call("write", format=format, version=version, topic=topic, value=value, message=message)

    def read(self, format, topic, count, message=ORDER):
        """These clients find the message through the record's message indexes."""
        return self.call("read", format=format, topic=topic, count=count)

    def close(self):
        self.process.kill()
        self.process.wait()

"""The schema registry: all three formats, a reference, a deleted version, a context and settings."""

import json
import urllib.error
import urllib.request
from typing import Any

from deployment import TIMEOUT, Deployment, equal


def call(deployment: Deployment, method: str, path: str, body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://{deployment.registry}{path}", data, {"Content-Type": "application/json"}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        return {"status": error.code}


def record(name: str, **fields: str) -> dict[str, Any]:
    return {"schema": json.dumps({"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]})}


SCHEMAS = [
    ("money", record("Money", cents="long")),
    ("orders-value", record("Order", total="Money") | {"references": [{"name": "Money", "subject": "money", "version": 1}]}),
    ("proto", {"schemaType": "PROTOBUF", "schema": 'syntax = "proto3"; message Event { string id = 1; }'}),
    ("json", {"schemaType": "JSON", "schema": '{"type": "object"}'}),
    (":.other:money", record("Money", euros="double")),
    ("deleted", record("Deleted", id="int")),
]


def register(deployment: Deployment, subject: str, schema: dict[str, Any]) -> int:
    return call(deployment, "POST", f"/subjects/{subject}/versions", schema)["id"]


def observe(deployment: Deployment) -> dict[str, Any]:
    paths = ["/subjects", "/subjects?deleted=true", "/contexts", "/config", "/config/money", "/mode/proto",
             "/subjects/money/versions/1/referencedby"]
    state = {path: call(deployment, "GET", path) for path in paths}
    for subject, _ in SCHEMAS:
        version = call(deployment, "GET", f"/subjects/{subject}/versions/1?deleted=true")
        state[subject] = {key: version.get(key) for key in ("id", "guid", "schemaType", "schema", "references")}
    return state


def write(old: Deployment) -> dict[str, Any]:
    for subject, schema in SCHEMAS:
        register(old, subject, schema)
    equal(call(old, "DELETE", "/subjects/deleted/versions/1"), 1)
    for path, setting in [("/config", {"compatibility": "FORWARD"}), ("/config/money", {"compatibility": "FULL"}),
                          ("/mode/proto", {"mode": "READONLY"})]:
        equal(call(old, "PUT", path, setting), setting)
    return {"schemas": observe(old)}


def schemas_keep_their_ids(new: Deployment, expected: dict[str, Any]) -> None:
    equal(observe(new), expected["schemas"])
    ids = {subject: expected["schemas"][subject]["id"] for subject, _ in SCHEMAS}
    equal(register(new, *SCHEMAS[1]), ids["orders-value"])
    equal(call(new, "POST", "/subjects/money/versions", record("Money", cents="string")), {"status": 409})
    assert register(new, "new", record("New", id="int")) > max(ids.values())

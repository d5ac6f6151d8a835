"""The test data. Each format has a `customer` schema, and three versions of an order schema that reference it."""

import os
from pathlib import Path

SCHEMAS, WORK = Path(os.environ["SCHEMAS"]), Path(os.environ["WORK"])
FORMATS = ("avro", "protobuf", "json")
EXTENSIONS = {"avro": "avsc", "protobuf": "proto", "json": "json"}
#: The name under which an order schema references the customer schema. It is also that schema's subject.
REFERENCE_NAMES = {"avro": "shop.Customer", "protobuf": "customer.proto", "json": "customer.json"}

V1 = {"item": "thé", "customer": {"name": "Ada"}, "placed": "2024-05-06T07:08:09Z", "status": "PAID", "labels": {"gift": "yes"}}
#: `v2` adds an optional field, and `incompatible` changes a field's type.
ORDERS = {"v1": V1, "v2": {**V1, "note": "fragile"}, "incompatible": {**V1, "item": 7}}


def schema_text(format, name):
    return (SCHEMAS / format / f"{name}.{EXTENSIONS[format]}").read_text(encoding="utf-8")

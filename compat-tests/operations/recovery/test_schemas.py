"""A schema ID never names two schemas, and a lost schema is put back or reported (docs/design/schema-registry.md)."""

import json
import signal
import struct
from typing import Any

from deployment import Deployment, Node
from harness.wait import wait_for


def record(name: str, *references: str) -> dict[str, Any]:
    """A request for an Avro record that contains version 1 of each referenced subject."""
    fields = [{"name": subject.lower(), "type": subject} for subject in references]
    return {
        "schema": json.dumps({"type": "record", "name": name, "fields": fields}, separators=(",", ":")),
        "references": [{"name": subject, "subject": subject, "version": 1} for subject in references],
    }


def framed(schema_id: int) -> bytes:
    return struct.pack(">bi", 0, schema_id) + b"\x06tea!"


class Schemas(Deployment):
    def register(self, node: Node, subject: str, request: dict[str, Any]) -> int:
        def succeeds() -> bool:
            response.update(node.request("POST", f"/subjects/{subject}/versions", request))
            return "id" in response

        response: dict[str, Any] = {}
        wait_for(f"the registration of {subject}", succeeds)
        return int(response["id"])

    def versions(self) -> list[tuple[Any, ...]]:
        return self.postgres.sql("SELECT subject, version, id, deleted FROM {}_schemas ORDER BY 1, 2")

    def test_ids_are_not_reused(self) -> None:
        def register_more() -> None:
            for context, ids in assigned.items():
                for _ in range(3):
                    ids.append(self.register(node, f":.{context}:s{len(ids)}", record(f"R{len(ids)}")))

        self.deploy()
        (node,) = self.nodes
        assigned: dict[str, list[int]] = {"": [], "imported": [2_000_000_000], "empty": []}
        assigned[""].append(self.register(node, "first", record("First")))
        node.request("PUT", "/mode/:.imported:", {"mode": "IMPORT"})
        self.register(node, ":.imported:high", {**record("High"), "id": 2_000_000_000, "version": 1})
        node.request("PUT", "/mode/:.imported:", {"mode": "READWRITE"})
        self.postgres.restart()
        restore = self.postgres.repeatable(self.postgres.base_backup())
        for _ in range(2):
            register_more()
            self.without_gateways(restore)
        register_more()
        for ids in assigned.values():
            self.assertEqual(len(set(ids)), len(ids), assigned)

    def test_each_gateway_puts_back_the_schemas_that_it_knows(self) -> None:
        def delete(subject: str, schema_id: int) -> None:
            self.assertIn("schema", third.request("GET", f"/schemas/ids/{schema_id}"))
            for query in ("", "?permanent=true"):
                second.request("DELETE", f"/subjects/{subject}{query}")
            wait_for(f"the deletion of {subject}", lambda: "error_code" in third.request("GET", f"/schemas/ids/{schema_id}"))

        self.deploy(gateways=3)
        first, second, third = self.nodes
        self.register(first, "deleted", record("Deleted"))
        marker = self.register(third, "marker", record("Marker"))
        restore = self.postgres.base_backup()
        self.register(first, "Address", record("Address"))
        customer = self.register(first, "Customer", record("Customer", "Address"))
        self.register(first, "other-subject", record("Address"))
        self.register(second, "t-value", record("Order", "Customer"))
        self.register(third, ":.staging:notes", {**record("Note"), "metadata": {"properties": {"owner": "shop"}}})
        delete("removed", self.register(third, "removed", record("Removed")))
        rows = "SELECT context, subject, version, id, guid, schema, refs::text, metadata::text FROM {}_schemas ORDER BY 1, 2"
        expected = self.postgres.sql(rows)
        # A gateway can evict a schema one refresh before it stops tracking its version. The backup has the marker.
        delete("marker", marker)
        restore()
        wait_for(lambda: f"the lost schemas; found {self.versions()}", lambda: self.postgres.sql(rows) == expected)
        self.assertEqual(third.request("GET", "/subjects/Address/versions/1/referencedby"), [customer])

        # A gateway that has not noticed a deletion before a restart does not undo it.
        first.process.send_signal(signal.SIGSTOP)
        for query in ("", "?permanent=true"):
            second.request("DELETE", f"/subjects/deleted{query}")
        self.postgres.restart()
        first.process.send_signal(signal.SIGCONT)
        self.register(first, "last", record("Last"))
        self.assertNotIn("deleted", [subject for subject, *_ in self.versions()])

    def test_a_lost_version_whose_number_is_taken(self) -> None:
        self.deploy(gateways=2)
        knowing, other = self.nodes
        restore = self.postgres.base_backup()
        lost = self.register(knowing, "Item", record("Item"))
        self.register(knowing, "Cart", record("Cart", "Item"))
        knowing.process.send_signal(signal.SIGSTOP)
        restore()
        new = self.register(other, "Item", record("Different"))
        knowing.process.send_signal(signal.SIGCONT)
        # Cart would reference the new schema, so it stays lost.
        wait_for("the lost schema", lambda: self.versions() == [("Item", 1, new, False), ("Item", 2, lost, True)])
        self.assertEqual(other.request("GET", f"/schemas/ids/{lost}")["schema"], record("Item")["schema"])

    def test_records_with_a_lost_id(self) -> None:
        self.deploy(gateways=2)
        node, registering = self.nodes
        restore = self.postgres.repeatable(self.postgres.base_backup())
        item = self.register(registering, "Item", record("Item"))
        schema_id = self.register(registering, "t-value", record("Order", "Item"))
        expected = self.versions()

        # The gateway learns the schema from the records.
        registering.stop()
        self.postgres.sql("ALTER SYSTEM SET log_statement = 'all'")
        self.postgres.sql("SELECT pg_reload_conf()")
        producer = self.producer()
        self.produce([framed(schema_id)], producer)
        log = self.postgres.log
        wait_for("the query for the referenced schema", lambda: f"$1 = '.', $2 = '{item}'" in log.read_text())
        restore()
        wait_for("the lost schemas", lambda: self.versions() == expected)

        node.kill()
        restore()
        node.start()
        self.produce([struct.pack(">q", 1_800_000_000_000)] * 2, producer)
        self.produce([framed(schema_id)] * 2, producer)
        wait_for("the metric", lambda: "pgqueue_gateway_missing_schemas 1" in node.metrics())
        (warning,) = [line for line in node.log.read_text().splitlines() if "schema registry does not have" in line]
        self.assertIn(f"schema={schema_id}", warning)
        node.request("PUT", "/mode/t-value", {"mode": "IMPORT"})
        self.register(node, "t-value", {**record("Order"), "id": schema_id})
        wait_for("the end of the alert", lambda: "pgqueue_gateway_missing_schemas 0" in node.metrics())

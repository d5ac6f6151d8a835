"""A mock of the read requests of DataHub's built-in registry, with the schemas in the acryl-datahub package."""

import contextlib
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from importlib.resources import files
from urllib.parse import urlsplit

PATH = "/schema-registry/api"
PROPOSAL, LOG, EVENT, PLATFORM = "MetadataChangeProposal", "MetadataChangeLog", "MetadataChangeEvent", "PlatformEvent"
#: Each topic's schema and its IDs, oldest first (DataHub: SchemaIdOrdinal). The package has only the current version of
#: four event schemas, so these also replace the older versions and the other events.
TOPICS = {
    "MetadataChangeProposal_v1": (PROPOSAL, (0, 9, 16)),
    "FailedMetadataChangeProposal_v1": (PROPOSAL, (1, 10, 17)),
    "MetadataChangeLog_Versioned_v1": (LOG, (2, 11, 18)),
    "MetadataChangeLog_Timeseries_v1": (LOG, (3, 12, 19)),
    "PlatformEvent_v1": (PLATFORM, (4,)),
    "MetadataChangeEvent_v4": (EVENT, (5, 13, 20)),
    "FailedMetadataChangeEvent_v4": (EVENT, (6, 14, 21)),
    "MetadataAuditEvent_v4": (EVENT, (7, 15, 22)),
    "DataHubUpgradeHistory_v1": (PLATFORM, (8,)),
}


def schema_text(name):
    return (files("datahub.metadata.schemas") / f"{name}.avsc").read_text(encoding="utf-8")


def schemas_by_id():
    return {id: schema_text(name) for name, ids in TOPICS.values() for id in ids}


def responses():
    """The body for each path. A subject has one version, with the topic's current ID, and subjects cannot be listed."""
    schemas, config = schemas_by_id(), {"compatibilityLevel": "BACKWARD"}
    bodies = {"/config": config, **{f"/schemas/ids/{id}": {"schema": text} for id, text in schemas.items()}}
    for topic, (_, (*_, id)) in TOPICS.items():
        subject = f"{topic}-value"
        bodies[f"/config/{subject}"] = config
        bodies[f"/subjects/{subject}/versions"] = [1]
        bodies[f"/subjects/{subject}/versions/1"] = {"subject": subject, "version": 1, "id": id, "schema": schemas[id]}
    return {PATH + path: json.dumps(body).encode() for path, body in bodies.items()}


@contextlib.contextmanager
def datahub_registry():
    """Yields the URL."""
    bodies = responses()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_GET(self):
            path = urlsplit(self.path).path
            body = bodies.get(path, b"")
            is_implemented = path.startswith((f"{PATH}/schemas/ids/", f"{PATH}/subjects/"))
            self.send_response(200 if body else 404 if is_implemented else 501)
            self.send_header("Content-Type", "application/vnd.schemaregistry.v1+json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}{PATH}"
        finally:
            server.shutdown()

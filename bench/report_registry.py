"""The sections of the schema registry loads on the benchmark page. See report_sections.py."""

import math
from typing import Optional

from load import Found, Sizes
from loads.schema_lookup import CONNECTIONS, HEALTH, LOOKUP
from loads.schema_registration import LARGE, SMALL
from loads.schema_validation import BATCH_RECORDS, FORMATS, PARTITIONS, PLAIN, ROUNDS_PER_CHECKPOINT, SETTING, VALIDATED
from registry_data import VERSIONS_PER_SUBJECT
from report_queues import ratio
from report_tables import MISSING, SYSTEMS, Run, cell, table


def confidence_interval(run: Run, metric: str, lane: str, base: str, base_metric: Optional[str] = None, decimals: int = 2) -> str:
    """The 95% interval of the median ratio, from order statistics. Fewer than six rounds have none."""
    found = Found(run["lanes"])
    ratios = sorted(value / other for value, other in zip(found.values(lane, metric), found.values(base, base_metric or metric)))
    count, rank = len(ratios), 0
    while sum(math.comb(count, below) for below in range(rank + 1)) / 2 ** count <= 0.025:
        rank += 1
    return f"{ratios[rank - 1]:.{decimals}f} to {ratios[-rank]:.{decimals}f}" if rank else MISSING


def schema_lookup(run: Run, sizes: Sizes) -> list[str]:
    columns = {"Body (bytes)": "body_bytes", "Requests/s": "requests_per_s", "Gateway CPU per request (µs)": "gateway_cpu_us",
               "Client CPU (% of a core)": "client_cpu_percent"}
    rows = [[title, *(cell(run, lane, metric) for metric in columns.values()), ratio(run, "requests_per_s", lane, HEALTH)]
            for lane, title in {HEALTH: "`GET /health/live`", LOOKUP: "`GET /schemas/ids/ID`"}.items()]
    return [
        f"""A client requests one cached Avro schema from the [schema registry](../schema-registry.md). The baseline is the liveness check
        on the same gateway's HTTP port. The client is a minimal Go program on one core, with {CONNECTIONS} keep-alive connections and one
        request in flight on each. It checks the status and body of every response.""",
        f"""The two requests take turns for {sizes.lookup_rounds} rounds of {sizes.lookup_round_seconds:g} seconds each, after one round of
        warm-up.""",
        table(["Request", *columns, "Ratio of rates"], rows),
    ]


def schema_registration(run: Run, sizes: Sizes) -> list[str]:
    columns = {"New subject (ms)": "new_subject_ms", "New version (ms)": "new_version_ms", "Both (ms)": "mean_ms"}
    rows = [[f"{stored:,}", *(cell(run, lane, metric) for metric in columns.values())]
            for lane, stored in zip((SMALL, LARGE), sizes.stored_schemas)]
    return [
        f"""Two databases each have a gateway. SQL fills their registries with Avro schemas of about 1 kB, {VERSIONS_PER_SUBJECT} versions
        per subject, and the databases are vacuumed and analyzed. A Python client registers new schemas one at a time on a keep-alive
        connection. It alternates between a new subject and a new version of a stored subject. The gateway checks each new version for
        `BACKWARD` compatibility with the previous version, which it has not cached.""",
        f"""The databases take turns for {sizes.registration_rounds} rounds of {sizes.round_registrations} registrations, after one round of
        warm-up. The new schemas are counted and deleted after each turn, so the registries keep their size. A round's value is its mean
        response time.""",
        table(["Stored schemas", *columns], [*rows, ["Ratio", *(ratio(run, metric, LARGE, SMALL) for metric in columns.values())]]),
    ]


def schema_validation(run: Run, sizes: Sizes) -> list[str]:
    rows = []
    for system in FORMATS:
        plain, validated = f"{system}, {PLAIN}", f"{system}, {VALIDATED}"
        rows.append([SYSTEMS[system], cell(run, plain, "records_per_s"), cell(run, validated, "records_per_s"),
                     ratio(run, "records_per_s", validated, plain), confidence_interval(run, "records_per_s", validated, plain)])
    return [
        f"""One gateway has two topics in each storage format, one of them with `{SETTING}=true`. All receive the same 100-byte values: the
        magic byte, a schema ID and an Avro record. A Python client repeats one encoded batch of {BATCH_RECORDS:,} records with `acks=all`,
        on one connection for each of the {PARTITIONS} partitions and with one request in flight on each. It encodes no records while it is
        timed, so the rates are not comparable with librdkafka's.""",
        f"""The topics take turns for {sizes.validation_rounds} rounds, and the two topics of a format swap places in every round. A turn
        has {sizes.validation_rows_records:,} records as rows or {sizes.validation_batches_records:,} as batches, after one unmeasured batch
        per connection. A checkpoint runs every {ROUNDS_PER_CHECKPOINT} rounds, outside the measured time. The run fails unless every record
        is stored and only the validated topics reject a record without a schema ID.""",
        table(["System", "Without validation (records/s)", "With validation (records/s)", "Ratio", "95% confidence interval"], rows),
    ]

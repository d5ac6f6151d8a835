"""Attributes PostgreSQL's write-ahead log (WAL) to consumer groups, with pg_waldump."""

import re
from typing import NamedTuple

from postgres import Postgres
from tools import run

#: The tables of each category, without their prefix. A transaction belongs to the first category whose tables it writes.
CATEGORIES = {"state": ("kafka_group", "kafka_group_member"), "leases": ("kafka_partition_lease",)}
#: `rec` is the length of a record without its full-page images.
RECORD = re.compile(r"len \(rec/tot\): *(\d+)/ *\d+, tx: *(\d+),")
RELATION = re.compile(r"blkref #\d+: rel \d+/(\d+/\d+)")


class WalRecord(NamedTuple):
    size: int
    #: 0 for a record outside a transaction, such as page pruning.
    transaction: int
    relations: set[str]


def wal_position(postgres: Postgres) -> str:
    """Commits a message, so that the WAL is flushed up to the returned position."""
    return str(postgres.sql("postgres", "SELECT pg_logical_emit_message(true, 'bench', '')")[0][0])


def wal_bytes(postgres: Postgres, database: str, start: str, end: str) -> dict[str, int]:
    """The bytes between two positions, by category. No checkpoint may have started since the first position."""
    # PATH may have links to only some of the server's programs.
    directory = postgres.sql("postgres", "SELECT setting FROM pg_config WHERE name = 'BINDIR'")[0][0]
    dump = run([f"{directory}/pg_waldump", "--path=data/pg_wal", f"--start={start}", f"--end={end}"], postgres.directory)
    files = {category: set().union(*(relation_files(postgres, database, table) for table in tables))
             for category, tables in CATEGORIES.items()}
    return attribute(parse(dump), files)


def relation_files(postgres: Postgres, database: str, table: str) -> set[str]:
    """The files of a table, its TOAST table and their indexes, as DATABASE_OID/FILENODE."""
    rows = postgres.sql(database, f"""
        WITH heap AS (SELECT unnest(ARRAY[oid, reltoastrelid]) AS oid FROM pg_class WHERE relname = 'metadata_queue_{table}')
        SELECT pg_relation_filepath(oid) FROM pg_class
        WHERE oid IN (SELECT oid FROM heap UNION SELECT indexrelid FROM pg_index JOIN heap ON heap.oid = indrelid)""")
    if not rows:
        raise RuntimeError(f"the table metadata_queue_{table} does not exist")
    return {path.removeprefix("base/") for path, in rows}


def parse(dump: str) -> list[WalRecord]:
    matches = ((RECORD.search(line), line) for line in dump.splitlines())
    return [WalRecord(int(match[1]), int(match[2]), set(RELATION.findall(line))) for match, line in matches if match]


def attribute(records: list[WalRecord], files: dict[str, set[str]]) -> dict[str, int]:
    """Counts whole transactions, including their row locks and commit records. The category "other" has the remainder."""
    written: dict[int, set[str]] = {}
    for record in records:
        written.setdefault(record.transaction, set()).update(record.relations)
    totals = dict.fromkeys([*files, "other"], 0)
    for record in records:
        relations = written[record.transaction] if record.transaction else record.relations
        totals[next((category for category in files if files[category] & relations), "other")] += record.size
    return totals

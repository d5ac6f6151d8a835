"""The history of leader epochs that a recovery leaves."""

from typing import Any

from deployment import Deployment, equal

TOPIC = "old-idempotent-rows"


def crash(old: Deployment) -> None:
    """Crash recovery empties this unlogged table, so the next gateway starts a new epoch."""
    old.execute("TRUNCATE {}_kafka_server_marker")


def hide_restore(new: Deployment) -> None:
    """Makes the restored fixture look like the database in which it was written. An upgrade involves no restore."""
    new.execute("""UPDATE {}_kafka_server_marker SET server_started_at = pg_postmaster_start_time(), written_by = pg_current_xact_id()::xid,
                          database_oid = (SELECT oid FROM pg_database WHERE datname = current_database())""")
    assert new.rows("SELECT {}_kafka_recovery_epoch()") != [(None,)]


def end_offset(deployment: Deployment, epoch: int) -> int:
    partitions = [{"Partition": 0, "CurrentLeaderEpoch": -1, "LeaderEpoch": epoch}]
    response = deployment.call("OffsetForLeaderEpoch", 3, ReplicaId=-1, Topics=[{"Topic": TOPIC, "Partitions": partitions}])
    return response["Topics"][0]["Partitions"][0]["EndOffset"]


def write(old: Deployment) -> dict[str, Any]:
    ((before, after),) = old.rows("SELECT previous_epoch, leader_epoch FROM {}_kafka_epoch")
    equal(end_offset(old, before), 4)
    return {"epochs": [before, after]}


def epochs_keep_their_end_offsets(new: Deployment, expected: dict[str, Any]) -> None:
    """Runs after a fifth record was appended, which the earlier epoch must not include."""
    before, after = expected["epochs"]
    equal([end_offset(new, before), end_offset(new, after)], [4, 5])
    assert new.call("Metadata", 12, Topics=[{"Name": TOPIC}])["Topics"][0]["Partitions"][0]["LeaderEpoch"] >= after

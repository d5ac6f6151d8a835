"""Quix Streams: the application of ../../harness/common/application.py, its state in RocksDB."""

import sys

from quixstreams import Application

bootstrap, name, state = sys.argv[1:]


def add(order, state):
    account = state.get("account", {"account": order["account"], "last": 0, "total": 0})
    if order["number"] > account["last"]:
        account = {**account, "last": order["number"], "total": account["total"] + order["amount"]}
        state.set("account", account)
    return account


application = Application(
    broker_address=bootstrap,
    consumer_group=name,
    auto_offset_reset="earliest",
    commit_interval=0.5,
    state_dir=state,
    loglevel="WARNING",
    # A member that was killed is to be missed soon.
    consumer_extra_config={"session.timeout.ms": 6_000, "heartbeat.interval.ms": 500},
)
orders = application.topic(f"{name}-orders", value_deserializer="json")
totals = application.topic(f"{name}-totals", value_serializer="json")
application.dataframe(orders).group_by("account").apply(add, stateful=True).to_topic(totals)
application.run()

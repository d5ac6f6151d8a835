"""faust-streaming: the application of ../../harness/common/application.py, its table in memory."""

import sys

import faust

bootstrap, name, state = sys.argv[1:]

application = faust.App(
    name,
    broker=f"kafka://{bootstrap}",
    datadir=state,
    topic_partitions=3,
    topic_replication_factor=1,
    broker_commit_interval=0.5,
    # A member that was killed is to be missed soon.
    broker_session_timeout=6.0,
    broker_heartbeat_interval=0.5,
    web_enabled=False,
)


class Order(faust.Record):
    account: str
    number: int
    amount: int


orders = application.topic(f"{name}-orders", value_type=Order)
totals = application.topic(f"{name}-totals")
accounts = application.Table("accounts")


@application.agent(orders)
async def add(stream):
    async for order in stream.group_by(Order.account):
        account = accounts.get(order.account, {"account": order.account, "last": 0, "total": 0})
        if order.number > account["last"]:
            account = {**account, "last": order.number, "total": account["total"] + order.amount}
            accounts[order.account] = account
        await totals.send(key=order.account, value=account)


faust.Worker(application, loglevel="ERROR", quiet=True).execute_from_commandline()

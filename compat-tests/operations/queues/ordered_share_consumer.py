"""confluent-kafka's share consumer in the group that orders by key."""

import share_consumer
from workload import ORDERED_GROUP


def run(journal, bootstrap, database_url):
    share_consumer.run(journal, bootstrap, database_url, ORDERED_GROUP)

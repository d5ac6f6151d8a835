"""confluent-kafka, the newest."""

from confluent_admin import Operations
from confluent_client import consume, group, produce, transactions

from pyclient import EVERYTHING, main, operations_of

GROUP = {"assignors": ["range", "roundrobin", "cooperative-sticky"], "static": True, "consumer_protocol": True, "rebalance_events": True}

main({**EVERYTHING, "group": GROUP, "admin": operations_of(Operations)}, produce, consume, group, Operations, transactions)

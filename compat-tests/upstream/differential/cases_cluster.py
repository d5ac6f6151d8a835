"""What only a cluster has: the placement of leaders, agreement between nodes, and requests that reach the wrong node."""

import batch
from peer import fetch, list_offsets, produce


def create(peer, suffix, partitions, factor):
    name = peer.name_of(suffix)
    topic = {"Name": name, "NumPartitions": partitions, "ReplicationFactor": factor}
    created = peer.call("CreateTopics", 5, {"Topics": [topic], "timeoutMs": 15000})["Topics"][0]
    peer.note(f"create {suffix}", {**created, "Configs": None})
    peer.settle()
    return name


def partitions_on(peer, node, name):
    found = peer.on(node, "Metadata", 12, {"Topics": [{"Name": name}], "AllowAutoTopicCreation": False})
    return sorted(found["Topics"][0]["Partitions"], key=lambda partition: partition["PartitionIndex"])


def case_cluster_leaders(peer):
    for number, partitions in enumerate([3] * 20 + [4, 6, 12]):
        name = create(peer, str(number), partitions, 1)
        views = [partitions_on(peer, node, name) for node in peer.nodes]
        leaders = [partition["LeaderId"] for partition in views[0]]
        peer.note(f"{number} partitions per node", sorted(leaders.count(node) for node in peer.nodes))
        peer.note(f"{number} nodes agree", all(view == views[0] for view in views))
        peer.note(f"{number} partitions", views[0])


def case_cluster_replicas(peer):
    for factor in (2, 3):
        peer.note(f"factor {factor} partitions", partitions_on(peer, 1, create(peer, f"factor-{factor}", 3, factor)))


def case_cluster_coordinators(peer):
    for key_type in (0, 1):
        key = peer.name_of("key")
        peer.coordinator(key, key_type)
        found = [peer.on(node, "FindCoordinator", 3, {"Key": key, "KeyType": key_type}) for node in peer.nodes]
        peer.note(f"type {key_type}", found)
        peer.note(f"type {key_type} nodes agree", all(response == found[0] for response in found))
    group, topic = peer.name_of("group"), peer.topic("t")
    other = peer.coordinator(group, 0) % 3 + 1
    commit = {"Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 0}]}], "GenerationIdOrMemberEpoch": -1}
    for api, version, body in (
        ("Heartbeat", 4, {"GroupId": group, "GenerationId": 1, "MemberId": "m"}),
        ("OffsetCommit", 8, {"GroupId": group, **commit}),
        ("OffsetFetch", 8, {"Groups": [{"GroupId": group, "Topics": None}]}),
        ("DescribeGroups", 5, {"Groups": [group]}),
        ("DeleteGroups", 2, {"GroupsNames": [group]}),
    ):
        peer.note(f"{api} on another node", peer.on(other, api, version, body))


def case_cluster_lists(peer):
    ids = [peer.name_of(str(number)) for number in range(12)]
    for transactional_id in ids:
        while peer.call("InitProducerId", 4, {"TransactionalId": transactional_id, "TransactionTimeoutMs": 60000})["ErrorCode"] in (14, 16):
            peer.pause()
    listed = peer.call("ListTransactions", 1, {"DurationFilter": -1})["TransactionStates"]
    peer.note("transactions", sorted(state["TransactionalId"] for state in listed if state["TransactionalId"] in ids))


def case_cluster_other_leader(peer):
    name = create(peer, "t", 1, 1)
    other = partitions_on(peer, 1, name)[0]["LeaderId"] % 3 + 1
    peer.note("list offsets", peer.on(other, "ListOffsets", 7, list_offsets(name, -1)))
    peer.note("fetch", peer.on(other, "Fetch", 12, fetch(name)))
    peer.note("produce", peer.on(other, "Produce", 9, produce(name, batch.batch(base_time=peer.start))))

"""Tests of the `rebalance` load's calculations. They start no server."""

import unittest

from group_events import Event, Trial, Window, summarize
from group_wal import attribute, parse

TRIALS = [Trial(Window(start, start + 5), Window(start + 5, start + 10)) for start in (10, 30)]


def history(*extra):
    """Member 0 keeps its partition. Member 1 lends partition 2 to each new member, and its records are late."""
    events = [Event("assigned", 0, 1, [0]), Event("assigned", 1, 1, [1, 2])]
    for member, trial, seconds in zip((2, 3), TRIALS, (2, 4)):
        start = trial.join.start
        events += [
            Event("started", member, start), Event("revoked", 1, start + 1, [2]), Event("assigned", member, start + 1.5, [2]),
            Event("first-record", member, start + seconds), Event("revoked", member, start + 6, [2]), Event("assigned", 1, start + 7, [2]),
            Event("record", 0, start - 0.75, sent=start - 1), Event("record", 0, start + 1.5, sent=start + 1),
            Event("record", 1, start + 4, sent=start + 1),
            *(Event("heartbeat", 0, start - before) for before in (4.5, 4.25, 2.5, 0.5)),
        ]
    return sorted([*events, *extra], key=lambda event: event.at)


class EventsTest(unittest.TestCase):
    def test_members_that_give_up_partitions_are_not_measured(self):
        summary = summarize(history(), TRIALS)
        self.assertEqual((summary["first_record_samples_s"], summary["first_record_s"]), ([2, 4], 3))
        self.assertEqual((summary["unaffected_members"], summary["revocations"]), (1, 0))
        self.assertEqual(summary["busiest_second_percent"], 50)
        self.assertEqual((summary["quiet_max_ms"], summary["join_max_ms"]), (250, 500))

    def test_a_partition_that_is_revoked_and_returned_counts_as_a_revocation(self):
        for kind in ("revoked", "lost"):
            self.assertEqual(summarize(history(Event(kind, 0, 16, [0]), Event("assigned", 0, 17, [0])), TRIALS)["revocations"], 1)

    def test_a_pause_counts_even_if_it_outlasts_the_join(self):
        self.assertEqual(summarize(history(Event("record", 0, 25, sent=19)), TRIALS)["join_max_ms"], 6000)


def dump_line(size, total, transaction, description):
    return f"rmgr: Heap        len (rec/tot): {size:6}/{total:6}, tx: {transaction:10}, lsn: 0/01, prev 0/00, desc: {description}\n"


class WalTest(unittest.TestCase):
    def test_transactions_count_whole_and_without_page_images(self):
        dump = "".join(dump_line(*fields) for fields in [
            (1, 1, 700, "LOCK off 1, blkref #0: rel 1663/5/30 blk 0"),
            (2, 8000, 700, "INSERT off 1, blkref #0: rel 1663/5/10 blk 0 FPW"),
            (4, 4, 700, "INSERT off 1, blkref #0: rel 1663/5/20 blk 0"),
            (8, 8, 701, "HOT_UPDATE off 1, blkref #0: rel 1663/5/20 blk 0"),
            (16, 16, 700, "COMMIT"),
            (32, 32, 0, "PRUNE, blkref #0: rel 1663/5/20 blk 0"),
            (64, 64, 0, "RUNNING_XACTS"),
            (128, 128, 702, "INSERT off 1, blkref #0: rel 1663/6/10 blk 0"),
        ])
        totals = attribute(parse(dump), {"state": {"5/10"}, "leases": {"5/20"}})
        self.assertEqual(totals, {"state": 1 + 2 + 4 + 16, "leases": 8 + 32, "other": 64 + 128})

"""The checker accepts a correct history and reports each kind of violation."""

import unittest

from checker import violations
from history import INPUT, OUTPUT, Event, History, Record, Transaction


class Checker(unittest.TestCase):
    def setUp(self):
        self.inputs = [Record(INPUT, 0, offset, f"a {offset}") for offset in range(3)]
        self.outputs = [Record(OUTPUT, 0, 4 + offset, f"1 a {offset}") for offset in range(3)]
        self.offsets = {0: 3}
        self.history = History(
            acknowledged=[Event(0, record) for record in self.inputs],
            consumed=[Event(0, record) for record in self.inputs + self.outputs],
            transactions=[Transaction(0, 3, aborted=True), Transaction(1, 3, committed=1.0)],
        )

    def found(self):
        return {violation.split(":")[0] for violation in violations(self.history, self.inputs + self.outputs, self.offsets)}

    def test_correct_history_with_a_redelivery(self):
        self.history.consumed.append(self.history.consumed[0])
        self.assertEqual(self.found(), set())

    def test_lost_record(self):
        del self.inputs[1]
        self.assertLessEqual({"lost", "offset gap", "vanished"}, self.found())

    def test_record_at_another_offset_than_acknowledged(self):
        self.history.acknowledged[2] = Event(0, Record(INPUT, 0, 7, "a 2"))
        self.assertEqual(self.found(), {"lost"})

    def test_record_acknowledged_without_an_offset(self):
        self.history.acknowledged[1] = Event(0, Record(INPUT, 0, None, "a 1"))
        self.assertEqual(self.found(), set())
        del self.inputs[1]
        self.assertIn("lost", self.found())

    def test_duplicate(self):
        self.inputs.append(Record(INPUT, 0, 3, "a 2"))
        self.assertIn("duplicated", self.found())

    def test_reordered_records(self):
        self.inputs[1:] = [Record(INPUT, 0, 1, "a 2"), Record(INPUT, 0, 2, "a 1")]
        self.assertIn("out of order", self.found())

    def test_partial_transaction(self):
        self.history.transactions[1] = Transaction(1, 4)
        self.assertEqual(self.found(), {"not atomic"})

    def test_lost_transaction(self):
        self.history.transactions.append(Transaction(2, 1, committed=2.0))
        self.assertEqual(self.found(), {"not atomic"})

    def test_visible_aborted_transaction(self):
        self.history.transactions[1] = Transaction(1, 3, aborted=True)
        self.assertEqual(self.found(), {"not atomic"})

    def test_record_copied_twice(self):
        self.outputs.append(Record(OUTPUT, 0, 8, "2 a 2"))
        self.assertIn("wrong copy", self.found())

    def test_offsets_committed_without_their_records(self):
        self.offsets[0] = 4
        self.assertEqual(self.found(), {"wrong committed offset"})

    def test_consumed_record_that_vanished(self):
        self.history.consumed.append(Event(0, Record(INPUT, 0, 2, "b 0")))
        self.assertEqual(self.found(), {"vanished"})

    def test_skipped_record(self):
        del self.history.consumed[1]
        self.assertEqual(self.found(), {"skipped"})

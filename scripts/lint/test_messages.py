import unittest

from messages import missing, quoted


class Messages(unittest.TestCase):
    def test_only_the_message_column_is_read(self):
        page = "| Message | Remedy |\n|---|---|\n| `a`, `b` | `c` |\n\n| Error | Remedy |\n|---|---|\n| `d` | e |\n"
        self.assertEqual(quoted(page), ["a", "b"])

    def test_a_reworded_message_is_reported(self):
        source = '"topic \\"{name}\\" does not \\\n    exist"'
        self.assertEqual(missing(['topic "..." does not exist', "topic ... is missing"], source), ["topic ... is missing"])

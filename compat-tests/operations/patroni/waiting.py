"""Waiting for a condition with a deadline."""

import time

#: Generous, because the test checks correctness on machines of any speed.
TIMEOUT = 120


def wait_for(description, condition, interval=0.1):
    """Returns the first true result of `condition`."""
    deadline = time.monotonic() + TIMEOUT
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for {description}"
        time.sleep(interval)
    return result

"""Waiting for a condition."""

import time
from typing import Callable, Optional, TypeVar, Union

#: In seconds. Generous, because tests check correctness on busy machines of any speed.
TIMEOUT = 120

T = TypeVar("T")


class Failed(AssertionError):
    """A check, a client or a server has failed."""


def wait_for(description: Union[str, Callable[[], str]], condition: Callable[[], Optional[T]], timeout: float = TIMEOUT,
             interval: float = 0.05, check: Callable[[], object] = lambda: None) -> T:
    """Returns the first true result of `condition`, or raises Failed after `timeout` seconds.

    `description` may be a function that reports the current state. `check` is called after each false result, and raises
    an exception if further waiting is pointless.
    """
    deadline = time.monotonic() + timeout
    while not (result := condition()):
        check()
        if time.monotonic() > deadline:
            raise Failed(f"timed out after {timeout} s waiting for {description() if callable(description) else description}")
        time.sleep(interval)
    return result

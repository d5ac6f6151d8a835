"""Controls the Go program in members/, which runs the members of a consumer group and a producer."""

import contextlib
import json
import subprocess
import time
from collections.abc import Iterator
from typing import IO

from clients import request, running
from group_events import Event
from machine import WORK
from tools import go_program

#: The default of `group.consumer.heartbeat.interval.ms` in Kafka and in the gateway.
HEARTBEAT_SECONDS = 5
EVENT_FILE = WORK / "members.events"


class GroupDriver:
    def __init__(self, process: "subprocess.Popen[str]", log: IO[bytes]) -> None:
        self.process, self.log = process, log

    def call(self, command: str) -> float:
        """Runs one of the commands in members/main.go. Returns the time at which it finished, on the clock of the events."""
        return float(request(self.process, command, self.log))

    def add_members(self, count: int) -> None:
        """Starts the members evenly over one heartbeat interval, and waits until the group is stable."""
        self.call_evenly(["start"] * count)
        self.call("stable")

    def spread_heartbeats(self, members: int, first: int) -> None:
        """Makes the members send their heartbeats in turn, starting with `first`. Otherwise, members that received their partitions
        together, or waited in the same stall, would keep sending heartbeats together."""
        self.call_evenly([f"heartbeat {(first + index) % members}" for index in range(members)])

    def call_evenly(self, commands: list[str]) -> None:
        start = time.monotonic()
        for index, command in enumerate(commands):
            time.sleep(max(0, start + index * HEARTBEAT_SECONDS / len(commands) - time.monotonic()))
            self.call(command)

    def events(self) -> list[Event]:
        """Call this after the command `drain`, when no more events are being written."""
        return [Event(**json.loads(line)) for line in EVENT_FILE.read_text().splitlines()]


@contextlib.contextmanager
def group_driver(bootstrap: str, topic: str, partitions: int) -> Iterator[GroupDriver]:
    command = [go_program("members"), bootstrap, topic, str(partitions), EVENT_FILE]
    with open(WORK / "members.log", "w+b") as log, running(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log) as process:
        yield GroupDriver(process, log)

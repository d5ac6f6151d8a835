"""The web console: browsing, searching, long lists, and the cost of an open console for producers."""

import contextlib
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Optional

import console_lists
import console_producers
import console_records
from console_client import Measure
from console_lists import FEW_TOPICS, MANY_TOPICS
from console_producers import PRODUCERS
from console_records import CONTENT_SEARCH, KCAT, KEY_SEARCH, LARGE_TOPIC, SMALL_TOPIC, TUNED_KCAT
from load import Found, Load, Row, Sizes, milliseconds, short, thousands

if TYPE_CHECKING:
    from run import Bench

PAGE_LIMIT, SEARCH_LIMIT, PRODUCE_LIMIT = 1.5, 5, 0.97

Setup = Callable[["Bench"], contextlib.AbstractContextManager[Measure]]
SETUPS: dict[str, Setup] = {
    **dict.fromkeys((SMALL_TOPIC, LARGE_TOPIC, KEY_SEARCH, KCAT, TUNED_KCAT, CONTENT_SEARCH), console_records.prepared),
    **dict.fromkeys((FEW_TOPICS, MANY_TOPICS), console_lists.prepared),
    PRODUCERS: console_producers.prepared,
}


def schedule(sizes: Sizes) -> list[list[str]]:
    """The lanes of each round. The parts follow each other, and each reverses its lanes in every other round."""
    parts = [([SMALL_TOPIC, LARGE_TOPIC], sizes.console_page_rounds),
             ([KCAT, TUNED_KCAT, KEY_SEARCH, CONTENT_SEARCH], sizes.console_search_rounds),
             ([FEW_TOPICS, MANY_TOPICS], sizes.console_list_rounds), ([PRODUCERS], sizes.console_produce_rounds)]
    return [lanes[::-1 if number % 2 else 1] for lanes, rounds in parts for number in range(rounds)]


class CurrentSetup(contextlib.ExitStack):
    """Keeps only the databases and gateways of the current lane's setup, so that the others' background work does not affect it."""

    def __init__(self, bench: "Bench") -> None:
        super().__init__()
        self.bench = bench
        self.current: Optional[tuple[Setup, Measure]] = None

    def measure(self, lane: str) -> dict[str, float]:
        setup = SETUPS[lane]
        if self.current is None or self.current[0] is not setup:
            self.close()
            self.current = setup, self.enter_context(setup(self.bench))
        return self.current[1](lane)


class WebConsole(Load):
    name = "console"
    is_interleaved = True
    uses_kafka_tools = False

    def rounds(self, bench: "Bench", requested: int) -> int:
        return len(schedule(bench.sizes))

    def lanes(self, bench: "Bench") -> list[str]:
        return list(SETUPS)

    def start_round(self, bench: "Bench", number: int) -> list[str]:
        return schedule(bench.sizes)[number]

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[CurrentSetup]:
        with CurrentSetup(bench) as setup:
            yield setup

    def measure(self, bench: "Bench", lane: str, prepared: CurrentSetup) -> dict[str, float]:
        return prepared.measure(lane)

    def rows(self, found: Found) -> list[Row]:
        def latency(title: str, figure: str, limit: Optional[float], metric: str, lane: str, base: str) -> Row:
            return Row(load=f"console: {title}", figure=figure, limit=limit, at_least=False, unit="×",
                       value=found.ratio(metric, lane, base),
                       behind=" against ".join(milliseconds(found.median(name, metric)) for name in (lane, base)))

        key, kcat, content = (short(found.median(lane, "seconds")) for lane in (KEY_SEARCH, KCAT, CONTENT_SEARCH))
        opened, closed = (thousands(found.median(PRODUCERS, metric)) for metric in ("open_per_s", "closed_per_s"))
        return [
            latency("newest page of a large topic", f"≤ {PAGE_LIMIT} × a small topic", PAGE_LIMIT, "page_millis", LARGE_TOPIC, SMALL_TOPIC),
            Row(load="console: finding a key in a large topic", figure=f"≥ {SEARCH_LIMIT} × as fast as kcat and grep", limit=SEARCH_LIMIT,
                at_least=True, unit="×", value=found.ratio("seconds", KCAT, KEY_SEARCH),
                behind=f"{key} s against {kcat} s; content search {content} s"),
            latency("first page of many topics against few", "none", None, "first_page_millis", MANY_TOPICS, FEW_TOPICS),
            Row(load="console: produce with an open console", figure=f"≥ {PRODUCE_LIMIT} × with none", limit=PRODUCE_LIMIT, at_least=True,
                unit="×", value=found.ratio("open_per_s", PRODUCERS, PRODUCERS, "closed_per_s"),
                behind=f"{opened} records/s against {closed}"),
        ]

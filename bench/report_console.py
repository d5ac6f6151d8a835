"""The section of the `console` load on the benchmark page. See report_sections.py."""

from console_client import PAGE_SIZE, PARTITIONS
from console_lists import FEW_TOPICS, MANY_TOPICS, TOPICS_PER_GROUP
from console_producers import BATCH_RECORDS, PRODUCERS, REFRESH_WINDOWS, TAIL_LIMIT, WINDOW_SECONDS
from console_records import CONTENT_SEARCH, KCAT, KEY_SEARCH, LARGE_TOPIC, SMALL_TOPIC, TUNED_KCAT
from load import Found, Sizes
from report_queues import ratio
from report_registry import confidence_interval
from report_tables import Run, cell, table


def console_section(run: Run, sizes: Sizes) -> list[str]:
    return [
        """A Python client sends requests to the console's API on a keep-alive connection, without authentication. The times exclude a
        browser's rendering.""",
        *newest_page(run, sizes), *searches(run, sizes), *lists(run, sizes), *producers(run, sizes),
    ]


def newest_page(run: Run, sizes: Sizes) -> list[str]:
    small, large = sizes.console_records
    return [
        "### Newest page",
        f"""Two databases each have a gateway and one topic. SQL fills the topics with records that have distinct keys, all in one time
        partition, and the databases are vacuumed and analyzed. The client requests the newest {PAGE_SIZE} records. The topics take turns
        for {sizes.console_page_rounds} rounds after one round of warm-up, and a round's value is the median of
        {sizes.console_page_requests} requests.""",
        table([f"{small:,} records (ms)", f"{large:,} records (ms)", "Ratio"],
              [[cell(run, SMALL_TOPIC, "page_millis"), cell(run, LARGE_TOPIC, "page_millis"),
                ratio(run, "page_millis", LARGE_TOPIC, SMALL_TOPIC)]]),
    ]


def searches(run: Run, sizes: Sizes) -> list[str]:
    methods = {KCAT: "`kcat` and `grep`, by key", TUNED_KCAT: "The same with larger queues",
               KEY_SEARCH: "Console, by key", CONTENT_SEARCH: "Console, by content"}
    rows = [[title, cell(run, lane, "seconds"), cell(run, lane, "records_per_s"), ratio(run, "seconds", KCAT, lane)]
            for lane, title in methods.items()]
    return [
        "### Search",
        f"""Each method scans all {sizes.console_records[1]:,} records of the large topic and must find the one matching record. The client
        follows the search's cursor to its end, as the browser does. The baseline is `kcat -C -e -q -f '%k\\n' | grep -Fx KEY` through the
        same gateway, with kcat {run['extra']['kcat_version']} and its default settings. Raising `queued.min.messages` and
        `queued.max.messages.kbytes` keeps kcat from pausing its fetches. One unmeasured content search reads every row into
        the caches, and then the methods take turns for {sizes.console_search_rounds} rounds.""",
        table(["Method", "Time (s)", "Records/s", "Speed relative to `kcat`"], rows),
    ]


def lists(run: Run, sizes: Sizes) -> list[str]:
    requests = {"first_page_millis": "Topics, first page", "last_page_millis": "Topics, last page",
                "name_search_millis": "Topics, search for one name", "groups_millis": "Groups, first page", "overview_millis": "Overview"}
    rows = [[title, cell(run, FEW_TOPICS, metric), cell(run, MANY_TOPICS, metric), ratio(run, metric, MANY_TOPICS, FEW_TOPICS)]
            for metric, title in requests.items()]
    return [
        "### Lists",
        f"""Two databases each have a gateway and empty topics from `metadata_queue_create_topic`. One topic in {TOPICS_PER_GROUP} has a
        group with committed offsets and no members. A page has up to {PAGE_SIZE} items. The databases take turns for
        {sizes.console_list_rounds} rounds after one round of warm-up, and a round's value is the median of {sizes.console_list_requests}
        requests. The gateway caches the overview's counts and lag, so its time is that of a cache hit.""",
        table(["Request", *(f"{topics:,} topics (ms)" for topics in sizes.console_topics), "Ratio"], rows),
    ]


def producers(run: Run, sizes: Sizes) -> list[str]:
    median = Found(run["lanes"]).ratio("open_per_s", PRODUCERS, PRODUCERS, "closed_per_s")
    interval = confidence_interval(run, "open_per_s", PRODUCERS, PRODUCERS, "closed_per_s", decimals=3)
    return [
        "### Producing with an open console",
        f"""A Python client repeats one encoded batch of {BATCH_RECORDS:,} records with `acks=all`, on one connection for each of the
        {PARTITIONS} partitions and with one request in flight on each. One gateway with `--console` serves all
        {sizes.console_produce_rounds} rounds. A round starts with a new topic, an empty table and a checkpoint. It alternates between
        {REFRESH_WINDOWS} windows with an open console and {REFRESH_WINDOWS} without, of {WINDOW_SECONDS} second each.""",
        f"""The open console sends the requests of three browser tabs. A live tail of the topic receives up to {TAIL_LIMIT} records in
        every window, and the overview and the topic list refresh every {REFRESH_WINDOWS} windows. The simulated browser parses no
        JSON, and its CPU time counts against the open console.""",
        table(["No console (records/s)", "Open console (records/s)", "Ratio", "95% confidence interval", "Browser CPU (% of a core)"],
              [[cell(run, PRODUCERS, "closed_per_s"), cell(run, PRODUCERS, "open_per_s"), f"{median:.3f}", interval,
                cell(run, PRODUCERS, "browser_cpu_percent")]]),
    ]

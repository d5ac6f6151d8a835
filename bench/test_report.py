"""Tests of the generated benchmark page and README block. They run no benchmark."""

import json
import re
import tempfile
import unittest
from pathlib import Path

import loads
import report
from loads.sizing import WORKLOADS
from report_page import page
from report_registry import confidence_interval
from report_sections import SECTIONS
from report_tables import cell, number
from target_table import target_table

BEGIN, END = report.markers("benchmark")


class ReportTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        self.out = self.root / report.PUBLISHED
        self.out.mkdir(parents=True)
        self.results = json.loads((report.ROOT / report.PUBLISHED / "results.json").read_bytes())
        (self.out / "results.json").write_text(json.dumps(self.results))
        self.readme = self.root / "README.md"
        self.readme.write_text(f"before\n{BEGIN}\nold\n{END}\nafter\n")
        self.sizing = self.root / report.SIZING
        self.sizing.write_bytes((report.ROOT / report.SIZING).read_bytes())

    def test_the_sizing_page_follows_the_results(self):
        costs = {"produce_postgres_us": 30, "produce_gateway_us": 4, "produce_wal_bytes": 2_000, "produce_disk_bytes": 1_000,
                 "read_postgres_us": 10, "read_gateway_us": 1}
        run = {**self.results["produce-1k"], "lanes": {workload.lane: [costs] for workload in WORKLOADS}}
        report.write(self.out, {**self.results, "sizing": run}, self.root)
        for expected in ("µs / 0.5 = **0.4**", "= **10 MB/s**", "= **3.8 TB**", "| `rows` | 100 | 270,000 | 100,000 | 21,000 |"):
            self.assertIn(expected, self.sizing.read_text())
        with self.assertRaisesRegex(SystemExit, report.SIZING):
            report.main(["--check"], self.root)
        report.write(self.out, {name: run for name, run in self.results.items() if name != "sizing"}, self.root)
        self.assertNotIn("TB**", self.sizing.read_text())
        self.assertIn("No results are stored", self.sizing.read_text())

    def test_check_names_each_stale_file_and_writes_nothing(self):
        for name in ("README.md", "docs/bench/README.md"):
            report.main([], self.root)
            report.main(["--check"], self.root)
            path = self.root / name
            edited = path.read_bytes().replace(b"Kafka", b"Edited")
            path.write_bytes(edited)
            with self.assertRaisesRegex(SystemExit, f"out of date: {name};"):
                report.main(["--check"], self.root)
            self.assertEqual(path.read_bytes(), edited)

    def test_the_block_is_short_and_the_rest_of_the_readme_is_kept(self):
        report.main([], self.root)
        before, *block, after = self.readme.read_text().splitlines()
        self.assertEqual((before, block[0], block[-1], after), ("before", BEGIN, END, "after"))
        self.assertLessEqual(len(block), 10)
        self.assertNotIn("old", block)

    def test_missing_or_reversed_markers_are_an_error(self):
        for text in ("", BEGIN, END + BEGIN):
            with self.assertRaisesRegex(SystemExit, "no benchmark block"):
                report.replace_block(text, "new")

    def test_results_in_another_directory_do_not_change_the_readme(self):
        other = self.root / "other"
        self.assertEqual(list(report.stale_files(other, self.results, self.root)), [other / "README.md"])

    def test_every_load_has_a_section_that_renders_alone(self):
        self.assertEqual(set(SECTIONS), {load.name for load in loads.ALL} | {"soak"})
        for name, run in self.results.items():
            self.assertIn(f"## {SECTIONS[name][0]}\n", page({name: run}))

    def test_a_run_without_kafka_is_reported(self):
        run = self.results["produce-1k"]
        run["lanes"] = {lane: run["lanes"][lane] for lane in ("gateway", "floor")}
        self.assertIn("not measured", report.headline({"produce-100": run}))
        self.assertNotIn("| Kafka |", page({"produce-1k": run}).split("## Producing")[1])
        self.assertIn("produce, 1,000 B", target_table(self.results))

    def test_results_from_different_machines_are_labeled(self):
        self.results["produce-100"].update(processor="Other", cores=64, memory_mb=8192)
        self.assertIn("64 cores (Other) and 8 GB of RAM for Produce burst", report.headline(self.results))
        label = re.findall(r"\| ([A-Z]) \| 64 cores \(Other\) and 8 GB of RAM \|", page(self.results))[0]
        self.assertRegex(page(self.results), rf"\| Producing 100-byte records \| `--loads produce-100 --rounds \d+` \| {label} \|")

    def test_the_setup_is_stated_once_and_every_section_has_its_arguments(self):
        for run in self.results.values():
            run.update(revision="abc", build="release", at="2026-01-02 03:04", processor="Chip", cores=2, memory_mb=8192, kernel="6",
                       postgres="15")
        self.results["soak"]["seconds"] = 720
        self.results["idle"].update(sizes="quick", resident_mb=123.4, lanes={"gateway": self.results["idle"]["lanes"]["gateway"][:1] * 2})
        text = page(self.results)
        self.assertEqual([text.count(part) for part in ("Chip", "2026-01-02", "release build of abc", "make bench")], [1, 1, 1, 1])
        self.assertIn("| Idle consumers | `--loads idle --rounds 2 --quick` | A | 123 |", text)
        self.assertIn("| Soak | `--minutes 12` | A | – |", text)
        for name in self.results:
            self.assertIn(f"\n| {SECTIONS[name][0]} | `--", text)

    def test_the_page_states_whether_results_share_a_revision_and_a_machine(self):
        for run in self.results.values():
            run.update(revision="abc", at="2026-01-02", processor="CPU", cores=2, memory_mb=8192, kernel="6", postgres="15")
        self.assertIn("**All results come from revision abc on one", page(self.results))
        self.assertNotIn("| B |", page(self.results))
        self.results["soak"]["revision"] = "def"
        self.assertIn('**All results except "Soak" come from revision abc', page(self.results))
        self.results["idle"]["cores"] = self.results["memory"]["cores"] = 4
        self.assertIn('except "Idle consumers", "Memory" and "Soak" come from', " ".join(page(self.results).split()))
        self.results["compressed"]["cores"] = 4
        self.assertIn("**The results come from 2 revisions on 2 machines", page(self.results))

    def test_console_ratios_compare_the_right_lanes_and_the_list_has_no_target(self):
        lists = ("first_page_millis", "last_page_millis", "name_search_millis", "groups_millis", "overview_millis")
        lanes = {"small topic": [{"page_millis": 2}], "large topic": [{"page_millis": 4}],
                 "key search": [{"seconds": 2}], "kcat": [{"seconds": 20}], "content search": [{"seconds": 4}],
                 "tuned kcat": [{"seconds": 10}],
                 "few topics": [dict.fromkeys(lists, 5)], "many topics": [dict.fromkeys(lists, 15)],
                 "producers": [{"open_per_s": 980 + step, "closed_per_s": 1_000} for step in range(7)]}
        results = {"console": {**self.results["produce-1k"], "lanes": lanes, "extra": {"kcat_version": "1.7.1"}}}
        rows = [line.strip("| ").split(" | ") for line in target_table(results).splitlines() if line.startswith("| console")]
        self.assertEqual([(row[2], row[-1]) for row in rows], [("2 ×", "NO"), ("10 ×", "yes"), ("3 ×", "–"), ("0.983 ×", "yes")])
        self.assertIn("| 0.983 | 0.980 to 0.986 |", page(results))

    def test_job_ratios_compare_equal_call_sizes_and_the_whole_path_has_no_target(self):
        rates = {"plain, 100": 1_000, "plain, 1": 100, "priorities, 100": 900, "other-keys, 100": 400, "hot-key, 1": 60}
        path = {"gateway, single": [{"records_per_s": 7}], "River, single": [{"records_per_s": 9}]}
        run = {**self.results["sql-queue"], "resident_mb": 50, "extra": {"time_partitions": 95, "other_keys_per_s": 300}}
        results = {"job-features": {**run, "lanes": {lane: [{"records_per_s": rate}] for lane, rate in rates.items()}},
                   "job-path": {**run, "lanes": path}}
        rows = [line.strip("| ").split(" | ") for line in target_table(results).splitlines() if "per call" in line]
        self.assertEqual([(row[2], row[-1]) for row in rows], [("0.9 ×", "yes"), ("0.4 ×", "NO"), ("0.6 ×", "yes"), ("7 jobs/s", "–")])
        for expected in ("| Order by key, hot key: all jobs | 1 | 60 | 0.60 |", "| Scheduled jobs | 1 | – | – |", ") | – | 9 | – | – |"):
            self.assertIn(expected, page(results))

    def test_only_a_run_on_the_aged_database_is_described_as_such(self):
        for extra in ({}, {"time_partitions": 95}):
            self.assertEqual("aged-database" in page({"sql-queue": {**self.results["sql-queue"], "extra": extra}}), bool(extra))

    def test_a_backlog_is_not_presented_as_latency(self):
        run = {**self.results["end-to-end"], "lanes": {"gateway": [{"p50_ms": 2.58}], "kafka": [{"p50_ms": 2883}]}}
        self.assertIn("| Gateway, rows | 2.6 ms |", report.headline({"end-to-end": run}))
        self.assertIn("| Kafka | overloaded |", report.headline({"end-to-end": run}))
        self.assertEqual(cell(run, "kafka", "p50_ms"), "2,880 (backlog)")
        self.assertIn('is marked "backlog"', page({"end-to-end": run}))
        self.assertNotIn("backlog", page({"end-to-end": {**run, "lanes": {"gateway": [{"p50_ms": 2.58}]}}}))

    def test_the_confidence_interval_of_a_median_uses_the_binomial_ranks(self):
        for rounds, expected in ((5, "–"), (6, "1.00 to 6.00"), (100, "40.00 to 61.00")):
            lanes = {"new": [{"rate": 2 * value} for value in range(rounds, 0, -1)], "base": [{"rate": 2}] * rounds}
            self.assertEqual(confidence_interval({"lanes": lanes}, "rate", "new", "base"), expected)

    def test_cells_are_rounded_medians_and_noise_is_marked(self):
        self.assertEqual([number(value) for value in (0, 0.4126, 999.7, 1_176_765)], ["0", "0.413", "1,000", "1,180,000"])
        for values, expected in (([10, 14, 11], "11"), ([10, 30, 11], "11 †"), ([], "–")):
            self.assertEqual(cell({"lanes": {"kafka": [{"rate": value} for value in values]}}, "kafka", "rate"), expected)

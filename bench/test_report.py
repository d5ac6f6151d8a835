"""Tests of the generated benchmark page and README block. They run no benchmark."""

import json
import tempfile
import unittest
from pathlib import Path

import loads
import report
from loads.sizing import WORKLOADS
from report_page import page
from report_sections import SECTIONS
from report_summaries import SUMMARIES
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
                 "read_postgres_us": 10, "read_gateway_us": 1, "delete_postgres_us": 15, "delete_wal_bytes": 1_800,
                 "freeze_wal_bytes": 400}
        run = {**self.results["produce-1k"], "lanes": {workload.lane: [costs] for workload in WORKLOADS}}
        report.write(self.out, {**self.results, "sizing": run}, self.root)
        for expected in ("0.4 PostgreSQL cores, 0.05 gateway cores, 10 MB/s of WAL and 3.8 TB", "50% to 50% to PostgreSQL's",
                         "| `rows` | 100 | 1,000 | 30 | 4 | 10 | 1 | 2,000 | 1,000 |"):
            self.assertIn(expected, " ".join(self.sizing.read_text().split()))
        with self.assertRaisesRegex(SystemExit, report.SIZING):
            report.main(["--check"], self.root)
        report.write(self.out, {name: run for name, run in self.results.items() if name != "sizing"}, self.root)
        self.assertNotIn("TB", self.sizing.read_text())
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
        self.assertLessEqual(len(" ".join(block).split()), 150)
        self.assertNotIn("old", block)

    def test_missing_or_reversed_markers_are_an_error(self):
        for text in ("", BEGIN, END + BEGIN):
            with self.assertRaisesRegex(SystemExit, "no benchmark block"):
                report.replace_block(text, "new")

    def test_results_in_another_directory_do_not_change_the_readme(self):
        other = self.root / "other"
        self.assertEqual(list(report.stale_files(other, self.results, self.root)), [other / "README.md"])

    def test_every_load_is_on_the_page_and_renders_alone(self):
        self.assertCountEqual([*SECTIONS, *SUMMARIES], [*(load.name for load in loads.ALL), "soak"])
        for name, run in self.results.items():
            self.assertIn(f"## {SECTIONS[name][0]}\n" if name in SECTIONS else f"| `{name}` |", page({name: run}))

    def test_a_run_without_kafka_is_reported(self):
        run = self.results["produce-1k"]
        run["lanes"] = {lane: run["lanes"][lane] for lane in ("gateway", "floor")}
        self.assertIn("not measured", report.headline({"produce-100": run}))
        self.assertNotIn("| Kafka |", page({"produce-100": run}))
        self.assertRegex(page({"produce-1k": run}), r"\| rows [\d,]+( †)? \|")
        self.assertIn("produce, 1,000 B", target_table(self.results))

    def test_the_readme_has_the_latency_at_the_sustained_rate_and_defines_its_figures(self):
        self.results["sustained"]["lanes"]["gateway"][0].update(records_per_s=1_000, p50_ms=77)
        text = " ".join(report.headline(self.results).split())
        for expected in ("| Gateway, rows | 1,000/s | 77 ms |", "one 90-second trial", "writes 1,500,000 records"):
            self.assertIn(expected, text)

    def test_the_setup_is_stated_once_and_exceptions_are_named(self):
        for run in self.results.values():
            run.update(version="1.0", revision="abc", build="release", processor="Chip", cores=2, memory_mb=8192, postgres="15")
        self.assertEqual(page(self.results).count("Chip"), 1)
        self.assertNotIn("instead", page(self.results))
        for name in ("produce-100", "idle"):
            self.results[name].update(processor="Other", cores=64)
        self.assertIn("64 cores (Other)", " ".join(report.headline(self.results).split()))
        self.assertRegex(" ".join(page(self.results).split()), r"The results of `produce-100`, `idle` come from .* 64 cores \(Other\)")

    def test_a_section_has_the_command_that_repeats_it(self):
        self.results["soak"]["seconds"] = 720
        self.results["startup"]["sizes"] = "quick"
        for command in ("soak-load SOAK='--minutes 12'", "bench BENCH='--loads startup --quick'", "bench BENCH='--loads sustained'"):
            self.assertIn(f"`make {command}`", page(self.results))

    def test_the_capture_caveat_ends_with_a_newer_measurement(self):
        for version, has_caveat in (("0.37.2", True), ("1.0", False)):
            self.assertEqual("instructions" in page({"connectors": {**self.results["connectors"], "version": version}}), has_caveat)

    def test_job_ratios_compare_equal_call_sizes(self):
        rates = {"plain, 100": 1_000, "plain, 1": 100, "priorities, 100": 900, "other-keys, 100": 400, "hot-key, 1": 60}
        path = {"gateway, single": [{"records_per_s": 7}], "River, single": [{"records_per_s": 9}],
                "pgmq, single": [{"records_per_s": 14}]}
        run = {**self.results["sql-queue"], "resident_mb": 50, "extra": {"time_partitions": 95, "other_keys_per_s": 300}}
        results = {"job-features": {**run, "lanes": {lane: [{"records_per_s": rate}] for lane, rate in rates.items()}},
                   "job-path": {**run, "lanes": path}}
        rows = [line.strip("| ").split(" | ") for line in target_table(results).splitlines() if "per call" in line]
        self.assertEqual([(row[2], row[-1]) for row in rows], [("0.9 ×", "yes"), ("0.4 ×", "NO"), ("0.6 ×", "yes"), ("0.5 ×", "NO")])
        for expected in ("| priorities 0.90; one hot key (one per call) 0.60 |", ") | – | 9 | – | – |"):
            self.assertIn(expected, page(results))

    def test_a_backlog_is_not_presented_as_latency(self):
        run = {**self.results["end-to-end"], "lanes": {"gateway": [{"p50_ms": 2.58}], "kafka": [{"p50_ms": 2883}]}}
        self.assertEqual(cell(run, "kafka", "p50_ms"), "2,880 (backlog)")
        self.assertIn('is marked "backlog"', page({"end-to-end": run}))
        self.assertNotIn("backlog", page({"end-to-end": {**run, "lanes": {"gateway": [{"p50_ms": 2.58}]}}}))

    def test_cells_are_rounded_medians_and_noise_is_marked(self):
        self.assertEqual([number(value) for value in (0, 0.4126, 999.7, 1_176_765)], ["0", "0.413", "1,000", "1,180,000"])
        for values, expected in (([10, 14, 11], "11"), ([10, 30, 11], "11 †"), ([], "–")):
            self.assertEqual(cell({"lanes": {"kafka": [{"rate": value} for value in values]}}, "kafka", "rate"), expected)

"""The tests against one set of tables: `run.sh test`."""

import argparse
import sys

import both_ways  # noqa: F401
import concurrent_writers  # noqa: F401
import one_group  # noqa: F401
import pgqueue_alone  # noqa: F401
import queue_handover  # noqa: F401
import schema_again  # noqa: F401
from tally import Tally
from sides import Context


def main():
    parser = argparse.ArgumentParser(prog="run.sh test")
    parser.add_argument("--database-url", required=True)
    parser.add_argument("--bootstrap", help="HOST:PORT of the gateway; without it pgQueue is tested alone")
    parser.add_argument("--schema", default="queue")
    parser.add_argument("--prefix", default="metadata_queue")
    options = parser.parse_args()
    tally = Tally()
    tally.run_all(Context(options.database_url, options.schema, options.prefix, options.bootstrap))
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())

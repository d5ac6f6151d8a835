"""Runs one producer or worker until it is killed: client.py KIND NAME SEED DIRECTORY BOOTSTRAP DATABASE_URL"""

import importlib
import sys

from journal import Journal


def main(kind, name, seed, directory, bootstrap, database_url):
    importlib.import_module(kind).run(Journal(directory, name, seed), bootstrap, database_url)


if __name__ == "__main__":
    main(*sys.argv[1:])

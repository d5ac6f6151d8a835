"""Runs the tests and ends with `N passed, N failed`. See run.sh."""

import inspect
import sys
import time
import traceback
from contextlib import ExitStack, closing

import test_clients
import test_confluent_kafka
import test_datahub
import test_validation
from clients import ProcessClient, PythonClient
from orders import WORK
from servers import dev_server

MODULES = (test_confluent_kafka, test_validation, test_datahub, test_clients)


def cases():
    """A test with a `cases` attribute runs once for each tuple of arguments in it."""
    for module in MODULES:
        for name, test in vars(module).items():
            if name.startswith("test_"):
                for arguments in getattr(test, "cases", [()]):
                    yield "-".join([name.removeprefix("test_"), *arguments]), test, arguments


def run(name, test, arguments, fixtures):
    """Passes the fixtures that the test's parameters name. `topic` is a topic name that no other test uses."""
    started, parameters = time.monotonic(), inspect.signature(test).parameters
    try:
        test(*arguments, **{key: value for key, value in {**fixtures, "topic": name}.items() if key in parameters})
    except Exception:
        print(f"FAILED {name}\n{traceback.format_exc()}", flush=True)
        return False
    print(f"ok {name} ({time.monotonic() - started:.1f} s)", flush=True)
    return True


def main(binary, *names):
    chosen = [case for case in cases() if not names or any(name in case[0] for name in names)]
    with dev_server(binary) as server, ExitStack() as stack:
        clients = {"python": PythonClient(server)}
        for name, command in (("node", ["node", WORK / "node/client.js"]), ("go", [WORK / "go-client"])):
            clients[name] = stack.enter_context(closing(ProcessClient(command, server)))
        results = [run(*case, {"server": server, "clients": clients}) for case in chosen]
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return bool(results) and all(results)


if __name__ == "__main__":
    sys.exit(not main(*sys.argv[1:]))

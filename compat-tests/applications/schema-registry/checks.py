"""Assertions and test parameters."""

import contextlib
import itertools

from confluent_kafka.schema_registry.error import SchemaRegistryError


def for_each(*choices):
    """Runs a test once for each combination of its first arguments."""

    def mark(test):
        test.cases = list(itertools.product(*choices))
        return test

    return mark


def assert_equal(actual, expected):
    assert actual == expected, f"got {actual!r}, expected {expected!r}"


@contextlib.contextmanager
def registry_error(status, error_code):
    try:
        yield
    except SchemaRegistryError as error:
        assert_equal((error.http_status_code, error.error_code), (status, error_code))
    else:
        raise AssertionError(f"the registry accepted the request; expected error {error_code}")

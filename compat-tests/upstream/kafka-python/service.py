"""In the place of a file that kafka-python's package leaves out: the server is there already, and starts nothing."""

from kafka import KafkaConsumer

# A consumer that subscribes while its first metadata are on their way forgets to ask for those of its topics until the old ones are
# of this age; at five minutes, its default, the tests give up.
KafkaConsumer.DEFAULT_CONFIG["metadata_max_age_ms"] = 3000


class ExternalService:
    def __init__(self, host, port):
        self.host, self.port = host, port

    def stop(self):
        pass


class SpawnedService:
    def __init__(self, *_):
        raise NotImplementedError("the tests get a server")

"""login.py CLIENT SETTINGS: one record to the topic, by a client in Python or by kcat."""

import asyncio
import json
import subprocess
import sys
import time


def librdkafka(settings):
    config = {"bootstrap.servers": settings["bootstrap"], "security.protocol": settings["protocol"],
              "ssl.ca.location": settings["ca"], "message.timeout.ms": 20_000}
    if settings["mechanism"]:
        config |= {"sasl.mechanism": settings["mechanism"], "sasl.username": settings["user"], "sasl.password": settings["password"]}
    else:
        config |= {"ssl.certificate.location": settings["certificate"], "ssl.key.location": settings["key"]}
    return config


def confluent_kafka(settings):
    from confluent_kafka import Producer

    config, failures = librdkafka(settings), []
    if settings["mechanism"] == "OAUTHBEARER":
        config["oauth_cb"] = lambda _: (settings["token"], time.time() + 600)
    producer = Producer(config)
    producer.poll(1)  # which asks for the token
    producer.produce(settings["topic"], settings["value"], on_delivery=lambda error, _: failures.append(error))
    producer.flush()
    if failures != [None]:
        raise SystemExit(str(failures))


def kcat(settings):
    config = [word for name, value in librdkafka(settings).items() for word in ("-X", f"{name}={value}")]
    subprocess.run(["kcat", "-P", "-t", settings["topic"], *config], input=settings["value"].encode(), check=True)


def kafka_python(settings):
    from kafka import KafkaProducer

    config = {"bootstrap_servers": settings["bootstrap"], "security_protocol": settings["protocol"], "ssl_cafile": settings["ca"]}
    if settings["mechanism"] == "OAUTHBEARER":
        try:
            from kafka.net.sasl.oauth import AbstractTokenProvider
        except ImportError:
            from kafka.oauth import AbstractTokenProvider
        provider = type("Provider", (AbstractTokenProvider,), {"token": lambda self: settings["token"]})
        config |= {"sasl_mechanism": "OAUTHBEARER", "sasl_oauth_token_provider": provider()}
    elif settings["mechanism"]:
        config |= {"sasl_mechanism": settings["mechanism"], "sasl_plain_username": settings["user"],
                   "sasl_plain_password": settings["password"]}
    else:
        config |= {"ssl_certfile": settings["certificate"], "ssl_keyfile": settings["key"]}
    producer = KafkaProducer(**config, max_block_ms=20_000)
    producer.send(settings["topic"], settings["value"].encode()).get(20)
    producer.close()


async def aiokafka(settings):
    from aiokafka import AIOKafkaProducer
    from aiokafka.abc import AbstractTokenProvider
    from aiokafka.helpers import create_ssl_context

    config = {"bootstrap_servers": settings["bootstrap"], "security_protocol": settings["protocol"]}
    files = {}

    class Provider(AbstractTokenProvider):
        async def token(self):
            return settings["token"]

    if settings["mechanism"] == "OAUTHBEARER":
        config |= {"sasl_mechanism": "OAUTHBEARER", "sasl_oauth_token_provider": Provider()}
    elif settings["mechanism"]:
        config |= {"sasl_mechanism": settings["mechanism"], "sasl_plain_username": settings["user"],
                   "sasl_plain_password": settings["password"]}
    else:
        files = {"certfile": settings["certificate"], "keyfile": settings["key"]}
    if settings["protocol"] != "SASL_PLAINTEXT":
        config["ssl_context"] = create_ssl_context(cafile=settings["ca"], **files)
    async with AIOKafkaProducer(**config) as producer:
        await producer.send_and_wait(settings["topic"], settings["value"].encode())


def main(client, path):
    with open(path, encoding="utf-8") as file:
        settings = json.load(file)
    if client == "aiokafka":
        asyncio.run(aiokafka(settings))
    else:
        {"confluent-kafka": confluent_kafka, "kcat": kcat}.get(client, kafka_python)(settings)


if __name__ == "__main__":
    main(*sys.argv[1:])

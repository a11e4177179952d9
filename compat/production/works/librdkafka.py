"""librdkafka as an idempotent producer or as a member of a group. It prints the lines of cluster/client-lines.ts."""
import itertools
import json
import signal
import sys
import time

from confluent_kafka import Consumer, Producer

POLL_MS = 25

role, name, topic = sys.argv[1:4]
partitions, tick_ms, payload_bytes, settings = map(json.loads, sys.argv[4:])
signals = []
signal.signal(signal.SIGTERM, lambda *_: signals.append(True))


def say(*words):
    sys.stdout.write(" ".join(map(str, [time.monotonic_ns() // 1000, *words])) + "\n")
    sys.stdout.flush()


def produce():
    producer = Producer({**settings, "enable.idempotence": True})
    numbers = itertools.count()

    def send(number, partition):
        def report(error, message):
            if error:
                say("failed", number, partition, error.name())
            else:
                say("acked", number, partition, -1 if message.offset() is None else message.offset())

        say("sent", number, partition)
        payload = f"{name}:{number}:".ljust(payload_bytes, chr(97 + number % 26))
        producer.produce(topic, payload, partition=partition, on_delivery=report)

    while not signals:
        for partition in range(partitions):
            send(next(numbers), partition)
        for _ in range(tick_ms // POLL_MS):
            time.sleep(POLL_MS / 1000)
            producer.poll(0)
    producer.flush()


def read():
    consumer = Consumer({**settings, "group.id": f"{topic}-{name}", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while not signals:
        message = consumer.poll(0.2)
        if message is not None and message.error():
            print(message.error(), file=sys.stderr)
        elif message is not None:
            say("read", message.partition(), message.offset(), message.value().decode())
    consumer.close()


say("ready")
{"produce": produce, "read": read}[role]()

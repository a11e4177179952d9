"""Consumes a queue with confluent-kafka's ShareConsumer, and prints the value and delivery count of each delivery.

It releases the first delivery of each multiple of 3, and rejects the other multiples of 5.
"""
import sys

from confluent_kafka import AcknowledgeType, ShareConsumer

bootstrap, name, deliveries = sys.argv[1], sys.argv[2], int(sys.argv[3])
consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": name, "share.acknowledgement.mode": "explicit"})
consumer.subscribe([name])
while deliveries > 0:
    for message in consumer.poll(0.2):
        if message.error():
            sys.exit(str(message.error()))
        value, count = int(message.value()), message.delivery_count()
        print(value, count)
        deliveries -= 1
        if value % 3 == 0 and count == 1:
            consumer.acknowledge(message, AcknowledgeType.RELEASE)
        else:
            consumer.acknowledge(message, AcknowledgeType.REJECT if value % 5 == 0 else AcknowledgeType.ACCEPT)
    for error in consumer.commit_sync(10).values():
        if error is not None:
            sys.exit(str(error))
consumer.close()

"""Writes and reads records with the serializers of confluent-kafka-python. README.md describes the commands."""
import json
import sys
from pathlib import Path

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

client = SchemaRegistryClient({"url": sys.argv[1]})


def order_class(folder):
    files = descriptor_pb2.FileDescriptorSet.FromString(Path(folder, "order.binpb").read_bytes())
    return message_factory.GetMessages(files.file)["shop.Order"]


def order_schema(folder, extension, schema_type, name):
    subject = f"customer.{extension}"
    client.register_schema(subject, Schema(Path(folder, subject).read_text(), schema_type))
    return Schema(Path(folder, f"order.{extension}").read_text(), schema_type, [SchemaReference(name, subject, 1)])


def write(form, context, folder, text):
    value = json.loads(text)
    if form == "avro":
        serializer = AvroSerializer(client, order_schema(folder, "avsc", "AVRO", "shop.Customer"))
    elif form == "json":
        serializer = JSONSerializer(order_schema(folder, "json", "JSON", "customer.json"), client)
    else:
        order = order_class(folder)
        serializer, value = ProtobufSerializer(order, client), json_format.ParseDict(value, order())
    return serializer(value, context).hex()


def read(form, context, folder, record):
    data = bytes.fromhex(record)
    if form == "avro":
        value = AvroDeserializer(client)(data, context)
    elif form == "json":
        value = JSONDeserializer(None, schema_registry_client=client)(data, context)
    else:
        deserializer = ProtobufDeserializer(order_class(folder), schema_registry_client=client)
        value = json_format.MessageToDict(deserializer(data, context))
    return json.dumps(value)


for line in sys.stdin:
    command, form, topic, *rest = line.rstrip("\n").split("\t")
    try:
        result = {"write": write, "read": read}[command](form, SerializationContext(topic, MessageField.VALUE), *rest)
        print(f"ok\t{result}")
    except Exception as error:
        print(f"error\t{type(error).__name__}: {error}".replace("\n", " "))

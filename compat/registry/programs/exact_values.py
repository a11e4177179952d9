"""Generates the values of `exact-values` from a seed, and compares what Ottla made of them.

Arguments: write or compare, the registry, the seed, the count, and the descriptors of exact_values.proto.
Each generator returns a value as Ottla's JSON has it, and as the library has it.
"""
import base64
import json
import random
import re
import sys
from datetime import datetime, timedelta, timezone
from decimal import Decimal, getcontext
from pathlib import Path
from uuid import UUID

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.common.protobuf import decimal_to_protobuf, protobuf_to_decimal
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from fastavro.const import DAYS_PER_MONTH
from google.protobuf import descriptor_pb2, json_format, message_factory

command, url, seed, count, descriptors = sys.argv[1:]
getcontext().prec = 100
rng = random.Random(seed)
client = SchemaRegistryClient({"url": url})
files = descriptor_pb2.FileDescriptorSet.FromString(Path(descriptors).read_bytes()).file
Row = message_factory.GetMessages(files)["Row"]


def between(low, high):
    small = rng.randint(low, high) >> rng.randrange(high.bit_length())
    return rng.choice([low, high, small, small, rng.randint(low, high), rng.randint(low, high)])


def same(value):
    return value, value


def integer(bits):
    return same(between(-(2 ** (bits - 1)), 2 ** (bits - 1) - 1))


def decimal(precision, scale):
    return same(Decimal(between(1 - 10**precision, 10**precision - 1)).scaleb(-scale))


def text():
    return same("".join(rng.choices('a1 "\\\n\0é\u2028😀', k=rng.randrange(8))))


def double():
    return same(rng.uniform(-1, 1) * 10.0 ** rng.randint(-300, 300))


def single():
    return same(rng.randint(-999, 999) / 8)


def converted(native, show):
    return show(native), native


def moment(digits, zone=None):
    micros = between(-62135596800 * 10**digits, 253402300800 * 10**digits - 1) * 10 ** (6 - digits)
    return datetime(1970, 1, 1, tzinfo=zone) + timedelta(microseconds=micros)


def iso(value):
    return value.isoformat().replace("+00:00", "Z"), value


def nanos(zone):
    total = integer(64)[0]
    return f"{(datetime(1970, 1, 1) + timedelta(seconds=total // 10**9)).isoformat()}.{total % 10**9:09}{zone}", total


def duration():
    """fastavro has a timedelta, so each part stays below the next larger unit."""
    months, days, ms = between(0, 10**6), between(0, DAYS_PER_MONTH - 1), between(0, 86_399_999)
    native = timedelta(days=months * DAYS_PER_MONTH + days, milliseconds=ms)
    return {"months": months, "days": days, "milliseconds": ms}, native


def big_decimal():
    unscaled, scale = integer(100)[0], rng.randrange(30)
    data = unscaled.to_bytes(max(unscaled, ~unscaled).bit_length() // 8 + 1, "big", signed=True)
    return Decimal(unscaled).scaleb(-scale), bytes([2 * len(data), *data, 2 * scale])


def record(pairs):
    return tuple({name: pair[side] for name, pair in pairs.items()} for side in (0, 1))


def several(make):
    pairs = [make() for _ in range(rng.randrange(3))]
    return [shown for shown, _ in pairs], [native for _, native in pairs]


def logical(name, base, **more):
    fixed = {"type": "fixed", "name": f"{name}_{base}", "size": base}
    return {**(fixed if isinstance(base, int) else {"type": base}), "logicalType": name, **more}


# fastavro gives the last three as their base types, so their generators follow the specification.
scalars = {
    "flag": ("boolean", lambda: same(rng.random() < 0.5)),
    "small_id": ("int", lambda: integer(32)),
    "large_id": ("long", lambda: integer(64)),
    "single": ("float", single),
    "ratio": ("double", double),
    "title": ("string", text),
    "price": (logical("decimal", "bytes", precision=10, scale=2), lambda: decimal(10, 2)),
    "balance": (logical("decimal", 16, precision=38, scale=18), lambda: decimal(38, 18)),
    "uuid_text": (logical("uuid", "string"), lambda: converted(UUID(bytes=rng.randbytes(16)), str)),
    "uuid_bytes": (logical("uuid", 16), lambda: converted(UUID(bytes=rng.randbytes(16)), str)),
    "born": (logical("date", "int"), lambda: iso(moment(0).date())),
    "time_ms": (logical("time-millis", "int"), lambda: iso(moment(3).time())),
    "time_us": (logical("time-micros", "long"), lambda: iso(moment(6).time())),
    "at_ms": (logical("timestamp-millis", "long"), lambda: iso(moment(3, timezone.utc))),
    "at_us": (logical("timestamp-micros", "long"), lambda: iso(moment(6, timezone.utc))),
    "local_ms": (logical("local-timestamp-millis", "long"), lambda: iso(moment(3))),
    "local_us": (logical("local-timestamp-micros", "long"), lambda: iso(moment(6))),
    "span": (logical("duration", 12), duration),
    "at_ns": (logical("timestamp-nanos", "long"), lambda: nanos("Z")),
    "local_ns": (logical("local-timestamp-nanos", "long"), lambda: nanos("")),
    "any_scale": (logical("big-decimal", "bytes"), big_decimal),
}


def avro_schema():
    optional = [{"name": name, "type": ["null", kind]} for name, (kind, _) in scalars.items()]
    inner = {"type": "record", "name": "inner.Part", "fields": optional}
    fields = {name: kind for name, (kind, _) in scalars.items()}
    fields.update(raw="bytes", parts={"type": "array", "items": {"type": "map", "values": inner}})
    return json.dumps({"type": "record", "name": "Row", "fields": [{"name": n, "type": t} for n, t in fields.items()]})


def avro_row():
    def part():
        return record({"a": record({name: rng.choice([make(), same(None)]) for name, (_, make) in scalars.items()})})

    raw = converted(rng.randbytes(5), lambda data: data.decode("latin1"))
    return record({**{name: make() for name, (_, make) in scalars.items()}, "raw": raw, "parts": several(part)})


def protobuf_row():
    def price():
        scale = rng.randrange(20)
        value = decimal(38, scale)[0]
        return value, {"value": decimal_to_protobuf(value, scale).value, "scale": scale}

    def stamp():
        shown, total = nanos("Z")
        return shown, {"seconds": total // 10**9, "nanos": total % 10**9}

    shown, native = record({
        **{name: scalars[name][1]() for name in ["flag", "small_id", "large_id", "single", "ratio", "title"]},
        "unsigned_id": same(between(0, 2**64 - 1)),
        "steps": several(lambda: integer(64)),
        "raw": converted(rng.randbytes(5), lambda data: base64.b64encode(data).decode()),
        "price": price(),
        "at_ns": stamp(),
        "history": record({"a": stamp()}),
    })
    return shown, Row(**native)


def json_row():
    names = ["flag", "large_id", "ratio", "title", "price", "balance"]
    return record({name: scalars[name][1]() for name in names})


def dumps(value):
    if isinstance(value, dict):
        return "{" + ",".join(f"{json.dumps(name)}:{dumps(each)}" for name, each in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(dumps, value)) + "]"
    return format(value, "f") if isinstance(value, Decimal) else json.dumps(value)


def loads(line):
    """Zeros at the end of a time do not count."""
    trimmed = re.sub(r"(?<=\d\d:\d\d:\d\d)\.\d+", lambda found: found[0].rstrip("0").rstrip("."), line)
    return json.loads(trimmed, parse_float=Decimal)


def comparable(value):
    if not isinstance(value, Row):
        return {**value, "ratio": float(value["ratio"])}
    fields = {field.name: getattr(value, field.name) for field in Row.DESCRIPTOR.fields}
    return {**fields, "price": protobuf_to_decimal(value.price)}


json_types = {"flag": "boolean", "large_id": "integer", "title": "string", "ratio": "number", "price": "number", "balance": "number"}
json_schema = json.dumps({"title": "Row", "properties": {name: {"type": kind} for name, kind in json_types.items()}})
formats = {
    "avro": (avro_row, AvroSerializer(client, avro_schema()), AvroDeserializer(client)),
    "protobuf": (protobuf_row, ProtobufSerializer(Row, client), ProtobufDeserializer(Row)),
    "json": (
        json_row,
        JSONSerializer(json_schema, client, json_encode=dumps),
        JSONDeserializer(json_schema, json_decode=lambda data: json.loads(data, parse_float=Decimal)),
    ),
}
rows = {name: [make() for _ in range(int(count))] for name, (make, _, _) in formats.items()}


def write(name):
    context = SerializationContext(name, MessageField.VALUE)
    records = [base64.b64encode(formats[name][1](native, context)).decode() for _, native in rows[name]]
    return {"format": name, "texts": [dumps(shown) for shown, _ in rows[name]], "records": records}


def sql_row_class():
    """SQL numbers its columns from 1, and writes a float as a double and a sint64 as an int64."""
    copies = descriptor_pb2.FileDescriptorSet(file=files).file
    row = next(message for file in copies for message in file.message_type if message.name == "Row")
    for number, field in enumerate(row.field, 1):
        field.number = number
        field.type = {field.TYPE_FLOAT: field.TYPE_DOUBLE, field.TYPE_SINT64: field.TYPE_INT64}.get(field.type, field.type)
    return message_factory.GetMessages(copies)["Row"]


def from_sql(value, name=""):
    """SQL writes a duration as a record."""
    if name == "span" and value is not None:
        return timedelta(days=value["months"] * DAYS_PER_MONTH + value["days"], milliseconds=value["milliseconds"])
    if isinstance(value, dict):
        return {key: from_sql(each, key) for key, each in value.items()}
    return [from_sql(each) for each in value] if isinstance(value, list) else value


def reader(entrance, name):
    if entrance != "SQL":
        return formats[name][2]
    if name != "protobuf":
        return lambda *given: from_sql(formats[name][2](*given))
    read = ProtobufDeserializer(sql_row_class())
    return lambda *given: json_format.ParseDict(json_format.MessageToDict(read(*given)), Row())


def differences(result):
    name = result["format"]
    context = SerializationContext(name, MessageField.VALUE)
    read = reader(result["entrance"], name)
    for (shown, native), item in zip(rows[name], result["items"], strict=True):
        if result["direction"] == "read":
            expected, found = loads(dumps(shown)), loads(item)
        else:
            expected, found = comparable(native), comparable(read(base64.b64decode(item), context))
        for field in expected.keys() | found.keys():
            place = f"{result['entrance']}, {result['direction']}, {name}, {field}"
            wanted, got = expected.get(field), found.get(field)
            yield None if wanted == got else f"{place}: expected {wanted!r}, found {got!r}"


if command == "write":
    print(json.dumps([write(name) for name in formats]))
else:
    compared = [each for result in json.load(sys.stdin) for each in differences(result)]
    print(json.dumps({"fields": len(compared), "differences": [each for each in compared if each]}))

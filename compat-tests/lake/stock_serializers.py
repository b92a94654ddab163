"""Writes and reads Confluent's wire format with its own serializers, as lines of hex."""

import datetime
import decimal
import json
import sys

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import api_pb2, type_pb2

registry = SchemaRegistryClient({"url": sys.argv[2]})


def context(topic):
    return SerializationContext(topic, MessageField.VALUE)


def record(name, **fields):
    listed = [{"name": field, "type": kind} for field, kind in fields.items()]
    return json.dumps({"type": "record", "name": name, "fields": listed})


def avro():
    registry.register_schema("place", Schema(record("Place", city="string"), "AVRO"))
    order = record(
        "Order",
        id="long",
        price={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
        at={"type": "long", "logicalType": "timestamp-micros"},
        state={"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]},
        place=["null", "Place"],
    )
    schema = Schema(order, "AVRO", [SchemaReference("Place", "place", 1)])
    value = {
        "id": 2**63 - 1,
        "price": decimal.Decimal("-12.30"),
        "at": datetime.datetime(2024, 2, 29, 1, 2, 3, 4, tzinfo=datetime.UTC),
        "state": "PAID",
        "place": {"city": "Köln"},
    }
    return AvroSerializer(registry, schema)(value, context("avro"))


def protobuf():
    value = api_pb2.Method(name="get", request_streaming=True, options=[type_pb2.Option(name="o")])
    return ProtobufSerializer(api_pb2.Method, registry)(value, context("protobuf"))


def json_schema():
    properties = {"id": {"type": "integer"}, "note": {"type": "string"}}
    schema = json.dumps({"title": "Order", "type": "object", "properties": properties})
    return JSONSerializer(schema, registry)({"id": 2**63 - 1}, context("json"))


if sys.argv[1] == "write":
    for write in (avro, protobuf, json_schema):
        print(write().hex())
else:
    deserialize = AvroDeserializer(registry)
    for line in sys.stdin:
        row = deserialize(bytes.fromhex(line), context("all"))
        print(json.dumps(row, default=str, separators=(",", ":")))

"""Takes the steps of topic-checks.ts from standard input, and answers each with a line."""

import json
import sys

from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import (
    SchemaRegistryClient,
    header_schema_id_serializer,
    topic_record_subject_name_strategy,
)
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.timestamp_pb2 import Timestamp

BOOTSTRAP, REGISTRY = sys.argv[1:]
producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True, "batch.size": 4096})
results = []


def produce(topic, value, headers=None):
    def note(error, _):
        results.append("stored" if error is None else error.name())

    producer.produce(topic, value=value, headers=headers, on_delivery=note)


def send(topic, count):
    results.clear()
    for index in range(count):
        produce(topic, b"%-1000d" % index)
    return "sending"


def read(topic, count):
    settings = {"group.id": topic, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 50}
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, **settings})
    consumer.subscribe([topic])
    numbers = []
    while len(numbers) < count:
        messages = consumer.consume(count, 0.1)
        numbers.extend(each.value().decode().strip() for each in messages)
        if messages:
            consumer.commit(asynchronous=False)
    consumer.close()
    producer.flush()
    return ",".join(numbers) if results == ["stored"] * count else str(results)


def protobuf_class():
    """The second message of its file, with a field of an imported type."""
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3")
    file.dependency.append("google/protobuf/timestamp.proto")
    file.message_type.add(name="Other")
    message = file.message_type.add(name="Order")
    message.field.add(name="at", number=1, type=11, label=1, type_name=".google.protobuf.Timestamp")
    message.field.add(name="sku", number=2, type=9, label=1)
    pool = descriptor_pool.Default()
    pool.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


ORDER = protobuf_class()
AVRO = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "sku", "type": "string"}]})
JSON = json.dumps({"title": "Item", "type": "object", "properties": {"sku": {"type": "string"}}})


def schemas(topic, in_header):
    """For each format: a record that registers its schema, the same cut off, and a good one again."""
    registry = SchemaRegistryClient({"url": REGISTRY})
    settings = {"subject.name.strategy": topic_record_subject_name_strategy}
    if in_header:
        settings["schema.id.serializer"] = header_schema_id_serializer
    results.clear()
    for serializer, value in [
        (AvroSerializer(registry, AVRO, conf=settings), {"sku": "tea"}),
        (JSONSerializer(JSON, registry, conf=settings), {"sku": "tea"}),
        (ProtobufSerializer(ORDER, registry, settings), ORDER(at=Timestamp(seconds=4), sku="tea")),
    ]:
        context = SerializationContext(topic, MessageField.VALUE, [])
        data = serializer(value, context)
        for each in [data, data[:-1], data]:
            produce(topic, each, context.headers)
            producer.flush()
    return ",".join(results)


for line in sys.stdin:
    step, name, number = line.split()
    print("=", {"send": send, "read": read, "schemas": schemas}[step](name, int(number)), flush=True)

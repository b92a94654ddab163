"""Writes one order, or prints all of a topic as JSON, with the serializers of confluent-kafka.

confluent_records.py write|read avro|protobuf|json BOOTSTRAP REGISTRY_URL
The topic has the name of the format. Keys are Avro, and values have that format.
"""

import json
import sys

from confluent_kafka import DeserializingConsumer, SerializingProducer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

action, topic, bootstrap, url = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})
PATIENCE = 60

ORDER = {"id": 2**53 + 1, "name": "Renée 😀", "qty": 0, "paid": False, "state": "NEW", "tip": None}
AVRO = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "name", "type": "string"},
        {"name": "qty", "type": "int"},
        {"name": "paid", "type": "boolean"},
        {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "SENT"]}},
        {"name": "tip", "type": ["null", "int"]},
    ],
}
JSON_SCHEMA = {
    "title": "Order",
    "type": "object",
    "properties": {"id": {"type": "integer"}, "qty": {"type": "integer"}, "tip": {"type": ["null", "integer"]}},
    "required": list(ORDER),
}
# The order is the second message of its file, so a record needs its message index.
PROTO = """
    name: "order.proto" syntax: "proto3"
    enum_type { name: "State" value { name: "NEW" number: 0 } value { name: "SENT" number: 1 } }
    message_type { name: "Other" }
    message_type {
      name: "Order"
      field { name: "id" number: 1 label: LABEL_OPTIONAL type: TYPE_INT64 }
      field { name: "name" number: 2 label: LABEL_OPTIONAL type: TYPE_STRING }
      field { name: "qty" number: 3 label: LABEL_OPTIONAL type: TYPE_INT32 }
      field { name: "paid" number: 4 label: LABEL_OPTIONAL type: TYPE_BOOL }
      field { name: "state" number: 5 label: LABEL_OPTIONAL type: TYPE_ENUM type_name: ".State" }
      field { name: "tip" number: 6 label: LABEL_OPTIONAL type: TYPE_INT32 oneof_index: 0 proto3_optional: true }
      oneof_decl { name: "_tip" }
    }
"""
pool = descriptor_pool.DescriptorPool()
pool.Add(text_format.Parse(PROTO, descriptor_pb2.FileDescriptorProto()))
Order = message_factory.GetMessageClass(pool.FindMessageTypeByName("Order"))


def write():
    serializer, value = {
        "avro": (AvroSerializer(registry, json.dumps(AVRO)), ORDER),
        "protobuf": (ProtobufSerializer(Order, registry), Order(**ORDER)),
        "json": (JSONSerializer(json.dumps(JSON_SCHEMA), registry), ORDER),
    }[topic]
    serializers = {"key.serializer": AvroSerializer(registry, '"string"'), "value.serializer": serializer}
    producer = SerializingProducer({"bootstrap.servers": bootstrap, **serializers})
    producer.produce(topic, key="first", value=value)
    if producer.flush(PATIENCE) != 0:
        sys.exit("the order was not stored")


def as_dict(order):
    if isinstance(order, dict):
        return order
    state = pool.FindEnumTypeByName("State").values_by_number[order.state].name
    fields = {name: getattr(order, name) for name in ORDER}
    return {**fields, "state": state, "tip": order.tip if order.HasField("tip") else None}


def read():
    deserializer = {
        "avro": AvroDeserializer(registry),
        "protobuf": ProtobufDeserializer(Order, schema_registry_client=registry),
        "json": JSONDeserializer(None, schema_registry_client=registry),
    }[topic]
    deserializers = {"key.deserializer": AvroDeserializer(registry), "value.deserializer": deserializer}
    consumer = DeserializingConsumer({"bootstrap.servers": bootstrap, "group.id": topic, **deserializers})
    partition = TopicPartition(topic, 0, 0)
    consumer.assign([partition])
    for _ in range(*consumer.get_watermark_offsets(partition, PATIENCE)):
        message = consumer.poll(PATIENCE)
        order = as_dict(message.value())
        # As a JSON number, the id would lose its last digit in JavaScript.
        print(json.dumps({"key": message.key(), **order, "id": str(order["id"])}))
    consumer.close()


{"write": write, "read": read}[action]()

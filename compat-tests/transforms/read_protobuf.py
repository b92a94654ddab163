"""Prints the first records of a topic as Confluent's deserializer reads them.

Its classes come from protoc, which compiles the registered schemas.
"""

import json
import subprocess
import sys
from pathlib import Path

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

brokers, registry_url, protoc, folder, topic, count = sys.argv[1:]
registry = SchemaRegistryClient({"url": registry_url})
# The deserializer's module has loaded these into the default pool.
IMPORTS = [
    "google/protobuf/descriptor.proto",
    "google/protobuf/timestamp.proto",
    "google/type/date.proto",
    "google/type/timeofday.proto",
    "confluent/meta.proto",
    "confluent/type/decimal.proto",
]


def reader(part):
    pool = descriptor_pool.Default()
    files = descriptor_pb2.FileDescriptorSet()
    for name in IMPORTS:
        pool.FindFileByName(name).CopyToProto(files.file.add())
    Path(folder, "imports").write_bytes(files.SerializeToString())
    text = registry.get_latest_version(f"{topic}-{part}").schema.schema_str
    Path(folder, f"{part}.proto").write_text(text)
    words = ["--descriptor_set_in=imports", "-I.", "-ocompiled", f"{part}.proto"]
    subprocess.run([protoc, *words], cwd=folder, check=True)
    files.ParseFromString(Path(folder, "compiled").read_bytes())
    file = pool.AddSerializedFile(files.file[0].SerializeToString())
    [message] = file.message_types_by_name.values()
    deserialize = ProtobufDeserializer(message_factory.GetMessageClass(message), {}, registry)
    return lambda data: json_format.MessageToDict(
        deserialize(data, SerializationContext(topic, part)), preserving_proto_field_name=True
    )


read_key, read_value = reader("key"), reader("value")
consumer = Consumer({"bootstrap.servers": brokers, "group.id": "stock"})
consumer.assign([TopicPartition(topic, 0, 0)])
records = consumer.consume(int(count), 60)
print(json.dumps([[read_key(it.key()), read_value(it.value())["after"]] for it in records]))
consumer.close()

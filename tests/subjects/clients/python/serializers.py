"""Confluent's serializers and registry client. serializers.py BOOTSTRAP REGISTRY_URL SCENARIO [TOPIC]

Each scenario is a function below; the calling test reports any failed assertion. All three formats describe the same
order, whose customer is a reference to another schema.
"""

import json
import sys

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    Producer,
    TopicPartition,
)
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    header_schema_id_serializer,
    prefix_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import (
    descriptor_pb2,
    descriptor_pool,
    json_format,
    message_factory,
    text_format,
    timestamp_pb2,
)

bootstrap, url, scenario, *topics = sys.argv[1:]

AVRO_CUSTOMER = {"type": "record", "name": "shop.Customer", "fields": [{"name": "name", "type": "string"}]}
AVRO_FIELDS = [
    {"name": "id", "type": "int"},
    {"name": "customer", "type": "shop.Customer"},
    {"name": "sizes", "type": {"type": "map", "values": "int"}},
]
JSON_CUSTOMER = {"type": "object", "properties": {"name": {"type": "string"}}, "required": ["name"]}
JSON_ORDER = {
    "$schema": "http://json-schema.org/draft-07/schema#",
    "title": "Order",
    "type": "object",
    "properties": {
        "id": {"type": "integer"},
        "customer": {"$ref": "customer.json"},
        "sizes": {"type": "object", "additionalProperties": {"type": "integer"}},
    },
}
# The descriptors that protoc would generate. Order is not the first message, so its records carry a message path.
PROTO_CUSTOMER = """name: "shop/customer.proto" package: "shop" syntax: "proto3"
    message_type { name: "Customer" field { name: "name" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING } }"""
PROTO_ORDER = """name: "shop/order.proto" package: "shop" syntax: "proto3"
    dependency: ["shop/customer.proto", "google/protobuf/timestamp.proto"]
    message_type {
        name: "Receipt"
        field { name: "at" number: 1 label: LABEL_OPTIONAL type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
        field { name: "note" number: 2 label: LABEL_OPTIONAL type: TYPE_STRING oneof_index: 0 proto3_optional: true }
        oneof_decl { name: "_note" }
    }
    message_type {
        name: "Order"
        field { name: "id" number: 1 label: LABEL_OPTIONAL type: TYPE_INT32 }
        field { name: "customer" number: 2 label: LABEL_OPTIONAL type: TYPE_MESSAGE type_name: ".shop.Customer" }
        field { name: "sizes" number: 3 label: LABEL_REPEATED type: TYPE_MESSAGE type_name: ".shop.Order.SizesEntry" }
        nested_type {
            name: "SizesEntry"
            options { map_entry: true }
            field { name: "key" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING }
            field { name: "value" number: 2 label: LABEL_OPTIONAL type: TYPE_INT32 }
        }
    }"""


def registry():
    """Returns a client with empty caches, so that its answers come from the server."""
    return SchemaRegistryClient({"url": url})


def order(number):
    return {"id": number, "customer": {"name": "Zoë"}, "sizes": {"m": 2}}


def reference(name, schema, schema_type):
    registered = registry().register_schema_full_response(name, Schema(json.dumps(schema), schema_type))
    return [SchemaReference(name, name, registered.version)]


def avro_order(fields):
    text = json.dumps({"type": "record", "name": "shop.Order", "fields": fields})
    return Schema(text, "AVRO", reference("shop.Customer", AVRO_CUSTOMER, "AVRO"))


def order_class():
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    for text in [PROTO_CUSTOMER, PROTO_ORDER]:
        pool.AddSerializedFile(text_format.Parse(text, descriptor_pb2.FileDescriptorProto()).SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def serializer(kind, conf):
    if kind == "avro":
        return AvroSerializer(registry(), avro_order(AVRO_FIELDS), conf=conf)
    if kind == "json":
        schema = Schema(json.dumps(JSON_ORDER), "JSON", reference("customer.json", JSON_CUSTOMER, "JSON"))
        return JSONSerializer(schema, registry(), conf=conf)
    message_class = order_class()
    serialize = ProtobufSerializer(message_class, registry(), conf)
    return lambda value, context: serialize(json_format.ParseDict(value, message_class()), context)


def deserializer(kind):
    if kind == "avro":
        return AvroDeserializer(registry())
    if kind == "json":
        return JSONDeserializer(None, schema_registry_client=registry())
    deserialize = ProtobufDeserializer(order_class(), schema_registry_client=registry())
    return lambda value, context: json_format.MessageToDict(deserialize(value, context))


def send(topic, value, headers=None):
    """Produces one record and returns its error, if any."""
    errors = []
    producer = Producer({"bootstrap.servers": bootstrap})
    producer.produce(topic, value, headers=headers, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0
    return errors[0]


def write():
    """Writes orders 1 to 4 to each topic, which is named after its format and validates payloads."""
    settings = [
        {"schema.id.serializer": prefix_schema_id_serializer},
        {"schema.id.serializer": header_schema_id_serializer},
        {"auto.register.schemas": False},
        {"auto.register.schemas": False, "use.latest.version": True},
    ]
    for topic in topics:
        for number, conf in enumerate(settings, 1):
            context = SerializationContext(topic, MessageField.VALUE, [])
            value = serializer(topic, conf)(order(number), context)
            assert bool(context.headers) == (number == 2)
            assert (error := send(topic, value, context.headers)) is None, (topic, conf, error)
        assert registry().get_versions(f"{topic}-value") == [1]
        for invalid in [b"plain text", value[:-1]]:
            assert send(topic, invalid).code() == KafkaError.INVALID_RECORD, (topic, invalid)


def read():
    """Expects orders 1 to 5 in each topic."""
    for topic in topics:
        deserialize = deserializer(topic)
        consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "none", "enable.auto.commit": False})
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        records = consumer.consume(5, 60)
        values = [deserialize(it.value(), SerializationContext(topic, MessageField.VALUE, it.headers())) for it in records]
        assert values == [order(number) for number in range(1, 6)], (topic, values)
        consumer.close()


def refusal(call, *arguments, **options):
    try:
        call(*arguments, **options)
    except SchemaRegistryError as error:
        return error
    raise AssertionError(f"{call.__name__}{arguments} succeeded")


def evolve():
    subject = "shop/orders value"
    first = registry().register_schema_full_response(subject, avro_order(AVRO_FIELDS))
    assert registry().get_schema_by_guid(first.guid) == registry().get_schema(first.schema_id)
    assert registry().get_referenced_by("shop.Customer", 1) == [first.schema_id]

    required = avro_order([*AVRO_FIELDS, {"name": "total", "type": "long"}])
    assert not registry().test_compatibility(subject, required)
    error = refusal(registry().register_schema, subject, required)
    assert (error.http_status_code, error.error_code) == (409, 40901), error
    assert "total" in error.error_message and "default" in error.error_message, error

    optional = avro_order([*AVRO_FIELDS, {"name": "total", "type": "long", "default": 0}])
    assert registry().test_compatibility_all_versions(subject, optional)
    assert registry().register_schema_full_response(subject, optional).version == 2
    registry().set_compatibility(subject, "FULL_TRANSITIVE")
    assert registry().get_compatibility(subject) == "FULL_TRANSITIVE"

    registry().update_mode(subject, "READONLY")
    assert refusal(registry().delete_subject, subject).error_code == 42205
    registry().delete_mode(subject)
    assert refusal(registry().delete_subject, "shop.Customer").error_code == 42206
    assert registry().delete_subject(subject) == [1, 2]
    assert registry().get_subjects() == ["shop.Customer"]
    assert registry().get_schema(first.schema_id).references[0].subject == "shop.Customer"
    assert registry().delete_subject(subject, permanent=True) == [1, 2]
    assert refusal(registry().get_schema, first.schema_id).error_code == 40403


globals()[scenario]()

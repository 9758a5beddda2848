"""Random nested schemas and values in all three formats, with the rows that a table must make of them."""

import datetime
import random
import struct
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any

from google.protobuf import (
    descriptor_pb2,
    descriptor_pool,
    message_factory,
    timestamp_pb2,
)

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
TEXTS = ["", "a", "é\U0010ffff" * 12, "x" * 16, "x" * 17, "quote'\n"]
DOUBLES = [-1.5, 0.0, 2.25, 1e300, float("inf"), float("nan")]
Field = descriptor_pb2.FieldDescriptorProto


@dataclass
class Leaf:
    """A scalar type in each format that has it, and its values."""

    values: list[Any]
    avro: Any = None
    protobuf: Any = None
    json: Any = None


def logical(base: str, name: str, **more: int) -> dict[str, Any]:
    return {"type": base, "logicalType": name, **more}


def decimals(precision: int) -> Leaf:
    largest = Decimal("9" * (precision - 2) + ".99")
    return Leaf([largest.copy_negate(), Decimal("-0.01"), Decimal("0.00"), Decimal("1.28"), largest], logical("bytes", "decimal", precision=precision, scale=2))


TIMES = [EPOCH + datetime.timedelta(milliseconds=ms) for ms in (-(10**12), -1, 0, 1_800_000_000_123)]
LEAVES = [
    Leaf([False, True], "boolean", Field.TYPE_BOOL, "boolean"),
    Leaf([-(2**31), -1, 0, 2**31 - 1], "int", Field.TYPE_SINT32),
    Leaf([-(2**63), 0, 2**53 + 1, 2**63 - 1], "long", Field.TYPE_INT64, "integer"),
    Leaf([0, 2**32 - 1], protobuf=Field.TYPE_UINT32),
    Leaf([0, 2**64 - 1], protobuf=Field.TYPE_UINT64),
    Leaf([struct.unpack("f", struct.pack("f", 0.1))[0], -2.5, float("nan")], "float", Field.TYPE_FLOAT),
    Leaf(DOUBLES, "double", Field.TYPE_DOUBLE),
    Leaf([-1.5, 3, 1e300], json="number"),
    Leaf(TEXTS, "string", Field.TYPE_STRING, "string"),
    Leaf([b"", b"\x00", b"\xff" * 17], "bytes", Field.TYPE_BYTES),
    Leaf([time.date() for time in TIMES], logical("int", "date")),
    Leaf([datetime.time(0), datetime.time(23, 59, 59, 999_000)], logical("int", "time-millis")),
    Leaf(TIMES, logical("long", "timestamp-millis"), ".google.protobuf.Timestamp"),
    Leaf([time.replace(tzinfo=None) for time in TIMES], logical("long", "local-timestamp-micros")),
    Leaf([uuid.UUID(int=1), uuid.UUID(int=2**128 - 1)], logical("string", "uuid")),
    *map(decimals, (9, 18, 19, 38)),
]


@dataclass
class Type:
    kind: str  # leaf, struct, list or map
    leaf: Leaf = field(default_factory=lambda: LEAVES[0])
    children: list[Type] = field(default_factory=list)


def random_struct(rng: random.Random, format: str, depth: int = 0) -> Type:
    """At the top it has every scalar, and lists and maps of structs."""
    leaves = [Type("leaf", leaf) for leaf in LEAVES if getattr(leaf, format)]

    def nested(level: int, kinds: list[str]) -> Type:
        kind = rng.choice(kinds if level < 3 else ["leaf"])
        if kind == "leaf":
            return rng.choice(leaves)
        if kind == "struct":
            return Type(kind, children=[nested(level + 1, ["leaf", "struct", "list", "map"]) for _ in range(rng.randint(1, 3))])
        # Protobuf has no list or map directly in another.
        return Type(kind, children=[nested(level + 1, ["leaf", "struct"] + ([] if format == "protobuf" else ["list", "map"]))])

    of_structs = [Type(kind, children=[nested(depth, ["struct"])]) for kind in ("list", "map")]
    return Type("struct", children=leaves + of_structs + [nested(depth, ["struct", "list", "map"]) for _ in range(6)])


def random_value(rng: random.Random, of: Type, format: str, may_be_null: bool = False) -> Any:
    is_protobuf = format == "protobuf"
    if may_be_null and rng.random() < 0.2 and not (is_protobuf and of.kind in ("list", "map")):
        return None
    if of.kind == "leaf":
        return rng.choice(of.leaf.values)
    if of.kind == "struct":
        return {f"f{index}": random_value(rng, child, format, True) for index, child in enumerate(of.children)}
    items = [random_value(rng, of.children[0], format, not is_protobuf) for _ in range(rng.choice([0, 1, 3]))]
    return items if of.kind == "list" else {f"k{index}": item for index, item in enumerate(items)}


def avro_schema(of: Type, name: str = "Row") -> Any:
    children = [["null", avro_schema(child, f"{name}_{index}")] for index, child in enumerate(of.children)]
    if of.kind == "struct":
        return {"type": "record", "name": name, "fields": [{"name": f"f{index}", "type": child} for index, child in enumerate(children)]}
    if of.kind == "leaf":
        return of.leaf.avro
    return {"type": "array", "items": children[0]} if of.kind == "list" else {"type": "map", "values": children[0]}


def json_schema(of: Type) -> dict[str, Any]:
    children = [{"oneOf": [{"type": "null"}, json_schema(child)]} for child in of.children]
    if of.kind == "struct":
        return {"type": "object", "properties": {f"f{index}": child for index, child in enumerate(children)}}
    if of.kind == "leaf":
        return {"type": of.leaf.json}
    return {"type": "array", "items": children[0]} if of.kind == "list" else {"type": "object", "additionalProperties": children[0]}


def protobuf_class(of: Type, package: str) -> Callable[..., Any]:
    """The row is the file's last message, so its records carry a message path."""
    file = descriptor_pb2.FileDescriptorProto(name=f"{package}.proto", package=package, dependency=[timestamp_pb2.DESCRIPTOR.name])

    def typed(target: Any, kind: Type, name: str) -> None:
        declared = message(kind, name) if kind.kind == "struct" else kind.leaf.protobuf
        if isinstance(declared, str):
            target.type, target.type_name = Field.TYPE_MESSAGE, declared
        else:
            target.type = declared

    def message(struct_type: Type, name: str) -> str:
        built = descriptor_pb2.DescriptorProto(name=name)
        for index, child in enumerate(struct_type.children):
            is_repeated = child.kind in ("list", "map")
            member = built.field.add(name=f"f{index}", number=index + 1, label=Field.LABEL_REPEATED if is_repeated else Field.LABEL_OPTIONAL)
            if child.kind == "map":
                entry = built.nested_type.add(name=f"F{index}Entry", options=descriptor_pb2.MessageOptions(map_entry=True))
                entry.field.add(name="key", number=1, label=Field.LABEL_OPTIONAL, type=Field.TYPE_STRING)
                member.type, member.type_name = Field.TYPE_MESSAGE, f".{package}.{name}.{entry.name}"
                member = entry.field.add(name="value", number=2, label=Field.LABEL_OPTIONAL)
            typed(member, child.children[0] if is_repeated else child, f"{name}x{index}")
        file.message_type.append(built)
        return f".{package}.{name}"

    root = message(of, "Row")
    descriptor_pool.Default().AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(descriptor_pool.Default().FindMessageTypeByName(root[1:]))


def fill(message: Any, value: Any) -> Any:
    if isinstance(value, datetime.datetime):
        message.FromDatetime(value)
        return message
    message.SetInParent()
    for name, each in value.items():
        if isinstance(each, list):
            for item in each:
                fill(getattr(message, name).add(), item) if isinstance(item, dict | datetime.datetime) else getattr(message, name).append(item)
        elif isinstance(each, dict) and not any(key.startswith("f") for key in each):
            for key, item in each.items():
                fill(getattr(message, name)[key], item) if isinstance(item, dict | datetime.datetime) else getattr(message, name).update({key: item})
        elif isinstance(each, dict | datetime.datetime):
            fill(getattr(message, name), each)
        elif each is not None:
            setattr(message, name, each)
    return message

"""PostgreSQL's types, each with its extreme values, and with the expressions by which the database and a table are compared.

Debezium 3.8 does not deliver these, so no table can have them:

- `jsonpath`, `tsquery`, `pg_lsn`, multiranges and composite types, which it omits;
- `name`, the NaN and infinities of `numeric`, and the elements of an array with two dimensions, for which it sends null;
- an `interval` or a `timestamp` beyond 64 bits of microseconds, which it cuts or wraps.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from decimal import Decimal
from json import loads
from typing import Any

# Random text does not compress, so PostgreSQL stores it out of line and leaves it out of later updates.
LARGE = "(SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 100))"
PRELUDE = """
CREATE EXTENSION hstore; CREATE EXTENSION ltree; CREATE EXTENSION citext;
CREATE TYPE mood AS ENUM ('glad', 'sad'); CREATE DOMAIN cents AS numeric(9, 2);
"""


@dataclass(frozen=True)
class Form:
    """The text of a value `{0}` in the database and in DuckDB, and what makes the two texts equal."""

    postgres: str = "{0}::text"
    duckdb: str = "{0}::text"
    read: Callable[[Any], Any] = str
    # Both sort it in the same way, so that filters, `min` and `max` must agree.
    is_ordered: bool = False
    has_exact_sum: bool = False


@dataclass(frozen=True)
class Type:
    name: str
    form: Form
    values: list[str]
    # Large values for which Debezium sends null instead of a placeholder, unless the table has REPLICA IDENTITY FULL.
    unmarked: list[str] = field(default_factory=list)


def number(text: str) -> Decimal | str:
    return "NaN" if Decimal(text).is_nan() else Decimal(text)


def finite(postgres: str, duckdb: str) -> Form:
    def text(count: str) -> str:
        return f"CASE WHEN isfinite({{0}}) THEN ({count})::text ELSE {{0}}::text END"

    return Form(text(postgres), text(duckdb), number, is_ordered=True)


def array(of: Form) -> Form:
    return Form(
        f"CASE WHEN {{0}} IS NOT NULL THEN ARRAY(SELECT {of.postgres.format('e')} FROM unnest({{0}}) e) END",
        f"list_transform({{0}}, lambda e: {of.duckdb.format('e')})",
        lambda items: [item and of.read(item) for item in items],
    )


def members(postgres: list[str], duckdb: list[str]) -> Form:
    def text(parts: list[str]) -> str:
        return " || ' ' || ".join(f"({part})::text" for part in parts)

    return Form(text(postgres), text(duckdb), lambda joined: [number(part) for part in joined.split()])


def quoted(*texts: str) -> list[str]:
    return [f"'{text}'" for text in texts]


def many(element: str, count: int) -> str:
    return f"(SELECT array_agg({element}) FROM generate_series(1, {count}))"


TEXT = Form()
SORTED = Form(is_ordered=True)
FLOAT = Form(read=number, is_ordered=True)
EXACT = replace(FLOAT, has_exact_sum=True)
BYTES = Form("encode({0}, 'hex')", "lower(hex({0}))")
DATE = finite("{0} - DATE '1970-01-01'", "{0} - DATE '1970-01-01'")
TIME = Form("to_char({0}::interval, 'HH24:MI:SS.US')", is_ordered=True)
TIMESTAMP = finite("extract(epoch FROM {0}) * 1000000", "epoch_us({0})")
# Debezium sends the bits as an integer, with its lowest byte first.
BITS = Form("{0}::text", "'x' || hex({0})", lambda text: int.from_bytes(bytes.fromhex(text[1:]), "little") if text[:1] == "x" else int(text or "0", 2))
# Debezium sends these in the well-known binary form, which PostgreSQL cannot print.
PRESENT = Form("({0} IS NOT NULL)::text", "({0}.wkb IS NOT NULL)::text")
INFINITE = quoted("infinity", "-infinity")
NON_FINITE = quoted("NaN", "Infinity", "-Infinity")
TIMES = quoted("4713-01-01 BC", "0001-01-01 BC", "1582-10-10", "1969-12-31 23:59:59.999999", "10000-01-01", "294246-12-31 23:59:59.999")
RANDOM_TIMES = many("now() + random() * interval '1000 days'", 500)

TYPES = [
    Type("boolean", TEXT, ["true", "false"]),
    Type("smallint", EXACT, quoted("-32768", "32767")),
    Type("integer", EXACT, quoted("-2147483648", "2147483647")),
    Type("bigint", EXACT, quoted("-9223372036854775808", "7", "9223372036854775807")),
    Type("oid", FLOAT, quoted("9", "4294967295")),
    Type("real", FLOAT, [*quoted("0.1", "-3.4028235e38"), *NON_FINITE]),
    Type("double precision", FLOAT, [*quoted("0.1", "5e-324", "-1.7976931348623157e308"), *NON_FINITE]),
    Type("numeric(12, 2)", EXACT, quoted("-0.01", "9999999999.99")),
    Type("numeric(38, 0)", FLOAT, quoted("9" * 38, "-" + "9" * 38, "10")),
    Type("numeric(65, 30)", EXACT, quoted("9.5", "100", "-0.000001")),
    Type("numeric(5, -2)", EXACT, quoted("900", "1200")),
    Type("numeric(2, 5)", EXACT, quoted("0.00012", "-0.00009")),
    Type("numeric", EXACT, quoted("9.5", "25", "100.00", "-0.001", "1e20")),
    Type("numeric", EXACT, [*quoted("9.5", "100"), "1 / 3.0"]),
    # No number in Iceberg has more than 38 digits, so this column becomes text.
    Type("numeric", Form(read=number), quoted("1.5", "-1e50", "1e-50")),
    Type("money", replace(FLOAT, postgres="{0}::numeric::text"), quoted("-92233720368547758.08", "9.5", "100")),
    Type("cents", EXACT, quoted("9.5", "100")),
    Type("date", DATE, [*TIMES, *quoted("5874897-12-31"), *INFINITE]),
    *(Type(name, TIME, quoted("00:00", "09:00:00.001", "24:00")) for name in ("time", "time(3)")),
    Type("timetz", Form("replace(({0} AT TIME ZONE 'UTC')::text, '+00', 'Z')"), quoted("01:02:03.5+05:30", "12:00+00")),
    *(Type(name, TIMESTAMP, [*TIMES, *INFINITE]) for name in ("timestamp", "timestamp(3)", "timestamptz")),
    # Iceberg's timestamps end 30 years earlier, so this column becomes text.
    Type("timestamptz", Form("""to_char({0}, 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')""", "ltrim({0}::text, '+')"), quoted("294276-12-31 23:59:59.999999")),
    Type("interval", replace(FLOAT, postgres="(extract(epoch FROM {0}) * 1000000)::text"), quoted("9 hours", "-1 day 00:00:00.000001", "100000 days")),
    Type("uuid", TEXT, ["gen_random_uuid()"]),
    *(Type(name, SORTED, [*quoted("", "é", "007", "10", "9"), LARGE]) for name in ("text", "varchar")),
    Type("char(3)", Form("rpad({0}, 3)"), quoted("a")),
    Type('"char"', TEXT, quoted("a")),
    Type("citext", TEXT, [*quoted("Ab"), LARGE]),
    Type("bytea", BYTES, [*quoted("", "\\x00ff"), f"decode({LARGE} || {LARGE}, 'hex')"]),
    Type("bit(1)", Form("({0} = '1')::text"), quoted("0", "1")),
    Type("bit(10)", BITS, quoted("1000000001", "0000000000")),
    Type("varbit", BITS, quoted("", "0010"), [f"('x' || {LARGE} || {LARGE})::varbit"]),
    *(Type(name, TEXT, [*quoted('{"a":  1.10}', "null"), f"to_json({LARGE})"]) for name in ("json", "jsonb")),
    Type("xml", TEXT, [*quoted("<a/>"), f"xmlelement(name a, {LARGE})"]),
    Type("mood", TEXT, quoted("glad", "sad")),
    Type("hstore", Form("hstore_to_json({0})::text", read=loads), [*quoted("", "a=>1, b=>NULL"), f"hstore('a', {LARGE})"]),
    Type("ltree", TEXT, quoted("a.b")),
    Type("inet", Form("abbrev({0})"), quoted("::1", "10.0.0.1/8")),
    Type("cidr", TEXT, quoted("10.0.0.0/8")),
    Type("macaddr", TEXT, quoted("08:00:2b:01:02:03")),
    Type("macaddr8", TEXT, quoted("08:00:2b:01:02:03:04:05")),
    Type("point", members(["{0}[0]", "{0}[1]"], ["{0}.x", "{0}.y"]), quoted("(1.5,-2)", "(NaN,Infinity)")),
    Type("line", members(["{0}[0]", "{0}[1]", "{0}[2]"], ["{0}.a", "{0}.b", "{0}.c"]), quoted("{1,2,3}")),
    Type("circle", members(["(center({0}))[0]", "radius({0})"], ["{0}.center.x", "{0}.radius"]), quoted("<(1,2),3>")),
    *(Type(name, PRESENT, quoted("((0,0),(1,1))")) for name in ("lseg", "box", "path")),
    Type("polygon", PRESENT, quoted("((0,0),(1,1),(1,0))")),
    Type("tsvector", TEXT, [*quoted("a:1 b"), f"array_to_tsvector({many('md5(random()::text)', 100)})"]),
    *(Type(name, TEXT, quoted("empty", "(,)", "[1,20)")) for name in ("int4range", "int8range", "numrange")),
    *(Type(name, TEXT, quoted("empty", "[2030-01-01,infinity)")) for name in ("daterange", "tsrange", "tstzrange")),
    Type("text[]", array(TEXT), [*quoted("{}", "{a,NULL}"), f"ARRAY[{LARGE}, 'a']"]),
    Type("integer[]", array(FLOAT), [*quoted("{1,NULL}"), many("(random() * 1e9)::int", 800)]),
    Type("bigint[]", array(FLOAT), [many("(random() * 1e18)::bigint", 400)]),
    Type("uuid[]", array(TEXT), [many("gen_random_uuid()", 200)]),
    Type("date[]", array(DATE), [*quoted("{infinity,-infinity}"), many("'2000-01-01'::date + (random() * 1e6)::int", 1000)]),
    Type("bytea[]", array(BYTES), [f"ARRAY[decode({LARGE} || {LARGE}, 'hex')]"]),
    Type("jsonb[]", array(TEXT), [f"ARRAY[to_jsonb({LARGE})]"]),
    Type("mood[]", array(TEXT), quoted("{sad,glad}")),
    Type("boolean[]", array(TEXT), quoted("{t,NULL,f}")),
    Type("smallint[]", array(FLOAT), quoted("{-32768}"), [many("(random() * 3e4)::int", 1500)]),
    Type("real[]", array(FLOAT), quoted("{0.1,NaN}")),
    Type("double precision[]", array(FLOAT), quoted("{0.1,NaN,Infinity}"), [many("random()", 400)]),
    Type("numeric[]", array(FLOAT), quoted("{1.5,NULL,0.0001}"), [many("random()::numeric", 400)]),
    Type("numeric(12, 2)[]", array(FLOAT), quoted("{1.5}")),
    Type("time[]", array(TIME), quoted("{00:00,23:59:59.999999}")),
    *(Type(name, array(TIMESTAMP), quoted("{infinity,-infinity,2030-01-01}"), [RANDOM_TIMES]) for name in ("timestamp[]", "timestamptz[]")),
]

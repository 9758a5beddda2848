"""Compares `ottla sql` with DuckDB on JSON as programs write it: whole and fractional numbers, missing fields, and times in each unit.

The listed queries must agree. A generated one must agree or fail, and most must succeed. DuckDB is adapted only to the three documented
differences: positions from 0, `like` without case, and the order of nulls.

Arguments: the ottla binary, the bootstrap address, a seed, and the number of statements to generate.
"""

import datetime
import json
import math
import random
import re
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import duckdb

ottla, bootstrap, seed, count = sys.argv[1:]
rng = random.Random(int(seed))

TIMES = ["seconds", "fractional", "millis", "micros", "nanos", "iso", "digits"]
COLUMNS = {
    "id": "BIGINT", "amount": "DOUBLE", "qty": "BIGINT", "path": "VARCHAR", "tags": "VARCHAR[]", "items": "STRUCT(price DOUBLE, count BIGINT)[]",
    "iso": "TIMESTAMPTZ", "n": "BIGINT", "big": "BIGINT", "x": "DOUBLE", "s": "VARCHAR", "code": "VARCHAR", "flag": "BOOLEAN", "born": "DATE",
    "naive": "TIMESTAMP", "doc": "VARCHAR", "_key": "VARCHAR", "_partition": "BIGINT", "_offset": "BIGINT",
}  # fmt: skip
TEXTS = ["", "a", "A", "ab", "b a", " aB ", "日本", "a%", "a,b,,c", "straße", "İΣ", "é1_٣", "\ta\u00a0", "12", "-3.5", "true"]
UNITS = ["second", "minute", "hour", "day", "week", "month", "quarter", "year"]
ZONES = ["Europe/Berlin", "America/New_York", "Asia/Kolkata", "UTC"]

# <time> is any of the fields in TIMES, all of which spell DuckDB's column `iso`.
ROWS = [
    "<time> > timestamp '<day>'", "<time> between '<day>' and '2027-01-01'", "<time> + interval '40 days' < timestamp '<day>'",
    "strftime(<time> - interval '90 minutes', '%Y-%m-%d %H:%M:%S %j %V %%')", "strftime(date_trunc('<unit>', <time>), '%Y%m%d %H%M%S')",
    "extract(hour from <time>)", "year(<time>) * 100 + month(<time>)", "epoch_ms(<time>::timestamptz)",
    "date_diff('<unit>', timestamp '<day>', <time>::timestamp)", "<time>::timestamptz - timestamp '<day>' > interval '20 days'",
    "round(amount, <small>)", "round(qty * 37, <small>)", "sign(amount - 50)", "ln(amount + 1) + log(qty) + exp(qty / 4.0)",
    "left(path, <small>)", "right(path, <small>)", "lpad(path, <small> + 9, 'xy')", "rpad(path, <small> + 9, '.')", "concat_ws('-', path, qty)",
    "strpos(path, 'é')", "starts_with(path, '/a')", "ends_with(path, '1')", "regexp_extract(path, '/([a-z]+)/(\\d)', 1)",
    "regexp_extract(path, '\\d+')", "regexp_matches(path, '^/a')", "length(tags)", "len(path)", "list_contains(tags, 'x')", "'x' = any(tags)",
    "'y' < all(tags)", "len(list_filter(items, lambda it: it.price > amount / 20.0))", "list_sum(list_transform(items, lambda it: it.price * it.count))",
    "list_max(tags)", "list_min(list_transform(items, lambda it: len(list_filter(tags, lambda y: y > 'x' and it.count > 1))))",
    "hour(<time> at time zone '<zone>')", "strftime(date_trunc('<unit>', timezone('<zone>', <time>)), '%Y-%m-%d %H:%M')",
    "epoch_ms(date_trunc('day', <time> at time zone '<zone>') at time zone '<zone>')", "<time> > timestamp '<day> 02:30:00' at time zone '<zone>'",
    "epoch_ms(timestamp '2026-10-25 02:30:00' at time zone '<zone>') + epoch_ms(timestamp '2026-03-29 02:30:00' at time zone 'Europe/Berlin')",
    "amount / qty", "amount % 2", "1 / 2 * qty", "-qty // 2 * 3", "(born - 90)::text", "born - date '<day>'", "(iso - naive)::text", "'a' || qty + 1",
    "x::decimal(18, 2) * qty >= 2.97", "regexp_replace(path, '([a-z])/', '\\1$', 'g')", "doc->>'$.a[1].b'", "json_extract(doc, '$.n')::bigint", "tags[0]",
    "strptime(strftime(naive, '%d/%m/%Y %I:%M %p'), '%d/%m/%Y %I:%M %p')::text", "strptime('2026-07-01 10:00:00.5+02:00', '%Y-%m-%d %H:%M:%S.%f%z')::text",
]  # fmt: skip
# DuckDB's average of intervals is off by microseconds. Adding 1e10 seconds puts that within the tolerance for floats.
GROUPS = [
    "median(amount)", "median(qty)", "quantile_cont(amount, <share>)", "quantile_disc(amount, <share>)", "quantile_cont(distinct qty, <share>)",
    "median(amount) filter (where qty > 3)", "arg_max(path, id)", "arg_min(amount, <time>)", "max_by(id, <time>) filter (where qty > 2)", "sum(amount)",
    "sum(qty) / count(*)", "stddev(amount)", "count_if(flag)", "string_agg(path, ';' order by qty desc, id)", "1e10 + extract(epoch from avg(iso - naive))", "max(code::bigint)",
]  # fmt: skip
STATEMENTS = [
    "select unnest(tags) as x from events order by id, x",
    "select sum(item.price * qty), max(len(items)) from events, unnest(items) as t(item) group by id % 3 order by id % 3",
    "select count(*) as x from events cross join unnest(tags) as t(tag) where tag <> 'y' group by tag order by tag",
    "select flag, qty % 2, count(*), 1 from events group by all order by 1, 2", "select id, qty * 2 as twice from events where twice > 6 order by id",
]  # fmt: skip

# Each kind has leaves, and forms that may nest.
GRAMMAR: dict[str, tuple[list[str], list[str]]] = {
    "int": (["n", "n", "qty", "<small>", "<small>", "<small>", "_offset", "items[0].count", "big", "null::bigint"], [
        "(<int> + <int>)", "(<int> - <int> * <int>)", "(- <int>)", "(<int> % <int>)", "(<int> // <int>)", "abs(<int>)", "round(<int>, <small>)",
        "coalesce(<int>, <int>)", "nullif(<int>, <int>)", "least(<int>, <int>)", "greatest(<int>, <int>, <int>)", "(<number>)::bigint",
        "try_cast(<text> as bigint)", "(<bool>)::integer", "length(<text>)", "instr(<text>, <text>)", "sign(<number>)", "len(tags)",
        "case when <bool> then <int> when <bool> then <int> end", "case <text> when <text> then <int> else <int> end", "extract(<part> from <moment>)",
        "date_diff('<unit>', <local>, <local>)", "(<date> - <date>)", "epoch_ms(<moment>)", "epoch_ms(<span>)", "extract(hour from <span>)",
        "extract(day from <span>)", "json_array_length(doc, <path>)",
    ]),
    "exact": (["1.5", "0.10", "-2.5", "2.675", "0.0", "x::decimal(18, 2)", "amount::decimal"], [
        "(<exact> + <int>)", "(<exact> * <exact>)", "(<exact> - <exact>)", "(<exact> % <exact>)", "round(<exact>, <small>)", "floor(<exact>)",
        "ceil(<exact>)", "abs(<exact>)", "(<number>)::decimal(12, 1)", "try_cast(<text> as decimal(4, 2))",
    ]),
    "float": (["x", "x", "amount::double", "1e300", "-0e0", "2.5e0", "1e-7", "'nan'::double", "'inf'::double"], [
        "(<number> / <number>)", "(<float> + <number>)", "(<float> * <number>)", "(<float> % <number>)", "round(<float>)", "round(<float>, <small>)",
        "floor(<float>)", "ceil(<float>)", "sqrt(<number>)", "ln(<number>)", "log(<number>)", "exp(<number>)", "power(<number>, <number>)",
        "(- <float>)", "least(<float>, <float>)", "greatest(<float>, <float>)", "try_cast(<text> as double)", "extract(epoch from <moment>)",
        "extract(epoch from <span>)",
    ]),
    "number": ([], ["<int>", "<exact>", "<float>"]),
    "text": (["s", "s", "path", "code", "<string>", "<string>", "tags[1]", "null::text"], [
        "(<text> || <text>)", "lower(<text>)", "upper(<text>)", "trim(<text>)", "ltrim(<text>, <text>)", "rtrim(<text>, <text>)",
        "substr(<text>, <count>)", "substr(<text>, <count>, <count>)", "replace(<text>, <text>, <text>)", "ifnull(<text>, <text>)", "(<printed>)::text",
        "concat(<text>, <number>, <bool>)", "concat_ws(<text>, <text>, <int>)", "left(<text>, <count>)", "right(<text>, <count>)",
        "lpad(<text>, <small>, <text>)", "rpad(<text>, <small>, <text>)", "split_part(<text>, <text>, <count>)", "split_part(s, ',', <count>)",
        "hex(<text>)", "hex(<int>)", "regexp_extract(<text>, <pattern>)", "regexp_replace(<text>, <pattern>, '[\\0]')",
        "regexp_replace(<text>, <pattern>, '-', 'gi')", "strftime(<moment>, '<format> <format>')", "(doc->><path>)", "json_extract(doc, <path>)::text",
        "least(<text>, <text>)",
    ]),
    "bool": (["flag", "n <sign> <small>", "_offset <sign> 9 + <small>", "_partition in (<small>, 1)", "_offset between <small> and 12", "s is null"], [
        "(<bool> and <bool>)", "(<bool> or <bool>)", "(not (<bool>))", "(<number> <sign> <number>)", "(<text> <sign> <text>)",
        "(<moment> <sign> <moment>)", "(<moment> <sign> '<day>')", "(<span> <sign> <span>)", "(<int> in (<int>, <int>))",
        "(<text> not in (<string>, <string>))", "(<number> not between <number> and <number>)", "(<text> is distinct from <text>)",
        "(<text> like '%a_')", "(<text> not like '_%B%')", "(<text> like 'a!%' escape '!')", "(<text> ilike <text>)", "((<bool>) is not true)",
        "(<text> ~ <pattern>)", "contains(<text>, <text>)", "starts_with(<text>, <text>)", "(<text> <sign> any(tags))", "(<text> <sign> all(tags))",
        "try_cast(<text> as boolean)", "json_valid(<text>)", "list_contains(tags, <text>)",
    ]),
    "date": (["born", "date '<day>'", "date '2024-02-29'", "date '1969-12-31'"], [
        "(<date> + <small>)", "(<date> - 90)", "(<moment>)::date", "time_bucket(<width>, <date>)",
    ]),
    "local": (["naive", "timestamp '<day> 02:30:00.25'", "timestamp '1969-12-31 23:59:59.9995'"], [
        "(<local> + <span>)", "(<date> - <span>)", "date_trunc('<unit>', <local>)", "date_trunc('<unit>', <date>)", "time_bucket(<width>, <local>)",
        "(<instant> at time zone '<zone>')", "epoch_ms(<int>)", "(<moment>)::timestamp", "strptime(strftime(<local>, '%y %b %d %H.%g'), '%y %b %d %H.%g')",
    ]),
    "instant": (["iso", "timestamptz '<day> 00:30:00+02:00'"], [
        "(<instant> - <span>)", "date_trunc('<unit>', <instant>)", "time_bucket(<width>, <instant>)", "to_timestamp(<number>)",
        "((<local>)::timestamp at time zone '<zone>')",
    ]),
    "moment": ([], ["<date>", "<local>", "<instant>"]),
    "span": (["<width>", "interval '-36 hours'", "interval '1 year 1 month 1 day'", "interval '1.5 days'", "interval 250 milliseconds"], [
        "(<local> - <local>)", "(<instant> - <instant>)", "(<span> + <span>)", "(<span> - <span>)", "(<span> * <small>)", "(<span> * 1.5)",
        "(<span> / <small>)", "(- <span>)",
    ]),
    "any": ([], ["<int>", "<exact>", "<float>", "<text>", "<bool>", "<moment>", "<span>"]),
    # Text that spells a time is a time only once it is used as one.
    "typed": ([], ["<date>", "(<local>)::timestamp", "(<instant>)::timestamptz"]),
    "printed": ([], ["<number>", "<text>", "<bool>", "<typed>", "<span>"]),
    "cell": ([], ["<int>", "<exact>", "<float>", "<text>", "<text>", "<bool>", "(<typed>)::text", "(<span>)::text"]),
    "key": ([], ["<int>", "<text>", "<bool>", "(<date>)::text"]),
    "aggregate": ([], [
        "count(<any>)", "count(distinct <key>)", "sum(<int>)", "sum(<exact>)", "sum(amount)", "sum(distinct <int>)", "avg(<int>)", "avg(<exact>)",
        "min(<cell>)", "max(<cell>)", "max(<typed>)::text", "min(<span>)::text", "1e10 + extract(epoch from avg(<span>))", "median(<exact>)", "median(<int>)",
        "median(<local>)::text", "quantile_cont(x, <share>)", "quantile_disc(<int>, <share>)", "stddev(<int>)", "count_if(<bool>)",
        "string_agg(<text>, <string> order by id desc)", "arg_max(<cell>, id)", "sum(<int>) filter (where <bool>)",
    ]),
}  # fmt: skip
CONSTANTS: dict[str, Callable[[], object]] = {
    "small": lambda: rng.randrange(-4, 7),
    "count": lambda: rng.choice(["n", "n", "0", "1", "-1", "2", "100", "-100"]),
    "share": lambda: rng.choice([0, 0.1, 0.3, 0.5, 0.95, 1]),
    "day": lambda: datetime.date(2026, 6, 1) + datetime.timedelta(days=rng.randrange(60)),
    "zone": lambda: rng.choice(ZONES),
    "unit": lambda: rng.choice(UNITS),
    "part": lambda: rng.choice([*UNITS, "dow", "doy"]),
    "sign": lambda: rng.choice(["=", "<>", "<", "<=", ">", ">="]),
    "string": lambda: f"'{rng.choice(TEXTS)}'",
    "pattern": lambda: rng.choice(["'\\w+'", "'\\d'", "'\\s'", "'b*'", "'^.'", "'\\ba'", "'[^\\W_]$'", "'a|'", "''"]),
    "format": lambda: "%" + rng.choice([*"aAbBdfgGHIjmMnpSuUVwWyY%", "-d", "-H"]),
    "width": lambda: f"interval '{rng.choice(['7 hours', '5 minutes', '3 days', '1 week', '5 months', '1 year'])}'",
    "path": lambda: rng.choice(["'$'", "'a'", "'$.a[0]'", "'$.a[1].b'", "'n'", "'$.\"k.l\"'", "'$.none'", "'$.f'", "0"]),
}


def expand(form: str, depth: int) -> str:
    def choose(match: re.Match[str]) -> str:
        if match[1] not in GRAMMAR:
            return str(CONSTANTS[match[1]]()) if match[1] in CONSTANTS else match[0]
        leaves, forms = GRAMMAR[match[1]]
        if leaves and (depth <= 0 or rng.random() < 0.15):
            return expand(rng.choice(leaves), 0)
        return expand(rng.choice(forms), depth - bool(leaves))

    return re.sub(r"<([a-z]+)>", choose, form)


def random_statement() -> str:
    """Returns a statement that defines the order of its rows."""
    source = rng.choice(["events", "events", "latest(events)"]) + rng.choice(["", "", " where <bool>"])
    order = rng.choice(["", " desc", " nulls last", " desc nulls first"])
    limit = rng.choice(["", "", " limit 7", " limit 4 offset 3"])
    forms = [
        *[f"select <cell>, <cell> from {source} order by id"] * 4,
        f"select <aggregate>, <aggregate> from {source}",
        f"select <key> as k, <aggregate> from {source} group by k having count(*) > <small> // 3 order by k{order}{limit}",
        f"select distinct <key>, <key> from {source} order by 2{order}, 1{limit}",
        f"select id from {source} order by coalesce(<any>){order}, id{limit}",
    ]
    return expand(rng.choice(forms), rng.choice([1, 2, 2]))


def generate(number: int) -> dict[str, object]:
    seconds = 1_780_000_000 + number * 100_003 + rng.randrange(100_000)
    at = datetime.datetime.fromtimestamp(seconds, datetime.timezone(datetime.timedelta(hours=rng.choice([-5, 0, 2]))))
    fields = {
        "amount": rng.choice([rng.randrange(2000), rng.randrange(2000) + rng.choice([0.25, 0.5])]),
        "qty": rng.randrange(1, 9),
        "path": rng.choice(["", "/a/1", "/café/21", "/api/v1/orders/7", "x"]),
        "tags": rng.sample(["x", "y", "z"], rng.randrange(4)),
        "items": [{"price": rng.choice([5, 19.5, 80, None]), "count": rng.randrange(4)} for _ in range(rng.randrange(4))],
        "n": rng.choice([-7, -3, -2, -1, 1, 2, 3, 9]),
        "big": rng.choice([0, 2**31, -(2**53) - 1, 2**63 - 1]),
        "x": rng.choice([0.0, 0.1, 0.99, 0.5, 1.5, 2.5, -2.5, 2.675, 1.005, 1e-5, 123456.789]),
        "s": rng.choice(TEXTS),
        "code": rng.choice(["100", "9", "007", "2.5"]),
        "flag": rng.random() < 0.5,
        "born": str(datetime.date(1960, 1, 31) + datetime.timedelta(days=rng.randrange(30_000))),
        "naive": (datetime.datetime(1965, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(microseconds=rng.randrange(2 * 10**15))).isoformat()[:-6],
        "doc": json.dumps(rng.choice([{"a": [None, {"b": "é\""}], "n": 7, "f": 0.5}, {"a": "x", "k.l": True}, [1, 2]]), ensure_ascii=False),
    }
    present = {name: None if rng.random() < 0.1 else value for name, value in fields.items() if rng.random() > 0.1}
    times = [seconds, float(seconds), seconds * 10**3, seconds * 10**6, seconds * 10**9, at.isoformat(), str(seconds)]
    return {"id": number, **present, **dict(zip(TIMES, times, strict=True))}


def run(*words: str, text: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run([ottla, *words, "-b", bootstrap], input=text, text=True, capture_output=True, check=False)


def is_same(ours: object, theirs: object) -> bool:
    if isinstance(theirs, float) and isinstance(ours, str | int | Decimal) and not isinstance(ours, bool):
        number = float(ours)
        return math.isclose(number, theirs, rel_tol=1e-12, abs_tol=1e-300) or (math.isnan(number) and math.isnan(theirs))
    # The sign of NaN depends on the processor.
    return ours == (theirs.replace("-nan", "nan") if isinstance(theirs, str) else theirs)


def judge(statement: str, field: str) -> tuple[str, str]:
    """Returns `same`, `failed`, `unjudged` or `different`, and the details."""
    ours = run("sql", statement.replace("<time>", field), "-o", "json")
    details = f"{statement.replace('<time>', field)}\n  "
    if ours.returncode:
        return "failed" if ours.returncode in (1, 2) and '"ok":false' in ours.stdout else "different", details + ours.stdout[-300:] + ours.stderr
    adapted = re.sub(r"(tags|items)\[(\d)\]", r"\1[\2 + 1]", statement).replace(" like ", " ilike ")
    try:
        expected = duck.cursor().execute(adapted.replace("<time>", "iso").replace("latest(events)", "latest")).fetchall()
    except duckdb.Error as error:
        return "unjudged", details + str(error)
    found = [list(item.values()) for item in json.loads(ours.stdout, parse_float=Decimal)["items"]]
    if len(found) != len(expected):
        return "different", f"{details}{len(found)} rows instead of {len(expected)}"
    wrong = [(index, a, b) for index, (a, b) in enumerate(zip(found, expected, strict=True)) if not all(map(is_same, a, b))]
    return ("different", f"{details}{wrong[:3]}") if wrong else ("same", "")


records = [generate(number) for number in range(60)]
run("topic", "create", "events", "-n", "3").check_returncode()
for partition in range(3):
    lines = "".join(f"k{number % 42}:{json.dumps(records[number])}\n" for number in range(partition, 60, 3))
    run("produce", "events", "-K", ":", "--partition", str(partition), text=lines).check_returncode()
duck = duckdb.connect(config={"threads": 1, "default_null_order": "nulls_first_on_asc_last_on_desc"})
duck.execute("set global TimeZone = 'UTC'")
duck.execute(f"create table events ({', '.join(f'{json.dumps(name)} {kind}' for name, kind in COLUMNS.items())})")
positioned = [record | {"_key": f"k{number % 42}", "_partition": number % 3, "_offset": number // 3} for number, record in enumerate(records)]
duck.executemany(f"insert into events values ({', '.join('?' * len(COLUMNS))})", [[record.get(name) for name in COLUMNS] for record in positioned])
duck.execute("create table latest as select * from events where id >= 18")

templates = [f"select {it} from events order by id" for it in ROWS] + [f"select {it} from events group by id % 3 order by id % 3" for it in GROUPS]
listed = [(expand(it, 0), field) for it in templates + STATEMENTS for field in (TIMES if "<time>" in it else TIMES[:1])]
generated = [(random_statement(), "") for _ in range(int(count))]
with ThreadPoolExecutor(2) as pool:
    failures = [details for verdict, details in pool.map(lambda case: judge(*case), listed) if verdict != "same"]
    verdicts = list(pool.map(lambda case: judge(*case), generated))
failures += [details for verdict, details in verdicts if verdict == "different"]
counts = {name: sum(verdict == name for verdict, _ in verdicts) for name in ["same", "failed", "unjudged", "different"]}
if counts["same"] < 0.6 * len(verdicts):
    failures += [details for verdict, details in verdicts if verdict == "failed"]
print("\n".join([*failures, str(counts)]))
sys.exit(bool(failures))

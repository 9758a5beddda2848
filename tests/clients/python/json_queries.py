"""Compares `ottla sql` with DuckDB on JSON as programs write it: whole and fractional numbers, missing fields, and times in each unit.

A query must agree, or warn if its entry allows that. Arguments: the ottla binary, the bootstrap address, and a seed.
"""

import datetime
import json
import math
import random
import re
import subprocess
import sys

import duckdb

ottla, bootstrap, seed = sys.argv[1:]
rng = random.Random(int(seed))

TIMES = ["seconds", "fractional", "millis", "micros", "nanos", "iso", "digits"]
COLUMNS = {"id": "BIGINT", "amount": "DOUBLE", "qty": "BIGINT", "path": "VARCHAR", "tags": "VARCHAR[]", "items": "STRUCT(price DOUBLE, count BIGINT)[]", "at": "TIMESTAMP", "born": "TIMESTAMP"}
UNITS = ["second", "minute", "hour", "day", "week", "month", "quarter", "year"]
# TIME is any of the fields in TIMES, all of which spell DuckDB's column `at`, and INSTANT is that with a time zone. N is a small integer, and Q a share.
ROWS = [
    "TIME > timestamp 'DAY'", "TIME between 'DAY' and '2027-01-01'", "TIME + interval '40 days' < timestamp 'DAY'",
    "strftime(TIME - interval '90 minutes', '%Y-%m-%d %H:%M:%S %j %V %%')", "strftime(date_trunc('UNIT', TIME), '%Y%m%d %H%M%S')",
    "extract(hour from TIME)", "year(TIME) * 100 + month(TIME)", "epoch_ms(TIME)", "date_diff('UNIT', timestamp 'DAY', TIME)",
    "TIME - timestamp 'DAY' > interval '20 days'", "round(amount, N)", "round(qty * 37, N)", "sign(amount - 50)", "ln(amount + 1) + log(qty) + exp(qty / 4.0)",
    "left(path, N)", "right(path, N)", "lpad(path, N + 9, 'xy')", "rpad(path, N + 9, '.')", "concat_ws('-', path, qty)", "strpos(path, 'é')",
    "starts_with(path, '/a')", "ends_with(path, '1')", "regexp_extract(path, '/([a-z]+)/(\\d)', 1)", "regexp_extract(path, '\\d+')",
    "regexp_matches(path, '^/a')", "length(tags)", "len(path)", "list_contains(tags, 'x')",
    "'x' = any(tags)", "'y' < all(tags)", "len(list_filter(items, lambda x: x.price > amount / 20.0))", "list_sum(list_transform(items, lambda x: x.price * x.count))",
    "list_max(tags)", "list_min(list_transform(items, lambda x: len(list_filter(tags, lambda y: y > 'x' and x.count > 1))))",
    "hour(INSTANT at time zone 'ZONE')", "strftime(date_trunc('UNIT', timezone('ZONE', INSTANT)), '%Y-%m-%d %H:%M')",
    "epoch_ms(date_trunc('day', INSTANT at time zone 'ZONE') at time zone 'ZONE')", "INSTANT > timestamp 'DAY 02:30:00' at time zone 'ZONE'",
    "epoch_ms(timestamp '2026-10-25 02:30:00' at time zone 'ZONE') + epoch_ms(timestamp '2026-03-29 02:30:00' at time zone 'Europe/Berlin')",
]  # fmt: skip
GROUPS = [
    "median(amount)", "median(qty)", "quantile_cont(amount, Q)", "quantile_disc(amount, Q)", "quantile_cont(distinct qty, Q)",
    "median(amount) filter (where qty > 3)", "arg_max(path, id)", "arg_min(amount, TIME)", "max_by(id, TIME) filter (where qty > 2)", "sum(amount)",
]  # fmt: skip
STATEMENTS = [
    "select unnest(tags) as x from events order by id, x", "select sum(item.price * qty) as x from events, unnest(items) as t(item) group by id % 3 order by id % 3",
    "select count(*) as x from events cross join unnest(tags) as t(tag) where tag <> 'y' group by tag order by tag",
]  # fmt: skip
ZONES = ["Europe/Berlin", "America/New_York", "Asia/Kolkata", "UTC"]
# Documented differences: whole numbers divide to a whole number, and a small number has no certain unit of time.
MAY_WARN = {
    "amount / qty": ROWS, "amount % 2": ROWS, "1 / 2 * qty": ROWS, "year(born)": ROWS, "born > '1980-01-01'": ROWS,
    "timestamp 'DAY' - TIME > interval '20 days'": ROWS, "sum(qty) / count(*)": GROUPS,
}  # fmt: skip


def generate(number):
    seconds, born = 1_780_000_000 + number * 100_003 + rng.randrange(100_000), rng.randrange(10**8, 10**9)
    at = datetime.datetime.fromtimestamp(seconds, datetime.UTC)
    fields = {
        "amount": rng.choice([rng.randrange(2000), rng.randrange(2000) + rng.choice([0.25, 0.5])]),
        "qty": rng.randrange(1, 9),
        "path": rng.choice(["", "/a/1", "/café/21", "/api/v1/orders/7", "x"]),
        "tags": rng.sample(["x", "y", "z"], rng.randrange(4)),
        "items": [{"price": rng.choice([5, 19.5, 80, None]), "count": rng.randrange(4)} for _ in range(rng.randrange(4))],
    }
    fields = {name: None if rng.random() < 0.1 else value for name, value in fields.items() if rng.random() > 0.1}
    times = [seconds, float(seconds), seconds * 10**3, seconds * 10**6, seconds * 10**9, at.isoformat(), str(seconds)]
    record = {"id": number, "born": born, **fields, **dict(zip(TIMES, times, strict=True))}
    truth = {**record, "at": at.replace(tzinfo=None), "born": datetime.datetime.fromtimestamp(born, datetime.UTC).replace(tzinfo=None)}
    return json.dumps(record), [truth.get(name) for name in COLUMNS]


def run(*words, text=""):
    return subprocess.run([ottla, *words, "-b", bootstrap], input=text, text=True, capture_output=True, check=False)


def is_same(ours, theirs):
    is_numeric = all(isinstance(it, int | float) and not isinstance(it, bool) for it in (ours, theirs))
    return math.isclose(ours, theirs, rel_tol=1e-13) if is_numeric else ours == theirs


def differs(template, kind, field):
    day = datetime.date(2026, 6, 1) + datetime.timedelta(days=rng.randrange(60))
    for name, value in [("DAY", day), ("ZONE", rng.choice(ZONES)), ("UNIT", rng.choice(UNITS)), ("N", rng.randrange(-3, 4)), ("Q", rng.choice([0, 0.1, 0.5, 0.95, 1]))]:
        template = re.sub(rf"\b{name}\b", str(value), template)
    statement = f"select {template} as x from events " + ("order by id" if kind is ROWS else "group by id % 3 order by id % 3")
    statement = template if kind is STATEMENTS else statement
    ours = run("sql", re.sub("TIME|INSTANT", field, statement), "-o", "json")
    # A documented difference: `any` and `all` of a null array are null. DuckDB takes it for an empty one.
    judged = re.sub(r"\S+ \S+ (any|all)\(tags\)", r"case when tags is not null then \g<0> end", statement)
    expected = [row[0] for row in duck.execute(judged.replace("INSTANT", "(TIME at time zone 'UTC')").replace("TIME", '"at"')).fetchall()]
    found = [item["x"] for item in json.loads(ours.stdout or "{}").get("items", [])]
    if len(found) == len(expected) and all(map(is_same, found, expected)):
        return None
    return f"{statement.replace('TIME', field)}\n  {found[:12]}\n  {expected[:12]}\n  {ours.stderr}{ours.stdout[-200:] if ours.returncode else ''}"


lines, rows = zip(*(generate(number) for number in range(60)), strict=True)
run("topic", "create", "events", "-n", "3").check_returncode()
run("produce", "events", text="\n".join(lines)).check_returncode()
duck = duckdb.connect()
duck.execute("set TimeZone = 'UTC'")
duck.execute(f"create table events ({', '.join(f'{json.dumps(name)} {kind}' for name, kind in COLUMNS.items())})")
duck.executemany(f"insert into events values ({', '.join('?' * len(COLUMNS))})", rows)
failures = []
for template, kind in [*((it, ROWS) for it in ROWS), *((it, GROUPS) for it in GROUPS), *((it, STATEMENTS) for it in STATEMENTS), *MAY_WARN.items()]:
    for field in TIMES if re.search("TIME|INSTANT", template) else TIMES[:3]:
        difference = differs(template, kind, field)
        if difference and not (template in MAY_WARN and "warning" in difference):
            failures.append(difference)
print("\n".join(failures))
sys.exit(bool(failures))

//! Compares the results of random statements over random records with SQLite's.
//!
//! `SEEDS=1000` runs more seeds, and `SEED=7` starts at that one.

use std::io::Write as _;
use std::process::{Command, Stdio};

use serde_json::{Value as Json, json};

use super::random::Generator;
use super::*;

const RECORDS: usize = 80;
const STATEMENTS: usize = 250;

/// The columns have no type, so that SQLite converts nothing. A failed statement's result is its error.
const ORACLE: &str = r#"
import json, sqlite3, sys
records, statements = json.load(sys.stdin)
db = sqlite3.connect(":memory:")
fields = ["i", "large", "x", "n", "s", "u", "b"]
db.execute(f"create table t(_partition, _offset, _time, _key, _value, nested, {','.join(fields)})")
for record in records:
    value = json.loads(record[4] or "{}")
    row = record + [value["o"]["list"][1] if value.get("o") else None] + [value.get(name) for name in fields]
    db.execute(f"insert into t values({','.join('?' * len(row))})", row)
db.execute("""create table latest as select * from t as a
              where _value is not null and _offset = (select max(_offset) from t where _key = a._key)""")
def run(statement):
    try:
        return db.execute(statement.replace("latest(t)", "latest").replace("o.list[1]", "nested")).fetchall()
    except sqlite3.Error as error:
        return str(error)
json.dump([run(statement) for statement in statements], sys.stdout)
"#;

fn ask_sqlite(records: &[Record], statements: &[(String, bool)]) -> Vec<Json> {
    let text =
        |bytes: &Option<Bytes>| bytes.as_deref().map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    let records = records
        .iter()
        .map(|it| json!([it.partition, it.offset, it.timestamp, text(&it.key), text(&it.value)]));
    let input =
        json!([records.collect::<Vec<_>>(), statements.iter().map(|(text, _)| text).collect::<Vec<_>>()]);
    let mut command = Command::new("python3");
    let mut python = command
        .args(["-X", "utf8", "-c", ORACLE])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    python.stdin.take().unwrap().write_all(input.to_string().as_bytes()).unwrap();
    serde_json::from_slice(&python.wait_with_output().unwrap().stdout).unwrap()
}

/// Makes booleans and whole floats integers: SQLite has no booleans, and either of 1 and 1.0 can stand for a group.
fn normalize(rows: impl Iterator<Item = Vec<Json>>, is_ordered: bool) -> Vec<String> {
    let cell = |cell: Json| match (cell.as_bool(), cell.as_f64()) {
        (Some(value), _) => json!(i32::from(value)),
        (_, Some(number))
            if cell.is_f64() && number == (number as i64) as f64 && number < i64::MAX as f64 =>
        {
            json!(number as i64)
        }
        _ => cell,
    };
    let mut rows: Vec<String> =
        rows.map(|row| Json::from_iter(row.into_iter().map(cell)).to_string()).collect();
    if !is_ordered {
        rows.sort_unstable();
    }
    rows
}

#[test]
#[ignore = "tier 2: needs python"]
fn random_statements_have_the_same_results_as_in_sqlite() {
    let setting = |name, default| std::env::var(name).map_or(default, |text| text.parse::<u64>().unwrap());
    let (first, mut with_rows, mut with_seeks) = (setting("SEED", 0), 0, 0);
    for seed in first..first + setting("SEEDS", 4) {
        let mut generator = Generator::new(seed);
        let records = generator.records(RECORDS);
        let statements: Vec<_> = (0..STATEMENTS).map(|_| generator.statement()).collect();
        let answers = ask_sqlite(&records, &statements);
        assert_eq!(answers.len(), STATEMENTS);
        for ((text, is_ordered), answer) in statements.iter().zip(answers) {
            // SQLite refuses the absolute value of the least integer.
            if answer == "integer overflow" && text.contains("abs(") {
                continue;
            }
            let expected = answer.as_array().unwrap_or_else(|| panic!("seed {seed}: {text}: {answer}"));
            let expected = normalize(expected.iter().map(|row| row.as_array().unwrap().clone()), *is_ordered);
            // SQLite sees all records, and we see only those within the bounds.
            let query = parse(text);
            let bounds = query.bounds();
            let mut read = records.clone();
            read.retain(|it| {
                bounds.has_partition(it.partition)
                    && bounds.offsets.contains(&it.offset)
                    && bounds.times.contains(&it.timestamp)
            });
            let rows = execute(&query, &read, usize::MAX).unwrap();
            let rows =
                normalize(rows.iter().map(|row| row.cells.iter().map(Value::to_json).collect()), *is_ordered);
            assert_eq!(rows, expected, "seed {seed}: {text}");
            with_rows += usize::from(rows.len() > 1);
            with_seeks += usize::from(read.len() < records.len());
        }
    }
    assert!(with_rows > STATEMENTS / 4 && with_seeks > STATEMENTS / 50, "{with_rows} and {with_seeks}");
}

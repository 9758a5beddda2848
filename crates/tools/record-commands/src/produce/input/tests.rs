use clap::Parser;
use client::SchemaId;
use schema_formats::{Format, Schema, Source, Strictness};

use super::*;

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    args: InputArgs,
}

/// Returns one byte at a time, like a slow pipe.
struct Trickle(io::Cursor<Vec<u8>>);

impl Read for Trickle {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let length = out.len().min(1);
        self.0.read(&mut out[..length])
    }
}

fn input(options: &str) -> Input {
    let args = Line::parse_from(std::iter::once("produce").chain(options.split_whitespace())).args;
    args.check().unwrap();
    Input { args, template: NewRecord::default(), encoders: Vec::new(), skip: Skip::default() }
}

fn read_with(input: &Input, bytes: &[u8]) -> Result<Vec<NewRecord>, String> {
    let at_once = read_from(input, || Box::new(io::Cursor::new(bytes.to_vec())));
    let trickled = read_from(input, || Box::new(Trickle(io::Cursor::new(bytes.to_vec()))));
    assert_eq!(at_once.as_deref().map(shown), trickled.as_deref().map(shown));
    at_once
}

fn read_from(input: &Input, open: impl Fn() -> Box<dyn Read>) -> Result<Vec<NewRecord>, String> {
    let mut cursor = Cursor::default();
    if input.args.infer_types {
        cursor.inferred = input.infer([Ok(open())].into_iter()).map_err(|failure| failure.message)?;
    }
    let mut records = Vec::new();
    let read = input.read_source(None, open(), &mut cursor, &mut |found| {
        records.push(found.record);
        true
    });
    read.map_err(|stop| stop.failure.message)?;
    Ok(records)
}

/// Formats records as `key=value@timestamp+header:value`, with `~` for null and bytes that are not UTF-8 escaped.
fn shown(records: &[NewRecord]) -> Vec<String> {
    let text = |bytes: &Option<bytes::Bytes>| match bytes {
        None => "~".to_owned(),
        Some(bytes) => String::from_utf8(bytes.to_vec()).unwrap_or_else(|_| bytes.escape_ascii().to_string()),
    };
    let show = |record: &NewRecord| {
        let time = record.timestamp.map_or_default(|ms| format!("@{ms}"));
        let headers: Vec<String> =
            record.headers.iter().map(|(name, value)| format!("+{name}:{}", text(value))).collect();
        format!("{}={}{time}{}", text(&record.key), text(&record.value), headers.concat())
    };
    records.iter().map(show).collect()
}

fn read(options: &str, bytes: impl AsRef<[u8]>) -> Vec<String> {
    shown(&read_with(&input(options), bytes.as_ref()).unwrap())
}

#[track_caller]
fn assert_refused(options: &str, bytes: impl AsRef<[u8]>, expected: &str) {
    let message = read_with(&input(options), bytes.as_ref()).unwrap_err();
    assert!(message.contains(expected), "{message}");
}

fn utf_16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(unit).collect()
}

#[test]
fn every_format_reads_the_same_in_every_encoding() {
    for (options, text) in [
        ("-K :", "first-key:Süd 😀\nb:2\n"),
        ("--json", "{\"key\":\"a\",\"value\":\"Süd 😀\"}\n{\"value\":2}\n"),
        ("--json-values", "[{\"city\": \"Süd 😀\"},\n 2]\n"),
        ("--csv", "id,city\n1,\"Süd\n😀\"\n2,x\n"),
    ] {
        let clean = read(options, text);
        assert_eq!(clean.len(), 2);
        let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let padded = format!("{text}\n \n");
        for bytes in [
            marked.as_bytes(),
            &utf_16(&marked, u16::to_le_bytes),
            &utf_16(&marked, u16::to_be_bytes),
            padded.as_bytes(),
        ] {
            assert_eq!(read(options, bytes), clean, "{options}");
        }
        for (name, bytes) in
            [("utf-16le", utf_16(text, u16::to_le_bytes)), ("utf-16be", utf_16(text, u16::to_be_bytes))]
        {
            let option = format!("--encoding {name}");
            assert_eq!(read(&format!("{options} {option}"), &bytes), clean);
            assert_refused(options, bytes, "--encoding");
        }
        let text = text.replace('😀', "€");
        let latin_1: Vec<u8> = text.chars().map(|c| u8::try_from(c).unwrap_or(0x80)).collect();
        assert_eq!(read(&format!("{options} --encoding ISO-8859-1"), &latin_1), read(options, text));
        assert_refused(options, latin_1, "--encoding windows-1252");
    }
    assert_refused(
        "--csv",
        b"\xff\xfea\0\n\x001\0\n\0\0\xdc",
        "line 3 (record 2): the input is not valid UTF-16LE: pass its encoding with --encoding",
    );
    assert_refused("--csv", b"\xff\xfe\0\0a\0\0\0", "UTF-32");
}

#[test]
fn lines_that_are_not_text_need_an_encoding() {
    for (line, fix) in [
        (&b"t\0e\0x\0t\0"[..], "line 1: the line has NUL bytes"),
        (b"S\xfcd", "line 1: byte 0xfc is not valid UTF-8"),
        (b"a\rb", r"--delimiter '\r'"),
    ] {
        assert_refused("", line, fix);
        let records = read_with(&input("--encoding binary"), line).unwrap();
        assert_eq!(records.iter().filter_map(|record| record.value.as_deref()).collect::<Vec<_>>(), [line]);
    }
    assert_eq!(read("", "a\rb\r\nc\r"), ["~=a\rb", "~=c"]);
    assert_eq!(read("--encoding shift_jis", b"\x93\x8c\x8b\x9e\n"), ["~=東京"]);
    assert_refused("--json-values", "\u{feff}{}\n\u{feff}{}\n", "a byte order mark is within the input");
}

#[test]
fn json_records_keep_any_timestamp_and_character() {
    for (ms, expected) in [(0, "~=1@0"), (1234, "~=1@1234"), (1_700_000_000, "~=1@1700000000"), (-1, "~=1")] {
        assert_eq!(read("--json", format!(r#"{{"offset":0,"value":1,"timestamp":{ms}}}"#)), [expected]);
    }
    assert_refused("--json", r#"{"value":1,"timestamp":1700000000}"#, "does not look like milliseconds");
    assert_eq!(read("--json", r#"{"value":1,"timestamp":"1700000000"}"#), ["~=1@1700000000000"]);
    assert_eq!(read("--json", r#"{"topic":"t","offset":3,"headers":[],"value":"\ufffd"}"#), ["~=\u{fffd}"]);
}

#[test]
fn leading_zeros_count_towards_the_unit_of_a_unix_time() {
    for (text, ms) in [("0001700000000", 1_700_000_000), ("0999999999", 999_999_999_000), ("0000000000", 0)] {
        assert_eq!(super::time::record_timestamp(text), Ok(ms));
    }
    assert!(super::time::record_timestamp("01700000000").is_err());
}

#[tokio::test]
async fn the_last_record_of_a_file_does_not_wait_for_the_next_file() {
    let dir = tempfile::tempdir().unwrap();
    let [file, pipe] = ["file", "pipe"].map(|name| dir.path().join(name));
    std::fs::write(&file, "a\nb").unwrap();
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let mut records =
        Arc::new(input(&format!("--file {} --file {}", file.display(), pipe.display()))).spawn();
    for expected in ["~=a", "~=b"] {
        let next = tokio::time::timeout(std::time::Duration::from_secs(10), records.next()).await;
        let record = next.unwrap().ok().flatten().unwrap().record;
        assert_eq!(shown(&[record]), [expected]);
    }
    std::fs::write(&pipe, "").unwrap();
    assert!(matches!(records.next().await, Ok(None)));
}

#[test]
fn delimiters_take_escapes_and_binary_input_stays_exact() {
    assert_eq!(read("", "a:b\n\nc"), ["~=a:b", "~=", "~=c"]);
    assert_eq!(read(r"-K \t", "a\tb\tc\n\t\n"), ["a=b\tc", "="]);
    assert_eq!(read(r"-K \", "a\\b"), ["a=b"]);
    assert_eq!(read(r"-D \0", "a\0b\0c\0d\0e\r\n\0"), ["~=a", "~=b", "~=c", "~=d", "~=e\r\n"]);
    assert_eq!(read(r"-D \x1e -K \x1f", "k\x1fv\n1\x1e\n"), ["k=v\n1"]);
    assert_eq!(read("-D ;;", "a;b;;c;"), ["~=a;b", "~=c;"]);
    assert_eq!(read("--encoding binary", b"\xff\xfe\x01\x02\n"), [r"~=\xff\xfe\x01\x02"]);
    assert_eq!(read("--encoding binary", "\u{feff}a\r\n"), ["~=\u{feff}a\r"]);
    assert_eq!(read("--whole-file", "\u{feff}a\r\nb\n"), ["~=\u{feff}a\r\nb\n"]);
    assert_eq!(read("--whole-file", ""), ["~="]);
    assert_refused("-K :", "a:1\n\nb\n", "line 3 (record 2): missing \":\" after the key");
    for wrong in ["", r"\x1", r"\036"] {
        assert!(lines::Delimiter::parse(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn json_records_of_ottla_kcat_and_rpk_are_read() {
    let ours = r#"{"key":null,"value":{"base64":"/wA="},"headers":[["a","1"],["b",null]],"timestamp":5}"#;
    assert_eq!(read("--json", ours), [r"~=\xff\x00@5+a:1+b:~"]);
    let kcat = [
        &br#"{"topic":"k","partition":0,"offset":0,"tstype":"create","ts":7,"broker":1,"headers":["a","1","b",null],"#[..],
        b"\"key\":\"\xc3\xbc\",\"payload\":\"\\u0000\xff\\n\"}\n",
        br#"{"offset":1,"ts":8,"headers":{"b":["1","2"],"a":"3"},"key":"x","payload":null}"#,
    ];
    assert_eq!(read("--json", kcat.concat()), [r"ü=\x00\xff\n@7+a:1+b:~", "x=~@8+b:1+b:2+a:3"]);
    let rpk = "{\n  \"topic\": \"t\",\n  \"value\": \"{\\\"a\\\": \\u003c}\",\n  \"headers\": [\n    {\n      \"key\": \"h\",\n      \
               \"value\": \"1\"\n    }\n  ],\n  \"timestamp\": 9,\n  \"partition\": 0,\n  \"offset\": 3\n}\n";
    for text in [rpk.to_owned(), rpk.replace('\n', "")] {
        assert_eq!(read("--json", text.repeat(2)), ["~={\"a\": <}@9+h:1"; 2]);
    }
    let without_value = r#"{"topic":"t","key":"k","offset":3}"#;
    assert_eq!(read("--json --missing-value tombstone", without_value), ["k=~"]);
    assert_eq!(read("--json --missing-value empty", without_value), ["k="]);
    assert_eq!(read("--json", r#"[{"value":1,"timestamp":"1970-01-01T02:00:01.5+0200"}]"#), ["~=1@1500"]);
    for (wrong, reason) in [
        (without_value, "--missing-value"),
        (r#"{"topic":"t","value_size":4,"offset":3}"#, "--meta-only"),
        (r#"{"topic":"t","value":"\ufffd","offset":3}"#, "binary data"),
        (r#"{"id":1}"#, "--json-values"),
        ("5", "--json-values"),
        (r#"{"value":1,"partition":"x"}"#, "partition is"),
        (r#"{"value":1,"timestamp":"01/02/2026"}"#, "is ambiguous"),
        (r#"{"value":1,"headers":5}"#, "headers must be"),
        (r#"{"value":1,"headers":["a"]}"#, "headers must be"),
        (r#"{"value":{"base64":"?"}}"#, "base64"),
    ] {
        assert_refused("--json", wrong, reason);
    }
}

#[test]
fn json_values_keep_their_digits_and_errors_name_their_line() {
    let array = "[\n {\"c\": {\"id\": 12345678901234567890123}, \"t\": 1782907230, \"s\": \"a ]\\\" b\"},\n {\"c.id\": \"007\", \"t\": \"2026-07-01 12:00:30Z\"}\n]";
    assert_eq!(
        read("--json-values --key-field c.id --timestamp-field t", array),
        [
            r#"12345678901234567890123={"c":{"id":12345678901234567890123},"t":1782907230,"s":"a ]\" b"}@1782907230000"#,
            r#"007={"c.id":"007","t":"2026-07-01 12:00:30Z"}@1782907230000"#
        ]
    );
    assert_eq!(read("--json-values", "[1.50, \"x\",[2],null ]"), ["~=1.50", "~=\"x\"", "~=[2]", "~=null"]);
    assert!(read("--json-values", " [ ] ").is_empty());
    for (wrong, reason) in [
        ("{}\n{\"a\":1\n{}\n", "line 2: not valid JSON: the document is incomplete"),
        ("{}\n{\n\"a\":1,\n}", "line 2: not valid JSON: trailing comma at line 4"),
        ("{\"a\": NaN}", "no NaN"),
        ("```json\n{}", "code fence"),
        ("// orders\n{}", "no comments"),
        ("[{},{}", "no closing ]"),
        ("[{},\n]", "line 2: the JSON array has a trailing comma"),
        ("[{} {}]", "expected , or ]"),
        ("[1]\n[2]", "text follows the JSON array"),
    ] {
        assert_refused("--json-values", wrong, reason);
    }
    assert_refused("--json-values --key-field id", "{}", "no field \"id\"");
}

#[test]
fn invalid_records_can_be_skipped() {
    let mut input = input("--json-values");
    input.skip = Skip::parse("2,4-4").unwrap();
    let records = read_with(&input, b"{}\n{\"a\":\"cut\n3\n{\"b\":1,\n{\"c\":5}\n").unwrap();
    assert_eq!(shown(&records), ["~=3", "~={\"c\":5}"]);
}

#[test]
fn csv_reads_the_same_as_spreadsheets_and_people_write_it() {
    let expected = [r#"007={"id":"007","note":"a, \"b\"; c"}"#, r#"~={"id":"","note":"5\" x"}"#];
    for text in [
        "id,note\n007,\"a, \"\"b\"\"; c\"\n,5\" x",
        "id;note\r007;\"a, \"\"b\"\"; c\"\r;5\" x\r;\r",
        "id\tnote\n\n007\ta, \"b\"; c\n  \n\t5\" x\n",
        "sep=:\r\nid :note \r\n007:a, \"b\"; c\r\n:5\" x\r\n",
        "id, note\n007, \"a, \"\"b\"\"; c\"\n, 5\" x\n",
        "\"id\"|\"note\"|\n\"007\"|\"a, \"\"b\"\"; c\"|\n\"\"|\"5\"\" x\"|\n",
    ] {
        assert_eq!(read("--csv --key-column ID", text), expected, "{text}");
    }
    assert_eq!(read("--csv --csv-delimiter ;", "a,b;c\n1,2; 3\n"), [r#"~={"a,b":"1,2","c":" 3"}"#]);
    for (wrong, reason) in [
        ("", "needs a header row"),
        ("a,b;c\n", "has both ',' and ';'"),
        ("Orders\n\na;b\n", "line 3 (record 1): the header has one column"),
        ("Orders,,\na,b,c\n", "the row has 3 cells"),
        ("a,b\n\"1\n2\",3\n4\n", "line 4 (record 2): the row has 1 cells"),
        ("a,b\n1,\"2\n3,4\n", "line 2 (record 1): a quote is not closed"),
        ("a,b\n1,\"2\n3,\"4\"\n", "follows a closing quote"),
        ("# Exported: today\n# By: me\na,b\n", "line 1: the header looks like a comment"),
        ("a,a\n", "two columns named \"a\""),
        ("a,,c\n1,2,3\n", "column 2 has a value"),
    ] {
        assert_refused("--csv", wrong, reason);
    }
    assert_refused("--csv --encoding binary", b"sep=\xa9\n\xc3\xa9,b\n1,2\n", "not an ASCII character");
    assert_refused("--csv --key-field a", "Orders\na,b\n", "remove any title");
    assert_refused("--csv --key-field key", "a,b\n", "no column \"key\"; it has \"a\", \"b\"");
}

#[test]
fn csv_cells_become_numbers_only_where_nothing_is_lost() {
    assert_eq!(
        read("--csv --infer-types", "a,b,c,d,e,f,g,h\n007,12345678901234567890,19.90,-5,TRUE,,12e3,+49\n"),
        [
            r#"~={"a":"007","b":"12345678901234567890","c":19.90,"d":-5,"e":true,"f":null,"g":"12e3","h":"+49"}"#
        ]
    );
    assert_eq!(
        read(
            "--csv --types a=number,b=integer,c=boolean,d=json,e=skip --decimal-mark ,",
            "a;b;c;d;e\n 1,50 ;12,0;No;[1, 2];x\n"
        ),
        [r#"~={"a":1.50,"b":12,"c":false,"d":[1,2]}"#]
    );
    assert_eq!(read("--csv --types a=number --decimal-mark .", "a;b\n1.234;\n"), [r#"~={"a":1.234,"b":""}"#]);
    for (cell, reason) in [
        ("007", "leading zeros"),
        ("1.234", "may separate thousands"),
        ("12,5", "--decimal-mark ,"),
        ("NaN", "column \"a\": \"NaN\" is not a number"),
        ("5 kg", "is not a number"),
    ] {
        assert_refused("--csv --types a=number", format!("a;b\n{cell};\n"), reason);
    }
    for cell in ["46204", "01/02/2026", "2026-02-30", "2026-07-01T12:00 CET", "now", "1969-01-01"] {
        assert_refused("--csv --timestamp-column t", format!("t\n{cell}\n"), "column \"t\"");
    }
}

/// Returns the JSON of the first column's cells.
fn inferred(options: &str, csv: &str) -> String {
    let rows = read(&format!("--csv --infer-types {options}"), csv);
    let first = |row: &String| {
        let mut members = Vec::new();
        values::json::for_each_field(&row[2..], |_, json| members.push(json));
        members[0].to_owned()
    };
    rows.iter().map(first).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_column_has_one_type() {
    for (csv, expected) in [
        ("zip,b\n10115,x\n01067,x\n", r#""10115" "01067""#),
        ("id,b\n1,x\n1234567890123456,x\n", r#""1" "1234567890123456""#),
        ("a,b\n1,x\ntrue,x\n", r#""1" "true""#),
        ("paid,b\nt,x\nf,x\n,x\nFalse,x\n", "true false null false"),
        ("sex,b\nf,x\nm,x\n", r#""f" "m""#),
        ("note,b\n,x\n\"\",x\nx,x\n", r#"null "" "x""#),
        ("\"note\",\"b\"\n\"\",\"x\"\n\"x\",\"x\"\n", r#"null "x""#),
        (
            "a,b\n40.922326123456789,x\n1e-05,x\n-.5,x\n 7 ,x\n\"\",x\n",
            "40.922326123456789 1e-05 -0.5 7 null",
        ),
        ("a,b\n1.234,x\n", "1.234"),
        ("a,b\n\"1,234.50\",x\n\"2,000\",x\n", "1234.50 2000"),
        ("a;b\n1.234;x\n12,50;x\n", "1234 12.50"),
        ("a;b\n1.234;2.500,25\n", "1234"),
        ("a;b\n\u{2212}1\u{a0}234,5;x\n", "-1234.5"),
        ("phone;b\n555 123 456;x\n", r#""555 123 456""#),
        ("a;b\n1,234;0,5\n", "1.234"),
        ("a;b\n1.234;0.5\n", "1.234"),
        ("a;b\n1.5;x\n2,5;x\n", r#""1.5" "2,5""#),
        ("host;b\n192.168.100.200;0,5\n", r#""192.168.100.200""#),
    ] {
        assert_eq!(inferred("", csv), expected, "{csv}");
    }
    for csv in
        ["a;b\n1;x\n1.234;x\n", "a;b\n1;x\n1,234;x\n", "a;b\n1;x\n1.234;0,5\n", "a,b\n1,x\n\"1,234\",0.5\n"]
    {
        assert_refused("--csv --infer-types", csv, "line 3: column \"a\"");
    }
    assert_eq!(inferred("--decimal-mark ,", "a;b\n1.234;x\n"), "1234");
    assert_eq!(inferred("--decimal-mark .", "a;b\n1.234;x\n"), "1.234");
}

#[tokio::test]
async fn types_are_inferred_from_all_files_and_pipes() {
    let dir = tempfile::tempdir().unwrap();
    let [file, pipe] = ["file", "pipe"].map(|name| dir.path().join(name));
    std::fs::write(&file, "zip,n\n10115,1\n").unwrap();
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let mut records =
        Arc::new(input(&format!("--csv --infer-types -f {} -f {}", file.display(), pipe.display()))).spawn();
    std::fs::write(&pipe, "n,zip\n2,01067\n").unwrap();
    for expected in [r#"~={"zip":"10115","n":1}"#, r#"~={"n":2,"zip":"01067"}"#] {
        assert_eq!(shown(&[records.next().await.unwrap().unwrap().record]), [expected]);
    }
}

/// Loads CSV with a value schema, and decodes the result.
fn through_schema(format: Format, text: &str, options: &str, csv: &str) -> Result<Vec<String>, String> {
    let parse = || Schema::parse(Source { format, text, dependencies: &[] }, Strictness::Stored).unwrap();
    let mut input = input(options);
    input.encoders.push(Encoder::new(Part::Value, SchemaId::Number(1), parse(), None).unwrap());
    let prefix_bytes = if format == Format::Protobuf { 6 } else { 5 };
    let decode =
        |record: &NewRecord| parse().decode(&[], &record.value.as_ref().unwrap()[prefix_bytes..]).unwrap();
    Ok(read_with(&input, csv.as_bytes())?.iter().map(decode).collect())
}

#[test]
fn blank_line_is_a_record_if_the_schema_accepts_it() {
    let load = |schema, lines| through_schema(Format::Avro, schema, "", lines).unwrap();
    assert_eq!(load(r#""string""#, "a\n\n \n"), [r#""a""#, r#""""#, r#"" ""#]);
    assert_eq!(load(r#""int""#, "\u{feff}1\n\n \n"), ["1"]);
}

#[test]
fn csv_takes_the_types_of_an_avro_schema() {
    let schema = r#"{"type": "record", "name": "Order", "fields": [
        {"name": "order_id", "type": "string"}, {"name": "count", "type": ["null", "long"], "default": null},
        {"name": "weight", "type": "double", "default": 2.5},
        {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 22, "scale": 2}, "default": "\u0000"},
        {"name": "day", "type": {"type": "int", "logicalType": "date"}, "default": 0},
        {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}, "default": 0}]}"#;
    let load = |csv| through_schema(Format::Avro, schema, "--csv", csv);
    assert_eq!(
        load("Order ID,count,weight,price,day,at\n007,,,12345678901234567890.10,1970-01-03,1970-01-01 01:00:00.000007+01\n").unwrap(),
        [r#"{"order_id":"007","count":null,"weight":2.5,"price":"12345678901234567890.10","day":2,"at":7}"#]
    );
    for (csv, reason) in [
        ("order_id,count\na,007\n", "leading zeros"),
        ("order_id,count\na,1.5\n", "column \"count\": \"1.5\" is not an integer"),
        ("order_id,weight\na,12345678901234567891\n", "would lose digits"),
        ("order_id,day\na,46204\n", "is not a date"),
        ("order_id,extra\n", "column \"extra\" is not in the schema"),
        ("order_id,OrderId\n", "two columns match"),
        ("count\n1\n", "order_id"),
    ] {
        let message = load(csv).unwrap_err();
        assert!(message.contains(reason), "{message}");
    }
    assert!(through_schema(Format::Avro, schema, "--csv --key-field k", "k,order_id\n1,a\n").is_ok());
}

#[test]
fn csv_takes_the_types_of_protobuf_and_json_schemas() {
    let proto = r#"syntax = "proto3"; import "google/protobuf/timestamp.proto";
        message Order { string id = 1; int32 count = 2; bool paid = 3; google.protobuf.Timestamp at = 4; }"#;
    let csv = "id,count,paid,at\n007,5,yes,2026-07-01 14:00+02\n";
    let decoded = through_schema(Format::Protobuf, proto, "--csv", csv).unwrap();
    assert_eq!(decoded, [r#"{"id":"007","count":5,"paid":true,"at":"2026-07-01T12:00:00Z"}"#]);
    let json = r##"{"$ref": "#/definitions/o", "definitions": {"o": {"properties": {"id": {"type": "string"},
        "count": {"oneOf": [{"type": "null"}, {"type": "integer"}]}, "paid": {"enum": [true]}}}}}"##;
    let decoded = through_schema(Format::Json, json, "--csv", csv).unwrap();
    assert_eq!(decoded, [r#"{"id":"007","count":5,"paid":true,"at":"2026-07-01 14:00+02"}"#]);
}

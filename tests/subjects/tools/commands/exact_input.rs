//! Input that a command must take exactly as given, or refuse: a guess would lose or change data.

use super::Fixture;

#[test]
fn an_offset_beyond_the_end_neither_deletes_nor_skips_records() {
    let fixture = Fixture::new(&[]);
    fixture.fill("orders", "1", "k:1\nk:2\n");
    let trim = ["topic", "trim", "orders", "--yes", "--before"];
    let seek = ["group", "seek", "billing", "--topic", "orders", "--yes", "--to"];
    for command in [&trim[..], &seek] {
        let refused = fixture.fails(&[command, &["1700000000000"]].concat(), 1);
        assert!(refused.stderr.contains("beyond the end of orders-0, which is at 2"), "{refused}");
    }
    assert_eq!(fixture.stdout_of(&["consume", "orders"]), "1\n2\n");
    assert_eq!(fixture.stdout_of(&[&seek[..], &["2"]].concat()), "moved orders-0 to 2\n");
}

#[test]
fn settings_that_name_another_cluster_are_followed_or_refused() {
    let (usual, other) = (Fixture::new(&[]), Fixture::new(&[]));
    other.stdout_of(&["topic", "create", "elsewhere"]);
    let list = |args: &[&str]| usual.stdout_of(&[&["topic", "list", "-o", "name"], args].concat());
    assert_eq!(list(&["-X", &format!("brokers={}", other.address())]), "elsewhere\n");

    let text = format!("\u{feff}bootstrap.servers={}\r\n", other.address());
    let path = usual.home.path().join("client.properties");
    for bytes in [text.clone().into_bytes(), text.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
        std::fs::write(&path, bytes).unwrap();
        assert_eq!(list(&["--config", path.to_str().unwrap()]), "elsewhere\n");
    }

    for key in ["bootstrap.server", "bootstrap_servers", "boostrap.servers", "spring.kafka.bootstrap-servers"]
    {
        let refused = usual.fails(&["topic", "list", "-X", &format!("{key}={}", other.address())], 2);
        assert!(refused.stderr.contains("set bootstrap.servers"), "{refused}");
    }
    assert_eq!(list(&["-X", "linger.ms=5", "-X", "broker.address.family=v4"]), "");
}

#[test]
fn json_lines_keep_their_values_and_partitions() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "copy", "-n", "3"]);
    let value = r#"{"price": 19.90, "id":123456789012345678901234,"e":1e400}"#;
    let line = |partition| format!("{{\"partition\":{partition},\"value\":{value}}}\n");
    for partition in [2, 1] {
        fixture.tool(&["produce", "copy", "--json"]).stdin(line(partition)).succeeds();
    }
    let read = fixture.stdout_of(&["consume", "copy", "-f", "%p %v\\n"]);
    let mut read: Vec<&str> = read.lines().collect();
    read.sort_unstable();
    assert_eq!(read, [format!("1 {value}"), format!("2 {value}")]);

    let refused = fixture.tool(&["produce", "copy", "--json"]).stdin(line(7)).fails();
    assert!(refused.stderr.contains("no partition 7"), "{refused}");
    fixture.tool(&["produce", "copy", "--json", "--repartition"]).stdin(line(7)).succeeds();
}

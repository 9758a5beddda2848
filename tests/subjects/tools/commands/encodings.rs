//! Files as Windows editors and PowerShell save them.

use std::fs;

use tests::broker_process::binary;
use tests::tool::Tool;

use super::Fixture;

/// Returns `text` with a byte order mark and CR LF, in UTF-8 and in UTF-16.
pub(super) fn as_saved_on_windows(text: &str) -> [Vec<u8>; 2] {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    [text.clone().into_bytes(), text.encode_utf16().flat_map(u16::to_le_bytes).collect()]
}

#[test]
fn records_and_tool_input_are_read_in_the_encoding_of_their_file() {
    let fixture = Fixture::new(&[]);
    let (file, tool) =
        (fixture.home.path().join("input"), fixture.home.path().join("kafka-delete-records.sh"));
    std::os::unix::fs::symlink(binary(), &tool).unwrap();
    let path = file.to_str().unwrap();
    for (index, topic) in ["utf-8", "utf-16"].into_iter().enumerate() {
        fixture.stdout_of(&["topic", "create", topic, "-n", "1"]);
        fs::write(&file, &as_saved_on_windows("Süd:1\nNord:2\n")[index]).unwrap();
        fixture.stdout_of(&["produce", topic, "-K", ":", "--file", path]);
        assert_eq!(fixture.stdout_of(&["consume", topic, "-f", "%k=%s "]), "Süd=1 Nord=2 ");

        let offsets = format!(
            "{{\"version\":1,\n\"partitions\":[{{\"topic\":\"{topic}\",\"partition\":0,\"offset\":1}}]}}\n"
        );
        fs::write(&file, &as_saved_on_windows(&offsets)[index]).unwrap();
        Tool::new(&tool)
            .args(["--bootstrap-server", &fixture.address(), "--offset-json-file", path])
            .succeeds();
        assert_eq!(fixture.stdout_of(&["consume", topic]), "2\n");
    }
}

#[test]
fn statement_and_password_on_stdin_are_not_misread() {
    let fixture = Fixture::new(&[]);
    fixture.fill("t", "1", "Süd:1\nNord:2\n");
    for saved in as_saved_on_windows("select count(*) as n\nfrom t where _key = 'Süd'\n") {
        assert_eq!(fixture.tool(&["sql", "-", "-o", "csv"]).stdin(saved).stdout().lines().last(), Some("1"));
    }
    let refused = fixture.tool(&["user", "create", "alice"]).stdin("p\0w\0\n\0").fails();
    assert!(refused.stderr.contains("UTF-16"), "{refused}");
}

use std::ffi::{OsStr, OsString};

use clap::Command;

use super::options::is_named;
use super::routes::ROUTES;
use super::table::{FOREIGN_OPTIONS, Meaning};
use super::{respell_command, respell_options};

/// Returns the respelled command line, which our parser must accept.
fn respelled(line: &str) -> Result<String, String> {
    let mut words = respell_command(line.split(' ').map(OsString::from).collect())?;
    let noun = words.remove(0).into_string().unwrap();
    let parser = crate::command(&noun).or_else(|| crate::command(noun.strip_suffix('s')?)).unwrap();
    let words = [vec![OsString::from(parser.get_name())], respell_options(&parser, &words)?].concat();
    parser.try_get_matches_from(&words).map_err(|error| error.to_string())?;
    Ok(words.join(OsStr::new(" ")).into_string().unwrap())
}

/// Returns the parser of a command such as `topic create`.
fn parser(name: &str) -> Option<Command> {
    let mut words = name.split(' ');
    let noun = crate::command(words.next()?)?;
    words.try_fold(noun, |parser, verb| parser.find_subcommand(verb).cloned())
}

#[test]
fn other_tools_command_lines_become_ours() {
    for (theirs, ours) in [
        ("topic create t -p 314159 -r 1 -c a=b", "topic create --partitions=314159 -r 1 -c a=b -- t"),
        (
            "topics --bootstrap-server h:1 --create --topic t --config retention.ms=1",
            "topic create --set=retention.ms=1 --bootstrap-server h:1 -- t",
        ),
        (
            "topic --alter --topic t --partitions 5 --command-config f",
            "topic add-partitions --to=5 --config=f -- t",
        ),
        ("topic add-partitions t --num 2", "topic add-partitions --by=2 -- t"),
        ("-X brokers=h:1 topic ls --format json", "topic list --output=json -X brokers=h:1 --"),
        ("topic -b h:1 info t", "topic describe t -b h:1"),
        ("topic consume t -p 314159 -o -5 --num 2", "consume --from=-5 --count=2 -- t:314159"),
        ("consume --topic t --from-beginning --max-messages 1", "consume --from=start --count=1 -- t"),
        (
            "consume --topic t --partition 1 --offset earliest -o json",
            "consume --from=earliest -o json -- t:1",
        ),
        ("-b h:1 -C -t t -o beginning -eq -c1", "consume --from=beginning --count=1 -q -b h:1 -- t"),
        ("-C -t t -o end", "consume --from=end --follow -- t"),
        ("-C -t t -o end -F", "consume --from=end -F -- t"),
        ("-C -t t -o end -e", "consume --from=end -- t"),
        ("-C -t t -o s@5 -o e@9", "consume --from=@5 --to=@9 -- t"),
        ("-G g t -J", "consume --group=g --output=json -- t"),
        ("topic consume t -o :end", "consume --from=start --to=end -- t"),
        (
            "topic consume t -o @1700000000:2026-07-01T12:00",
            "consume --from=@1700000000000 --to=2026-07-01T12:00 -- t",
        ),
        ("-P -t t -p 314159 -K: -H a:b", "produce --partition=314159 --header=a=b -K: -- t"),
        ("cluster maintenance disable 3", "broker maintenance --end 3"),
        ("-L", "cluster info --"),
        ("-L -t t", "topic describe -- t"),
        ("topic alter-config t --set a=1 -s b=2", "config set -- topic:t a=1 b=2"),
        ("topic alter-config --delete a t", "config unset -- topic:t a"),
        (
            "config --alter --entity-type brokers --entity-name 1 --add-config a=1,b=[2,3]",
            "config set -- broker:1 a=1 b=2,3",
        ),
        (
            "group --reset-offsets --group g --all-topics --to-earliest",
            "group seek --to=start --dry-run -- g",
        ),
        (
            "group --reset-offsets --group g --topic t --shift-by -2 --execute",
            "group seek --by=-2 --topic t -- g",
        ),
        ("group --delete-offsets --topic t --group g", "group delete-offsets -- g t"),
        (
            "security acl create --allow-principal User:a --operation Read --topic t",
            "acl create --principal=User:a --resource=topic:t --operation Read --",
        ),
        ("topic trim-prefix t --offset 5 --partitions 1", "topic trim --before=5 -- t:1"),
        ("registry schema delete s --schema-version 1", "schema delete --version=1 -- s"),
        ("acl --remove --topic t", "acl delete --resource=topic:t --"),
        ("profile create p -b h:1", "profile create -- p bootstrap.servers=h:1"),
    ] {
        assert_eq!(respelled(theirs).as_deref(), Ok(ours), "{theirs}");
    }
}

#[test]
fn our_own_command_lines_are_unchanged() {
    for line in [
        "topic create t -p prod --config client.properties -c a=b",
        "topic create t --config dir/a=b",
        "topic undelete --list",
        "topic list -w -o wide",
        "consume ls -o json",
        "consume -b h:1 --format=--topic -- -t",
        "produce t -H a=b:c",
        "produce t -k k -Z",
        "produce t --key=-p --value=-C",
        "quota set --user alice producer_byte_rate=1",
    ] {
        assert_eq!(respelled(line).as_deref(), Ok(line));
    }
    for line in ["-c ottla.toml -o a=b", "serve -c -C", "-b h:1", "config check --config a=b"] {
        let words: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        assert_eq!(respell_command(words.clone()), Ok(words));
    }
}

#[test]
fn foreign_options_without_an_exact_counterpart_name_our_spelling() {
    for (line, expected) in [
        ("topic list --config a=sesame", "use -X KEY=VALUE"),
        ("user create alice -p sesame", "read from stdin"),
        ("-b h:1 -t t", "ottla consume TOPIC"),
        ("consume t --offset +5", "use --from"),
        ("consume t:1 --partition 0", "orders:0,1"),
        ("consume t -o jsn", "possible values"),
        ("consume --topic --from-beginning", "--topic needs a value"),
        ("topic delete -r t", "ottla topic list PATTERN"),
        ("topic delete t --no-confirm=false", "takes no value"),
        ("topic alter-config t --set a=1 --delete b", "ottla config unset"),
        ("topic alter-config --set a=1 --set b=2", "has no name"),
        ("acl delete --allow-principal User:a", "with --allow or --deny"),
        ("acl create --deny-principal User:a", "use --deny"),
        ("acl create --group g*", "for a prefix"),
        ("acl create --topic a,b", "use --resource"),
        ("acl create --allow-principal User:a,User:b", "use --principal"),
        ("acl --remove --operation Read", "needs a resource"),
        ("-P -t t -k k -Z", "--key KEY --tombstone"),
        ("-P -t t -qZk k", "--key KEY --tombstone"),
        ("topic produce t -k k --tombstone", "--key KEY --tombstone"),
        ("registry schema delete s", "--schema-version is required"),
        ("topic alter-config t u --delete a", "exactly one resource"),
        ("config --alter --entity-type topics --delete-config a,b", "exactly one resource"),
        ("topic trim-prefix t --offset @1622505600", "@MILLISECONDS"),
        ("topic trim-prefix t --offset -5", "use --before"),
        ("group --reset-offsets --group g --to-latest --execute", "--all-topics"),
        ("group --reset-offsets --group g --topic t --to-offset -2 --execute", "use --to with"),
    ] {
        let error = respelled(line).unwrap_err();
        assert!(error.contains(expected) && !error.contains("sesame"), "{line}: {error}");
    }
}

#[test]
fn tables_name_only_commands_and_options_that_exist() {
    for (start, options, ours) in ROUTES {
        let words: Vec<&str> = ours.split(' ').take(2).collect();
        assert!(parser(&words.join(" ")).is_some(), "{ours}");
        assert!(!options.is_empty() || parser(start).is_none(), "{start} is a command of ours");
    }
    for foreign in FOREIGN_OPTIONS {
        // The `ottla` crate defines `acl check`.
        for name in foreign.commands.split('|').filter(|name| *name != "acl check") {
            let parser = parser(if name == "*" { "topic list" } else { name });
            let parser = parser.unwrap_or_else(|| panic!("no command {name}"));
            let (Meaning::Flag(ours) | Meaning::Value(ours) | Meaning::List(ours)) = foreign.meaning else {
                continue;
            };
            let option = if ours.starts_with("-X") { "-X" } else { ours.split('=').next().unwrap() };
            let exists = parser.get_arguments().any(|arg| is_named(arg, option));
            assert!(exists || !ours.starts_with('-'), "{name} has no {option}");
        }
    }
}

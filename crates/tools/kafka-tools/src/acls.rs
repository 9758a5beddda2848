//! `kafka-acls.sh`: lists, adds and removes ACLs.

mod options;
mod wanted;

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};

use crate::Tool;
use crate::admin::{Acls, Admin, Pattern};
use crate::connect::{admin, properties, wait};
use crate::console::Console;
use crate::end::{Outcome, caught, usage};
use crate::options::{Opt, Options};
use crate::text::join;
use crate::throwable::Throwable;
use options as opt;

pub(crate) const TOOL: Tool = Tool { name: "kafka-acls", options: opt::ALL, main };

fn main(arguments: &[String], console: &mut Console) -> Outcome {
    let options = match Options::parse(opt::ALL, arguments) {
        Ok(options) => options,
        Err(error) => return usage(error.message()),
    };
    check(&options)?;
    let done = run(&options, console);
    caught(done, |error| {
        console.print_line(format!("Error while executing ACL command: {}", error.message()));
        console.print_line(error.trace());
    })
}

fn check(options: &Options) -> Outcome {
    options.check_help("Lists, adds and removes ACLs.")?;
    match options.count(&[opt::BOOTSTRAP_SERVER, opt::BOOTSTRAP_CONTROLLER]) {
        0 => return usage("One of --bootstrap-server or --bootstrap-controller must be specified"),
        1 => {}
        _ => return usage("Only one of --bootstrap-server or --bootstrap-controller must be specified"),
    }
    if options.count(&[opt::ADD, opt::REMOVE, opt::LIST]) != 1 {
        return usage("Command must include exactly one action: --list, --add, --remove. ");
    }
    let entries = [opt::ALLOW_HOST, opt::ALLOW_PRINCIPAL, opt::DENY_HOST, opt::DENY_PRINCIPAL];
    options.check_conflicts(&opt::LIST, &[&[opt::PRODUCER, opt::CONSUMER][..], &entries].concat())?;
    for role in [opt::PRODUCER, opt::CONSUMER] {
        options.check_conflicts(&role, &[opt::OPERATION, opt::DENY_PRINCIPAL, opt::DENY_HOST])?;
    }
    let has = |option: Opt| options.has(&option);
    if has(opt::PRINCIPAL) && !has(opt::LIST) {
        return usage("The --principal option is only available if --list is set");
    }
    if has(opt::PRODUCER) && !has(opt::TOPIC) {
        return usage("With --producer you must specify a --topic");
    }
    if has(opt::IDEMPOTENT) && !has(opt::PRODUCER) {
        return usage("The --idempotent option is only available if --producer is set");
    }
    let others = !has(opt::PRODUCER) && (has(opt::CLUSTER) || has(opt::TRANSACTIONAL_ID));
    if has(opt::CONSUMER) && (!has(opt::TOPIC) || !has(opt::GROUP) || others) {
        return usage(
            "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option \
             should be specified.",
        );
    }
    Ok(())
}

fn run(options: &Options, console: &mut Console) -> Outcome {
    let properties = properties(options.text(&opt::COMMAND_CONFIG)?)?;
    let bootstrap = match options.text(&opt::BOOTSTRAP_SERVER)? {
        Some(bootstrap) => bootstrap,
        None => options.text_or_empty(&opt::BOOTSTRAP_CONTROLLER)?,
    };
    let admin = admin(properties, bootstrap, "adminclient-1")?
        .of_controllers_if(options.has(&opt::BOOTSTRAP_CONTROLLER));
    if options.has(&opt::ADD) {
        let wanted = wanted::to_add(options)?;
        wait(add(&wanted, &admin, console))
    } else if options.has(&opt::REMOVE) {
        let wanted = wanted::wanted(options)?;
        wait(remove(&wanted, options.has(&opt::FORCE), &admin, console))
    } else {
        wait(list(options, &admin, console))
    }
}

async fn add(wanted: &Acls, admin: &Admin, console: &mut Console) -> Outcome {
    for (pattern, entries) in wanted {
        let known = admin.acls(Some(pattern)).await.map_err(Throwable::in_execution)?;
        let known = known.get(pattern).cloned().unwrap_or_default();
        for entry in entries.intersection(&known) {
            console.print_line(format!("Acl (pattern={pattern}, entry={entry}) already exists."));
        }
        let new: Vec<_> = entries.difference(&known).cloned().collect();
        if !new.is_empty() {
            let lines = join(new.iter().map(|entry| format!("\t{entry}")), "\n");
            console.print_line(format!("Adding ACLs for resource `{pattern}`: \n {lines}\n"));
            admin.create_acls(pattern, &new).await.map_err(Throwable::in_execution)?;
        }
    }
    Ok(())
}

async fn remove(wanted: &Acls, is_forced: bool, admin: &Admin, console: &mut Console) -> Outcome {
    for (filter, entries) in wanted {
        let question = if entries.is_empty() {
            format!("Are you sure you want to delete all ACLs for resource filter `{filter}`? (y/n)")
        } else {
            let lines = join(entries.iter().map(|entry| format!("\t{entry}")), "\n");
            format!(
                "Are you sure you want to remove ACLs: \n {lines}\n from resource filter `{filter}`? (y/n)"
            )
        };
        if is_forced || confirms(&question, console)? {
            admin.delete_acls(filter, entries).await.map_err(Throwable::in_execution)?;
        }
    }
    Ok(())
}

/// Asks for confirmation. Fails if a script gives no answer, so that it does not take the ACLs for removed.
fn confirms(question: &str, console: &mut Console) -> Outcome<bool> {
    console.print_line(question);
    console.flush();
    let mut answer = String::new();
    let has_line = io::stdin().read_line(&mut answer).is_ok_and(|len| len > 0);
    match answer.trim() {
        "y" | "Y" => Ok(true),
        "n" | "N" => Ok(false),
        _ if has_line && io::stdin().is_terminal() => Ok(false),
        _ => {
            let message = "failed to confirm the removal: the input has neither y nor n; pass --force";
            Err(Throwable::new("java.lang.IllegalStateException", message).into())
        }
    }
}

async fn list(options: &Options, admin: &Admin, console: &mut Console) -> Outcome {
    let mut acls = Acls::new();
    let filters = wanted::patterns(options)?;
    if filters.is_empty() {
        acls = admin.acls(None).await.map_err(Throwable::in_execution)?;
    }
    for filter in &filters {
        for (pattern, entries) in admin.acls(Some(filter)).await.map_err(Throwable::in_execution)? {
            acls.entry(pattern).or_default().extend(entries);
        }
    }
    let principals = wanted::principals(options, &opt::PRINCIPAL)?;
    if principals.is_empty() {
        acls.iter().for_each(|(pattern, entries)| print_line(pattern, entries, console));
    }
    for principal in &principals {
        console.print_line(format!("ACLs for principal `{principal}`"));
        for (pattern, entries) in &acls {
            let of_principal: BTreeSet<_> =
                entries.iter().filter(|entry| entry.principal == *principal).cloned().collect();
            if !of_principal.is_empty() {
                print_line(pattern, &of_principal, console);
            }
        }
    }
    Ok(())
}

fn print_line(pattern: &Pattern, entries: &BTreeSet<crate::admin::AclEntry>, console: &mut Console) {
    let lines = join(entries.iter().map(|entry| format!("\t{entry}")), "\n");
    console.print_line(format!("Current ACLs for resource `{pattern}`:\n{lines}\n"));
}

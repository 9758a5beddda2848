//! Replays what real coordinators saw of generated applications, whose truth is known. `python -m tests.scenarios.verdicts --record` writes the files.

use diagnosis::progress::{GroupHistory, GroupSample};
use serde::Deserialize;

use super::{Facts, evaluate};
use crate::{Finding, Severity};

#[derive(Deserialize)]
struct Application {
    description: String,
    is_faulty: bool,
    client: String,
    /// Words that assert a cause which is not the application's.
    false_claims: Vec<String>,
    samples: Vec<GroupSample>,
}

fn recorded() -> Vec<Application> {
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/recordings")).unwrap();
    let texts =
        files.map(|file| zstd::decode_all(std::fs::File::open(file.unwrap().path()).unwrap()).unwrap());
    texts
        .flat_map(|text| {
            serde_json::Deserializer::from_slice(&text).into_iter().map(Result::unwrap).collect::<Vec<_>>()
        })
        .collect()
}

/// Returns the findings after each sample, with at least `step_ms` between two samples.
fn replay(application: &Application, step_ms: i64) -> Vec<Vec<Finding>> {
    let mut history = GroupHistory::default();
    let mut due_ms = 0;
    let mut findings = Vec::new();
    for sample in &application.samples {
        if sample.time_ms >= due_ms {
            due_ms = sample.time_ms + step_ms;
            if let Some(detail) = history.wanted_detail(sample) {
                history.observe(sample, detail);
            }
            findings.push(evaluate(&Facts { groups: vec![history.report(sample)], ..Facts::default() }));
        }
    }
    findings
}

#[test]
fn recorded_applications_get_no_false_warning_and_the_faulty_ones_are_named() {
    let applications = recorded();
    // As often as the doctor asked, and only at the coordinator's own pace.
    for step_ms in [0, 55_000] {
        let mut unnamed = Vec::new();
        for application in &applications {
            let findings = replay(application, step_ms);
            for Finding { message, remedy, .. } in
                findings.iter().flatten().filter(|it| it.severity != Severity::Note)
            {
                let text = format!("{message} {remedy}");
                let is_true = application.is_faulty
                    && !application.false_claims.iter().any(|words| text.contains(words));
                assert!(is_true, "{}, every {step_ms} ms: {text}", application.description);
            }
            let name = format!("lient {} ", application.client);
            let is_named = findings.iter().rev().take(3).flatten().any(|it| it.message.contains(&name));
            // A member that keeps leaving is found in the table of clients, which is not recorded.
            if application.is_faulty
                && !is_named
                && !application.description.contains("overruns_poll_interval")
            {
                unnamed.push(&application.description);
            }
        }
        let faulty = applications.iter().filter(|it| it.is_faulty).count();
        assert!(
            faulty >= 30 && unnamed.len() * 100 <= faulty * 15,
            "every {step_ms} ms, of {faulty}: {unnamed:#?}"
        );
    }
}

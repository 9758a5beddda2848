//! Searches for versions that cannot be parsed, in the background, so that a health check never waits for a parser.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use findings::{Finding, checks};
use model::{Offset, Uuid};
use network::file_work;
use node::topics::SCHEMAS;
use parking_lot::Mutex;
use schema_store::{Survey, Unparsable};
use supervisor::Task;

use crate::follower::View;

#[derive(Debug, Default)]
pub(super) struct Surveyor {
    is_running: AtomicBool,
    /// The latest complete survey, with the topic and the end offset of its state.
    latest: Mutex<Option<(Uuid, Offset, Survey)>>,
}

impl Surveyor {
    /// Starts or continues the survey of a view, unless it is complete or another one is running.
    pub(super) fn advance(self: &Arc<Self>, view: View) {
        let is_current = |(id, end, _): &(Uuid, Offset, Survey)| *id == view.topic_id && *end == view.end;
        if self.latest.lock().as_ref().is_some_and(is_current) || self.is_running.swap(true, Ordering::SeqCst)
        {
            return;
        }
        let surveyor = Arc::clone(self);
        Task::restarted("registry-survey").spawn(async move {
            let View { topic_id, end, state, .. } = view;
            if let Ok(Some(survey)) =
                file_work::begin(Task::isolated("registry-survey"), move || state.survey()).await
            {
                *surveyor.latest.lock() = Some((topic_id, end, survey));
            }
            surveyor.is_running.store(false, Ordering::SeqCst);
        });
    }

    pub(super) fn findings(&self, topic_id: Uuid) -> Vec<Finding> {
        let latest = self.latest.lock();
        let Some((_, _, survey)) = latest.as_ref().filter(|(id, ..)| *id == topic_id) else {
            return Vec::new();
        };
        let describe = |Unparsable { subject, version, cause }: &Unparsable| {
            let message =
                format!("Version {version} of subject {subject} cannot be parsed: {:.300}", cause.0);
            checks::SCHEMAS_UNPARSABLE.finding(subject, message).with("SUBJECT", subject)
        };
        let mut findings: Vec<_> = survey.listed.iter().map(describe).collect();
        if survey.count > findings.len() {
            let message = format!("{} more schema versions cannot be parsed", survey.count - findings.len());
            findings.push(checks::SCHEMAS_UNPARSABLE.finding(SCHEMAS, message));
        }
        findings
    }
}

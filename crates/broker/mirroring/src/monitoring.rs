//! The metrics and health findings of the mirrors on this broker.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use findings::{Finding, checks};
use metric_catalog::families::Families;
use metric_catalog::{Collector, catalog};
use timebase::Now;

use crate::checkpoint::Checkpoint;
use crate::running::{ReachedPoint, Running, RunningMirrors};
use crate::status::notices;

/// The same limit as in the alert.
const RECOVERY_POINT_AGE_MAX: Duration = Duration::from_secs(120);
const STATES: [&str; 4] = ["copying", "paused", "retrying", "failed"];

/// Returns the age of this broker's recovery point, or else of the stored one, or else for how long the mirror has run here.
fn recovery_point_age(running: &Running) -> Option<Duration> {
    let own = running.groups.lock().recovery_point.as_ref().map(ReachedPoint::age);
    let stored = || Some(Checkpoint::of(&running.node().image(), &running.name).recovery_point?.age());
    (!running.definition().mirror.is_ended)
        .then(|| own.or_else(stored).unwrap_or_else(|| running.started.elapsed()))
}

pub(crate) fn findings(running: &Running) -> Vec<Finding> {
    let (name, mut findings) = (&running.name, Vec::new());
    let subject = format!("mirror {name}");
    let mut failures = Vec::new();
    for led in running
        .led(&running.node().image())
        .iter()
        .filter(|led| led.state.is_copying() && !led.state.is_excluded)
    {
        let failure = running.progress.lock().get(&led.id()).and_then(|progress| progress.failure.clone());
        failures.extend(failure.map(|failure| format!("{}: {failure}", led.partition.id())));
    }
    if let Some(first) = failures.first() {
        let more =
            if failures.len() > 1 { format!(" (and {} more)", failures.len() - 1) } else { String::new() };
        findings.push(
            checks::MIRROR_FAILED.finding(&subject, format!("Mirror {name} does not copy {first}{more}")),
        );
    }
    if recovery_point_age(running).is_some_and(|age| age > RECOVERY_POINT_AGE_MAX) {
        let message = format!(
            "Mirror {name} has had no new recovery point for over {} minutes",
            RECOVERY_POINT_AGE_MAX.as_secs() / 60
        );
        findings.push(checks::MIRROR_BEHIND.finding(&subject, message));
    }
    let problems = notices(running, false).into_iter();
    findings.extend(
        problems
            .map(|problem| checks::MIRROR_INCOMPLETE.finding(&subject, format!("Mirror {name}: {problem}"))),
    );
    findings.into_iter().map(|finding| finding.with("MIRROR", name)).collect()
}

#[derive(Debug)]
pub(crate) struct MirrorCollector(pub(crate) Arc<RunningMirrors>);

impl Collector for MirrorCollector {
    fn collect(&mut self, _: Now, families: &mut Families) {
        for running in self.0.all() {
            let (name, is_paused) = (&*running.name, running.definition().mirror.is_paused);
            let (mut counts, mut lag) = ([0usize; STATES.len()], Some(0));
            for led in running
                .led(&running.node().image())
                .iter()
                .filter(|led| led.state.is_copying() && !led.state.is_excluded)
            {
                let known = running
                    .progress
                    .lock()
                    .get(&led.id())
                    .map(|it| (it.failure.is_some(), it.source_end.filter(|_| it.is_current)));
                let (has_failed, source_end) = known.unwrap_or_default();
                let own = source_end
                    .zip(led.partition.status())
                    .map(|(end, status)| (end - status.high_watermark.0).max(0));
                lag = lag.zip(own).map(|(sum, own)| sum + own);
                let is_in_state = [own.is_some(), is_paused || led.state.is_paused, !has_failed, true];
                counts[is_in_state.iter().position(|is_in| *is_in).unwrap_or(0)] += 1;
            }
            for (state, count) in STATES.into_iter().zip(counts) {
                families.set(catalog::MIRROR_PARTITIONS, &[name, state], count);
            }
            if let Some(lag) = lag {
                families.set(catalog::MIRROR_LAG, &[name], lag);
            }
            if let Some(age) = recovery_point_age(&running) {
                families.set(catalog::MIRROR_RECOVERY_POINT_AGE, &[name], age.as_secs_f64());
            }
            families.set(catalog::MIRROR_PROBLEMS, &[name], notices(&running, false).len());
            families.set(catalog::MIRROR_BYTES, &[name], running.copied_bytes.load(Ordering::Relaxed));
        }
    }
}

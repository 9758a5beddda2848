//! Joins the findings that no failed broker explains: a group's findings go beneath the troubles of its members. Pure.

use std::collections::{HashMap, HashSet};

use super::problem::Problem;
use crate::{Check, Finding, checks};

/// The checks of a group on which a member's trouble may bear.
const SYMPTOMS: [&Check; 6] = [
    checks::GROUP_LOST_RECORDS,
    checks::GROUP_RECORDS_EXPIRING,
    checks::GROUP_BEHIND,
    checks::GROUP_STALLED,
    checks::GROUP_ABANDONED,
    checks::GROUP_REBALANCING,
];

/// Arranges findings into problems, the most urgent first. Each finding appears exactly once. Those with the same remedy follow each
/// other, so that it can be shown once.
#[must_use]
pub fn by_client(findings: Vec<Finding>) -> Vec<Problem> {
    let troubled: HashSet<String> = findings.iter().flat_map(|it| &it.groups).cloned().collect();
    let (symptoms, others): (Vec<_>, Vec<_>) =
        findings.into_iter().partition(|it| symptom_of(it).is_some_and(|group| troubled.contains(group)));
    // The index of each group's problem, once one of its members' troubles has begun it.
    let mut problem_of: HashMap<&str, Option<usize>> =
        symptoms.iter().filter_map(symptom_of).map(|group| (group, None)).collect();
    let mut problems = Vec::<Problem>::new();
    for finding in others {
        let index =
            finding.groups.iter().find_map(|group| *problem_of.get(&**group)?).unwrap_or(problems.len());
        for group in &finding.groups {
            if let Some(known) = problem_of.get_mut(&**group) {
                known.get_or_insert(index);
            }
        }
        if index == problems.len() {
            problems.push(Problem::default());
        }
        problems[index].causes.push(finding);
    }
    for symptom in &symptoms {
        if let Some(index) = symptom_of(symptom).and_then(|group| problem_of[group]) {
            problems[index].consequences.push(symptom.clone());
        }
    }
    let mut first_with = HashMap::new();
    for (index, problem) in problems.iter().enumerate() {
        first_with.entry(problem.causes[0].remedy.clone()).or_insert(index);
    }
    problems.sort_by_cached_key(|it| {
        (it.severity(), it.consequences.is_empty(), first_with[&it.causes[0].remedy])
    });
    problems
}

/// Returns the group of which `finding` is a symptom.
fn symptom_of(finding: &Finding) -> Option<&str> {
    let is_symptom = finding.groups.is_empty() && SYMPTOMS.iter().any(|check| check.name == finding.check);
    finding.subject.strip_prefix("group ").filter(|_| is_symptom)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_goes_beneath_all_troubles_of_its_members_and_equal_remedies_follow_each_other() {
        let trouble = |check: &Check, message: &str, group: &str| Finding {
            groups: vec![group.to_owned()],
            ..check.finding("client", message)
        };
        let findings = vec![
            checks::GROUP_STALLED.finding("group a", "a is stuck"),
            checks::GROUP_BEHIND.finding("group b", "b is behind"),
            trouble(checks::CLIENT_REFUSED, "denied in a", "a"),
            trouble(checks::REQUESTS_FAIL, "fails in healthy", "healthy"),
            checks::GROUP_BEHIND.finding("group c", "c is behind"),
            trouble(checks::CLIENT_THROTTLED, "throttled in a", "a"),
        ];
        let problems = by_client(findings);
        let messages =
            |findings: &[Finding]| findings.iter().map(|it| &*it.message).collect::<Vec<_>>().join(" + ");
        let outline =
            problems.iter().map(|it| format!("{} > {}", messages(&it.causes), messages(&it.consequences)));
        assert_eq!(
            outline.collect::<Vec<_>>(),
            [
                "denied in a + throttled in a > a is stuck",
                "b is behind > ",
                "c is behind > ",
                "fails in healthy > "
            ]
        );
        assert_eq!(problems[0].heading(), "In the same group");
    }
}

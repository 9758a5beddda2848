//! Reads both clusters and all selected records, and finds what a copy would do. Changes nothing.

use std::collections::BTreeMap;

use client::{Record, Topic};
use plans::{Operation, Permission, Plan};
use query::Filter;
use record_codec::Part;

use super::args::CopyArgs;
use super::placement::{Keys, Placement};
use super::rest::Rest;
use super::scan::Scan;
use super::source::Extent;
use super::survey::Survey;
use super::target::Target;
use super::writer::{COMPRESSION, new_record};
use crate::common::Session;
use crate::copier::Route;
use crate::copier::schemas::Schemas;
use crate::copier::schemas::carry::Carrier;
use crate::decoding::{unknown_field, unreadable};
use crate::ui::Failure;
use crate::unavailable::failures;
use crate::words::records;

pub(super) struct CopyPlan {
    pub(super) plan: Plan,
    pub(super) extent: Extent,
    pub(super) records: u64,
    pub(super) target: Target,
    pub(super) schemas: Schemas,
    pub(super) placement: Placement,
}

pub(super) async fn plan(
    session: &Session,
    args: &CopyArgs,
    route: &Route,
    source: &Topic,
    wanted: Rest,
) -> Result<CopyPlan, Failure> {
    let mut plan = Plan::default();
    if !session.common.yes {
        route.refuse_exposure(&mut plan).await;
    }
    plan.require(&route.from.cluster, Permission::Topic(Operation::Read, &source.name)).await;
    let mut target = Target::read(route, source, &args.to_topic).await?;
    target.destination.check_writable(&route.to.cluster, &mut plan).await;
    // Reading the records may take long.
    if let Some(refusal) = plan.refusal {
        return Err(refusal.into());
    }
    let mut extent = Extent::locate(session, source, wanted, [args.from.seek(), args.to.seek()]).await?;
    let mut survey = target.survey(&route.to.cluster, args.resume.is_some()).await;
    read(session, args, source, &target, &mut extent, &mut survey).await?;
    plan.action = format!("copy {} from {} to {}", records(survey.records), source.name, args.to_topic);
    target.fit(source, &survey, &mut plan);
    if survey.records > 0 {
        target.forecast(source, &survey, &mut plan);
        if target.has_records && (args.resume.is_none() || survey.has_known) {
            plan.destroys(format!(
                "Topic {} already has records. The copy adds to them, and repeats any that were copied before.",
                args.to_topic
            ));
        }
    }
    if survey.has_binary_header {
        plan.destroys("Header names that are not UTF-8 lose their invalid bytes.");
    }
    // Within a cluster the ids stay valid, and only validation needs them under the target's subjects.
    let mut schemas = Schemas::default();
    if !route.is_within_site() || Part::ALL.into_iter().any(|part| target.destination.validates(part)) {
        schemas = survey.tags.resolve(route, &source.name).await?;
    }
    if let Some(doubt) = schemas.doubt(&source.name).filter(|_| !route.is_within_site()) {
        plan.destroys(format!("The {doubt}."));
    }
    let change = Carrier::new(route, &source.name, &args.to_topic, &schemas).plan(&mut plan).await?;
    let keys = Keys {
        exist: survey.keyless < survey.records,
        change: change && !route.is_within_site(),
        partitioner: args.partitioner,
    };
    let placement = Placement::choose(route, source, &target, keys, &mut plan).await?;
    Ok(CopyPlan { plan, extent, records: survey.records, target, schemas, placement })
}

/// Surveys the readable records, and limits `extent` to those that were read. Fails at one that the target would reject.
async fn read(
    session: &Session,
    args: &CopyArgs,
    source: &Topic,
    target: &Target,
    extent: &mut Extent,
    survey: &mut Survey,
) -> Result<(), Failure> {
    let filter = args.filter.as_ref();
    let mut scan = Scan::new(session, &source.name, &extent.readable, filter).await?;
    let rules = target.destination.rules(COMPRESSION, -1);
    let topic = args.to_topic.as_str().into();
    while let Some(records) = scan.next().await {
        for record in records {
            survey.add(&record);
            let Record { partition, offset, .. } = record;
            rules.check(&new_record(&topic, record, None), None).map_err(|error| Failure {
                message: format!("{}-{partition}@{offset} cannot be copied: {error}", source.name),
                ..error.into()
            })?;
        }
    }
    let mut positions: BTreeMap<i32, i64> = scan.positions().collect();
    for (index, range) in &mut extent.readable {
        range.end = positions.remove(index).unwrap_or(range.start);
    }
    extent.obstacles.extend(failures(&scan.unavailable().collect::<Vec<_>>()));
    let omission = filter.filter(|_| !args.skip_unreadable).and_then(Filter::omitted).map(unreadable);
    omission.or_else(|| filter.and_then(unknown_field)).map_or(Ok(()), Err)
}

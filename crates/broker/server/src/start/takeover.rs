//! Takes over the metadata log that Apache Kafka has written. Everything else in its directories is used as it is.

use std::path::Path;
use std::sync::Arc;

use config::{CONTROLLER, Config};
use controller::Adopted;
use storage::fs::{Fs, access};

use super::obstacles::{former_kafka_node, inspect};

/// Returns the function that the log manager calls for each locked directory. The first call checks all directories, so nothing has
/// changed when it refuses.
pub(super) fn take_over(config: &Config, fs: &Arc<dyn Fs>) -> impl FnMut(&Path) -> Result<(), String> {
    let mut is_first = true;
    move |dir| {
        if std::mem::take(&mut is_first)
            && let Some(inspection) = inspect(config, &**fs)
            && !inspection.obstacles.is_empty()
        {
            return Err(inspection.obstacles.join("; "));
        }
        let metadata_dir = config.metadata_log_dir();
        // A broker-only node does not open a separate metadata.log.dir, so there is no call for it.
        let is_unopened = !config.has_role(CONTROLLER) && !config.log_dirs().contains(&metadata_dir);
        if dir == metadata_dir || is_unopened {
            take_over_metadata(config, fs, &metadata_dir)
        } else {
            Ok(())
        }
    }
}

fn take_over_metadata(config: &Config, fs: &Arc<dyn Fs>, dir: &Path) -> Result<(), String> {
    let node = former_kafka_node(config);
    if !config.has_role(CONTROLLER) {
        let kept = node.archive_observed_log(&**fs, dir).map_err(|error| error.to_string())?;
        if let Some(kept) = kept {
            // Nothing else restricts a separate metadata.log.dir. The archive may belong to Kafka's user.
            drop(access::restrict(&kept));
            tracing::info!(kept = %kept.display(), "archived Apache Kafka's copy of the metadata log; remove it once you no longer need to roll back");
        }
        return Ok(());
    }
    let adopted = node.adopt(fs, dir).map_err(|error| error.to_string())?;
    if let Some(Adopted { survey, kept }) = adopted {
        tracing::info!(
            cluster_id = survey.cluster_id,
            metadata_version = survey.metadata_version(),
            topics = survey.image.topic_count(),
            partitions = survey.image.partition_count(),
            end_offset = survey.end_offset.0,
            "took over Apache Kafka's data directory"
        );
        tracing::info!(kept = %kept.display(), "kept Apache Kafka's metadata log; remove it once you no longer need to roll back");
    }
    Ok(())
}

//! Collects the samples of one scrape and renders them as Prometheus text, with a dialect's names.

mod exposition;
mod text;

use network::counters::histogram::Counted;
use prometheus::TextEncoder;
use prometheus::proto::{
    Bucket, Counter, Gauge, Histogram, LabelPair, Metric as Sample, MetricFamily, MetricType,
};

use crate::catalog::{self, Kind, Metric};
use crate::dialect::{Dialect, MetricAlias};
use crate::names::{Audience, Named};
pub use exposition::Exposition;
use exposition::Lines;
pub use text::{Number, escaped, number};

/// The quantiles of `jmx_exporter`, with its exact label text, because dashboards query `0.50`.
pub const QUANTILES: [(&str, f64); 6] =
    [("0.50", 0.5), ("0.75", 0.75), ("0.95", 0.95), ("0.98", 0.98), ("0.99", 0.99), ("0.999", 0.999)];
/// Buckets end at these powers of two microseconds: 256 µs, 1 ms, 4 ms, … 16.8 s.
const BUCKET_ENDS: [u32; 9] = [8, 10, 12, 14, 16, 18, 20, 22, 24];
/// Samples of one family that are rendered together. Each takes hundreds of bytes until then.
const SAMPLES_MAX: usize = 64;

/// The samples collected so far.
#[derive(Debug)]
pub struct Families {
    /// For each catalog metric, its spellings and the index of each one's family.
    aliased: Vec<Vec<(MetricAlias, usize)>>,
    families: Vec<Family>,
    /// `None` if the scrape may have all names.
    audience: Option<Box<dyn Audience>>,
    has_withheld: bool,
}

#[derive(Debug)]
struct Family {
    /// The family's metadata, without its samples.
    metadata: MetricFamily,
    kind: Kind,
    is_zero_if_absent: bool,
    /// The samples that are not in `lines` yet.
    samples: Vec<Sample>,
    lines: Lines,
}

impl Families {
    pub fn new(dialect: Dialect) -> Self {
        let (mut names, mut families) = (Vec::new(), Vec::new());
        let mut aliased = Vec::new();
        for metric in catalog::all() {
            let aliases = dialect.aliases(metric).into_iter().map(|alias| {
                let known = names.iter().position(|name| *name == alias.name);
                let slot = known.unwrap_or_else(|| {
                    names.push(alias.name.clone());
                    families.push(Family::new(&alias.name, alias.kind, alias.help, alias.is_zero_if_absent));
                    families.len() - 1
                });
                (alias, slot)
            });
            aliased.push(aliases.collect());
        }
        for zero in dialect.zeros() {
            families.push(Family::new(zero.name, Kind::Gauge, zero.help, true));
        }
        Self { aliased, families, audience: None, has_withheld: false }
    }

    /// Omits each later sample with a label that names something which `audience` may not describe.
    pub fn restrict_to(&mut self, audience: Box<dyn Audience>) {
        self.audience = Some(audience);
    }

    /// Returns whether samples about `named` may be added. If not, the scrape reports that names were withheld.
    pub fn admits(&mut self, named: Named<'_>) -> bool {
        let is_allowed = self.audience.as_mut().is_none_or(|audience| audience.may_describe(named));
        self.has_withheld |= !is_allowed;
        is_allowed
    }

    #[must_use]
    pub fn has_withheld(&self) -> bool {
        self.has_withheld
    }

    /// Returns whether the dialect exposes the metric. If not, it need not be collected.
    pub fn has(&self, metric: &'static Metric) -> bool {
        self.aliased.get(metric.index).is_some_and(|aliased| !aliased.is_empty())
    }

    /// Returns whether the dialect exposes the metrics of groups, transactions and fetchers, which are expensive
    /// to collect.
    #[must_use]
    pub fn has_details(&self) -> bool {
        self.has(catalog::GROUP_MEMBERS)
    }

    /// Adds a counter or gauge sample. `labels` are the label values, in declaration order.
    pub fn set(&mut self, metric: &'static Metric, labels: &[&str], value: impl Number) {
        let value = value.to_f64();
        self.each(metric, labels, |labels, kind, factor| plain(labels, kind, value * factor));
    }

    /// Adds a sample without labels, if the value is known.
    pub fn set_if_known(&mut self, metric: &'static Metric, value: Option<impl Number>) {
        if let Some(value) = value {
            self.set(metric, &[], value);
        }
    }

    /// Adds a histogram of the durations since startup, in seconds.
    pub fn histogram(&mut self, metric: &'static Metric, labels: &[&str], counted: &Counted) {
        let buckets = BUCKET_ENDS.iter().map(|doubling| {
            let mut bucket = Bucket::default();
            bucket.set_upper_bound((1u64 << doubling).to_f64() / 1e6);
            bucket.set_cumulative_count(counted.below(*doubling));
            bucket
        });
        let mut histogram = Histogram::default();
        histogram.set_bucket(buckets.collect());
        histogram.set_sample_count(counted.count());
        histogram.set_sample_sum(counted.sum_us().to_f64() / 1e6);
        self.each(metric, labels, |labels, _, _| {
            let mut sample = Sample::from_label(labels);
            sample.set_histogram(histogram.clone());
            sample
        });
    }

    /// Adds quantiles in milliseconds, or NaN if there were no observations. `labels` are the values of the
    /// labels before `quantile`.
    pub fn quantiles(&mut self, metric: &'static Metric, labels: &[&str], recent: &Counted) {
        if !self.has(metric) {
            return;
        }
        for (text, share) in QUANTILES {
            let mut labels = labels.to_vec();
            labels.push(text);
            let value = recent.quantile_us(share).map_or(f64::NAN, |us| us.to_f64() / 1e3);
            self.set(metric, &labels, value);
        }
    }

    /// Adds a sample for each of the metric's spellings.
    fn each(
        &mut self,
        metric: &'static Metric,
        labels: &[&str],
        sample: impl Fn(Vec<LabelPair>, Kind, f64) -> Sample,
    ) {
        if self.audience.is_some() && self.has(metric) {
            let pairs = metric.labels.iter().zip(labels);
            if !pairs.filter_map(|(label, value)| Named::by_label(label, value)).all(|it| self.admits(it)) {
                return;
            }
        }
        for (alias, family) in self.aliased.get(metric.index).into_iter().flatten() {
            let Some(family) = self.families.get_mut(*family) else { continue };
            let first = labels.first().copied();
            let renamed = alias.only.iter().find(|(ours, _)| Some(*ours) == first);
            let is_sum = labels.len() < alias.labels.len();
            if !alias.only.is_empty() && renamed.is_none() || alias.has_no_sums && is_sum {
                continue;
            }
            let values = renamed.map(|(_, theirs)| *theirs).into_iter();
            let values = values.chain(labels.iter().skip(usize::from(renamed.is_some())).copied());
            let named = alias.labels.iter().zip(values).filter(|(name, _)| !name.is_empty());
            let named = alias.constant.iter().copied().chain(named.map(|(name, value)| (&**name, value)));
            let pairs = named.map(|(name, value)| pair(name, value)).collect();
            family.samples.push(sample(pairs, family.kind, alias.factor));
            if family.samples.len() == SAMPLES_MAX {
                family.render();
            }
        }
    }

    /// Renders the Prometheus text format. Metrics without samples are omitted.
    pub fn encode(self) -> Exposition {
        let mut exposition = Exposition::default();
        for mut family in self.families {
            if family.is_zero_if_absent && family.samples.is_empty() && family.lines.is_empty() {
                family.samples.push(plain(Vec::new(), family.kind, 0.0));
            }
            family.render();
            exposition.append(family.lines);
        }
        exposition
    }
}

impl Family {
    fn new(name: &str, kind: Kind, help: &str, is_zero_if_absent: bool) -> Self {
        let mut metadata = MetricFamily::default();
        metadata.set_name(name.to_owned());
        metadata.set_help(help.trim().to_owned());
        metadata.set_field_type(match kind {
            Kind::Counter => MetricType::COUNTER,
            Kind::Gauge => MetricType::GAUGE,
            Kind::Histogram => MetricType::HISTOGRAM,
        });
        Self { metadata, kind, is_zero_if_absent, samples: Vec::new(), lines: Lines::default() }
    }

    /// Turns the samples into lines.
    fn render(&mut self) {
        if self.samples.is_empty() {
            return;
        }
        let (mut family, mut text) = (self.metadata.clone(), String::new());
        family.set_metric(std::mem::take(&mut self.samples));
        if let Err(error) = TextEncoder::new().encode_utf8(&[family], &mut text) {
            tracing::error!(%error, "failed to encode metrics");
        }
        // Only the first samples follow the family's description.
        let is_described = !self.lines.is_empty();
        text.split_terminator('\n')
            .skip_while(|line| is_described && line.starts_with('#'))
            .for_each(|line| self.lines.push(line));
    }
}

fn pair(name: &str, value: &str) -> LabelPair {
    let mut pair = LabelPair::default();
    pair.set_name(name.to_owned());
    pair.set_value(value.to_owned());
    pair
}

/// Builds a counter or gauge sample.
fn plain(labels: Vec<LabelPair>, kind: Kind, value: f64) -> Sample {
    let mut sample = Sample::from_label(labels);
    if kind == Kind::Counter {
        let mut counter = Counter::default();
        counter.set_value(value);
        sample.set_counter(counter);
    } else {
        let mut gauge = Gauge::default();
        gauge.set_value(value);
        sample.set_gauge(gauge);
    }
    sample
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use network::counters::histogram;

    use super::*;
    use crate::catalog;

    fn counted() -> Counted {
        let times = histogram::Histogram::default();
        times.record(Duration::from_micros(300));
        times.record(Duration::from_secs(100));
        let mut counted = Counted::default();
        times.add_to(&mut counted);
        counted
    }

    #[test]
    fn samples_render_as_prometheus_text() {
        let mut families = Families::new(Dialect::Kafka);
        families.set(catalog::BYTES_IN, &[], 7u64);
        families.set(catalog::BYTES_IN, &["a \"b\"\n"], 7u64);
        families.histogram(catalog::FLUSH_SECONDS, &[], &counted());
        families.quantiles(catalog::FLUSH_TIME_MS, &[], &Counted::default());
        let text = families.encode().into_text();
        let name = catalog::BYTES_IN.name;
        assert!(
            text.contains(&format!(
                "# TYPE {name} counter\n{name} 7\n{name}{{topic=\"a \\\"b\\\"\\n\"}} 7\n"
            ))
        );
        let name = catalog::FLUSH_SECONDS.name;
        for sample in ["_bucket{le=\"0.000256\"} 0", "_bucket{le=\"0.001024\"} 1", "_bucket{le=\"+Inf\"} 2"] {
            assert!(text.contains(&format!("{name}{sample}\n")), "{sample}: {text}");
        }
        assert!(text.contains(&format!("{name}_sum 100.0003\n{name}_count 2\n")), "{text}");
        assert!(
            text.contains(&format!("{}{{quantile=\"0.999\"}} NaN\n", catalog::FLUSH_TIME_MS.name)),
            "{text}"
        );
        assert_eq!(text.matches("# TYPE").count(), 3);
    }

    #[test]
    fn a_sample_needs_the_permission_for_each_of_its_names() {
        #[derive(Debug)]
        struct Team;
        impl Audience for Team {
            fn may_describe(&mut self, named: Named<'_>) -> bool {
                matches!(named, Named::Topic("ours") | Named::Group("ours"))
            }
        }
        for dialect in [Dialect::Kafka, Dialect::Confluent, Dialect::Kminion] {
            let mut families = Families::new(dialect);
            families.restrict_to(Box::new(Team));
            families.set(catalog::BYTES_IN, &[], 1);
            families.set(catalog::GROUP_LAG, &["ours", "ours", "0"], 1);
            assert!(!families.has_withheld());
            families.set(catalog::GROUP_LAG, &["ours", "secret", "0"], 1);
            families.set(catalog::GROUP_LAG, &["secret", "ours", "0"], 1);
            families.set(catalog::PRODUCE_BYTE_RATE, &["secret", ""], 1);
            families.set(catalog::MIRROR_LAG, &["secret"], 1);
            assert!(families.has_withheld());
            let text = families.encode().into_text();
            assert!(text.contains("\"ours\"") && !text.contains("secret"), "{text}");
        }
    }

    #[test]
    fn confluents_tier_metrics_follow_ours_and_are_zero_without_tiering() {
        let mut families = Families::new(Dialect::Confluent);
        families.set(catalog::REMOTE_COPY_LAG_BYTES, &[], 7u64);
        let text = families.encode().into_text();
        assert!(text.contains("\nkafka_tier_tasks_archive_tierarchiver_totallag 7\n"), "{text}");
        assert!(text.contains("\nkafka_tier_tasks_tiertasks_numpartitionsinerror 0\n"), "{text}");
    }

    #[test]
    fn a_dialect_has_its_own_names_labels_and_units() {
        let mut families = Families::new(Dialect::Redpanda);
        families.set(catalog::BYTES_OUT, &["t"], 7u64);
        families.set(catalog::BYTES_IN, &["t"], 8u64);
        families.set(catalog::BYTES_IN, &[], 9u64);
        families.set(catalog::LOG_DIR_REFUSES, &["/d"], true);
        families.set(catalog::GROUPS, &[], 1);
        families.histogram(catalog::REQUEST_SECONDS, &["FetchConsumer"], &counted());
        families.histogram(catalog::REQUEST_SECONDS, &["Metadata"], &counted());
        let text = families.encode().into_text();
        let bytes = "redpanda_kafka_request_bytes_total{redpanda_namespace=\"kafka\",redpanda_request=";
        for line in [
            &*format!(
                "{bytes}\"consume\",redpanda_topic=\"t\"}} 7\n{bytes}\"produce\",redpanda_topic=\"t\"}} 8\n"
            ),
            "redpanda_storage_disk_free_space_alert{log_dir=\"/d\"} 2\n",
            "redpanda_kafka_request_latency_seconds_count{redpanda_request=\"consume\"} 2\n",
            "redpanda_kafka_handler_latency_seconds_count{handler=\"metadata\"} 2\n",
        ] {
            assert!(text.contains(line), "{line}: {text}");
        }
        assert!(!text.contains("numgroups") && !text.contains("redpanda_request=\"Metadata\""), "{text}");
        assert!(!Families::new(Dialect::Redpanda).has(catalog::GROUPS));
    }

    #[test]
    fn a_sample_takes_a_few_bytes_and_the_text_comes_in_small_chunks() {
        const SAMPLES: usize = 10_000;
        let mut families = Families::new(Dialect::Kafka);
        for index in 0..SAMPLES {
            let (group, partition) = (format!("{:050}", index / 50), (index % 50).to_string());
            families.set(catalog::GROUP_OFFSET, &[&group, "orders", &partition], index);
        }
        let exposition = families.encode();
        assert!(exposition.text_bytes() > 100 * SAMPLES && exposition.heap_bytes() < 16 * SAMPLES);
        let chunks: Vec<_> = exposition.collect();
        assert!(chunks.iter().all(|chunk| chunk.len() < 65 << 10));
        assert_eq!(
            String::from_utf8(chunks.concat()).unwrap().lines().count(),
            SAMPLES + 2,
            "one description"
        );
    }
}

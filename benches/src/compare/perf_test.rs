//! Compares Ottla with Apache Kafka under Kafka's own benchmark tools.
//!
//! All brokers run for the whole comparison and take turns. Apache Kafka first repeats the load until its figures stop improving.

mod contender;

use std::fmt::Write as _;
use std::time::Instant;

use anyhow::ensure;

use super::table::{cell, median};
use super::{Settings, load_average};
use crate::clock;
use crate::measure::PerfTools;
use crate::page_cache::Filler;
use crate::proc_stat::CpuTimes;
use crate::server::{System, ensure_disk_holds};
use crate::tls::Certificates;
use contender::{Contender, Kind, Sample, Unit};

/// A warm-up pass that beats the best earlier figure by more than this factor shows that the JVM is still compiling.
const IMPROVEMENT_MIN: f64 = 1.05;

/// Options of `benches compare perf-test`.
#[derive(Clone, Copy, Debug, clap::Args)]
#[command(next_help_heading = "Options of perf-test")]
pub struct PerfTestOptions {
    /// Brokers: 1, or 3 with three replicas and min.insync.replicas=2
    #[arg(long, default_value_t = 1)]
    nodes: usize,
    /// Multiplies the load of 1,000,000 records of 1 KiB, 4,000,000 of 100 B and 10,000 round trips (one node: 1, three: 0.4),
    /// and the fleet's 15 seconds
    #[arg(long)]
    scale: Option<f64>,
    /// Maximum number of warm-up passes for Apache Kafka
    #[arg(long, default_value_t = 6)]
    warm_ups: usize,
    /// Do not fill the page cache before each pass: faster, but appends cost more where a hypervisor reclaims free memory
    #[arg(long)]
    no_fill: bool,
    /// Records per second of the fleet (one node: 2,000, three: 500)
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rate: Option<u32>,
    /// Connect all clients with TLS; one node only
    #[arg(long)]
    tls: bool,
}

impl PerfTestOptions {
    /// Returns the options with a load so small that it only shows that everything runs.
    #[must_use]
    pub fn smoke(self) -> Self {
        Self { scale: Some(0.01), warm_ups: 1, ..self }
    }

    fn scale(self) -> f64 {
        self.scale.unwrap_or(if self.nodes == 1 { 1.0 } else { 0.4 })
    }

    fn scaled(self, count: f64) -> u64 {
        (count * self.scale()).ceil() as u64
    }
}

/// State shared by all passes.
struct Run<'a> {
    settings: &'a Settings,
    options: PerfTestOptions,
    tools: PerfTools,
    filler: Option<Filler>,
}

/// Runs the comparison and returns the report as Markdown. Progress goes to standard error.
///
/// # Errors
/// A broker does not start, or a tool fails.
pub fn run(settings: &Settings, options: PerfTestOptions) -> anyhow::Result<String> {
    ensure!(matches!(options.nodes, 1 | 3), "--nodes must be 1 or 3");
    ensure!(!options.tls || options.nodes == 1, "--tls needs --nodes 1");
    ensure!(options.scale() > 0.0 && settings.pairs > 0, "--scale and --rounds must be positive");
    ensure!(
        contender::LOADS.iter().any(|load| settings.chooses(load)),
        "--rows must name one of {:?}",
        contender::LOADS
    );
    ensure_disk_holds((options.scale() * options.nodes as f64 * 2e9) as u64)?;
    let (deadline, load_before) = (clock::now() + settings.limit, load_average());
    let certificates = options.tls.then(Certificates::new).transpose()?;
    let client_config = certificates.as_ref().map(Certificates::java_client_config).transpose()?;
    let mut run = Run {
        settings,
        options,
        tools: PerfTools::install(client_config)?,
        filler: (!options.no_fill).then(Filler::new).transpose()?,
    };
    let kinds = Kind::ALL.into_iter().filter(|kind| settings.systems.contains(&kind.system()));
    let mut contenders = kinds
        .map(|kind| Contender::start(kind, options.nodes, certificates.as_ref()))
        .collect::<Result<Vec<_>, _>>()?;
    let warm_up = match contenders.iter_mut().find(|contender| contender.kind.system() == System::Kafka) {
        Some(kafka) => run.warm_up(kafka, options.warm_ups)?,
        None => String::new(),
    };
    let before = CpuTimes::now()?;
    let rounds = run.rounds(&mut contenders, deadline)?;
    Ok(format!(
        "Kafka's benchmark tools, {} node(s){}, scale {}, {} round(s), {} CPU cores; load average {load_before} before; \
         {:.1} % steal time.{warm_up} Median (lowest–highest); ratios are medians over rounds.\n\n{}",
        options.nodes,
        if options.tls { " with TLS" } else { "" },
        options.scale(),
        rounds.len(),
        std::thread::available_parallelism().map_or(0, usize::from),
        CpuTimes::now()?.stolen_percent_since(before),
        table(&contenders.iter().map(|contender| contender.kind).collect::<Vec<_>>(), &rounds),
    ))
}

/// The samples of each contender in one round.
type Round = Vec<Vec<Sample>>;

impl Run<'_> {
    /// Repeats the load until no figure improves, and returns a sentence for the report.
    fn warm_up(&mut self, kafka: &mut Contender, passes_max: usize) -> anyhow::Result<String> {
        let mut passes: Vec<Vec<Sample>> = Vec::new();
        while passes.len() < passes_max {
            let pass = self.pass(kafka, &format!("warm-up {}", passes.len() + 1))?;
            if !improves(&pass, &passes) {
                return Ok(format!(" Apache Kafka stopped improving in warm-up pass {}.", passes.len() + 1));
            }
            passes.push(pass);
        }
        Ok(format!(
            " Apache Kafka reached the limit of {passes_max} warm-up pass(es) and may still have been improving."
        ))
    }

    /// Measures all contenders once per round. Starts no round that would end after `deadline`, except the first.
    fn rounds(&mut self, contenders: &mut [Contender], deadline: Instant) -> anyhow::Result<Vec<Round>> {
        let mut rounds = Vec::new();
        for number in 0..self.settings.pairs {
            let (started, mut round) = (clock::now(), vec![Vec::new(); contenders.len()]);
            // The order rotates, so that no contender always follows the same one.
            for index in (0..round.len()).cycle().skip(number).take(round.len()) {
                round[index] = self.pass(&mut contenders[index], &format!("round {}", number + 1))?;
            }
            rounds.push(round);
            let now = clock::now();
            if now + (now - started) > deadline {
                break;
            }
        }
        Ok(rounds)
    }

    fn pass(&mut self, contender: &mut Contender, label: &str) -> anyhow::Result<Vec<Sample>> {
        let started = clock::now();
        self.filler.as_mut().map_or(Ok(()), Filler::fill)?;
        let samples = contender.measure(&self.tools, self.settings, self.options)?;
        let values: Vec<f64> = samples.iter().map(|sample| sample.value).collect();
        eprintln!("{label}, {}: {values:.2?} in {:.0?}", contender.kind.name(), clock::now() - started);
        Ok(samples)
    }
}

/// Returns whether any figure of `pass` is clearly better than in all `earlier` passes.
fn improves(pass: &[Sample], earlier: &[Vec<Sample>]) -> bool {
    pass.iter().enumerate().any(|(index, sample)| {
        earlier.iter().all(|earlier| match sample.unit {
            Unit::RecordsPerSecond => sample.value > earlier[index].value * IMPROVEMENT_MIN,
            Unit::CpuPerGib | Unit::MicrosPerRecord | Unit::Millis => {
                sample.value * IMPROVEMENT_MIN < earlier[index].value
            }
            Unit::Mib | Unit::Percent | Unit::BytesPerByte => false,
        })
    })
}

fn table(kinds: &[Kind], rounds: &[Round]) -> String {
    let kafka = kinds.iter().position(|kind| *kind == Kind::Kafka);
    let ratios: Vec<(usize, usize)> =
        (0..kinds.len()).filter_map(|index| Some((index, kafka.filter(|kafka| *kafka != index)?))).collect();
    let mut heads: Vec<String> = kinds.iter().map(|kind| kind.name().to_owned()).collect();
    heads.extend(ratios.iter().map(|(index, _)| format!("{} : Kafka", kinds[*index].name())));
    let mut out =
        format!("| figure | unit | {} |\n{}|\n", heads.join(" | "), "| --- ".repeat(heads.len() + 2));
    let figures = rounds.iter().flatten().next().map_or(&[][..], Vec::as_slice);
    for (figure, Sample { name, unit, .. }) in figures.iter().enumerate() {
        let values = |index: usize| rounds.iter().map(move |round| round[index][figure].value);
        let mut cells: Vec<String> =
            (0..kinds.len()).map(|index| cell(&values(index).collect::<Vec<_>>())).collect();
        for (index, kafka) in &ratios {
            let by_round: Vec<f64> =
                values(*index).zip(values(*kafka)).map(|(own, kafka)| own / kafka).collect();
            cells.push(median(&by_round).map_or(String::new(), |ratio| format!("{ratio:.2}")));
        }
        // Writing to a string does not fail.
        let _ = writeln!(out, "| {name} | {} | {} |", unit.symbol(), cells.join(" | "));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pass(rate: f64, cpu: f64) -> Vec<Sample> {
        vec![
            Sample { name: "rate", unit: Unit::RecordsPerSecond, value: rate },
            Sample { name: "CPU", unit: Unit::CpuPerGib, value: cpu },
        ]
    }

    #[test]
    fn warm_up_continues_while_any_figure_beats_all_earlier_passes() {
        let earlier = [pass(100.0, 9.0), pass(90.0, 5.0)];
        assert!(improves(&earlier[0], &[]));
        assert!(improves(&pass(110.0, 6.0), &earlier));
        assert!(improves(&pass(80.0, 4.0), &earlier));
        assert!(!improves(&pass(104.0, 4.9), &earlier));
    }

    #[test]
    fn ratios_compare_with_kafka_in_the_same_round() {
        let rounds = [(100.0, 200.0), (400.0, 400.0), (200.0, 600.0)];
        let rounds = rounds.map(|(kafka, ottla)| vec![pass(kafka, 4.0), pass(ottla, 1.0)]);
        let table = table(&[Kind::Kafka, Kind::Ottla], &rounds);
        assert!(table.contains("| rate | records/s | 200 (100–400) | 400 (200–600) | 2.00 |\n"), "{table}");
        assert!(table.ends_with("| 0.25 |\n"), "{table}");
    }
}

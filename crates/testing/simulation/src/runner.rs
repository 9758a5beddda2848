//! Runs each seed in a process of its own, so that no static variable or memory address carries over from another seed.

use std::fs::File;
use std::process::Command;

use crate::faults::{STRIKE, Strikes};
use crate::history::{self, FAILED, MARK, PASSED};

const CHILD_SEED: &str = "OTTLA_SIMULATED_SEED";
const SCENARIO: &str = "SCENARIO";
const STRIKES: &str = "STRIKES";
/// One seed in this many is a calm run.
const CALM_RARITY: u64 = 16;
/// One seed in this many is a burst, and one a series of handovers.
const BURST_RARITY: u64 = 23;
/// Lines of the history that a failure shows.
const SHOWN_LINES: usize = 60;
/// CPU seconds after which a run counts as an endless loop.
const CPU_SECONDS_MAX: u32 = if cfg!(debug_assertions) { 600 } else { 25 };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scenario {
    Faults,
    CalmTwin,
    RestartedTwin,
    /// The seed is the drill's index.
    Drill,
}

impl Scenario {
    /// Returns the scenario that the variable `SCENARIO` selects.
    pub(crate) fn from_env() -> Self {
        let name = std::env::var(SCENARIO).ok();
        let all = [Self::Faults, Self::CalmTwin, Self::RestartedTwin, Self::Drill];
        all.into_iter()
            .find(|it| it.name() == name.as_deref())
            .expect("SCENARIO is `calm`, `restarted` or `drill`")
    }

    fn name(self) -> Option<&'static str> {
        match self {
            Self::Faults => None,
            Self::CalmTwin => Some("calm"),
            Self::RestartedTwin => Some("restarted"),
            Self::Drill => Some("drill"),
        }
    }
}

pub(crate) struct Run {
    scenario: Scenario,
    pub(crate) seed: u64,
    strikes: Strikes,
    pub(crate) history: String,
}

impl Run {
    pub(crate) fn of(seed: u64) -> Self {
        Self::with(Scenario::Faults, seed)
    }

    pub(crate) fn with(scenario: Scenario, seed: u64) -> Self {
        Self::with_strikes(scenario, seed, Strikes::ALL)
    }

    pub(crate) fn with_strikes(scenario: Scenario, seed: u64, strikes: Strikes) -> Self {
        let mut command = Command::new("/bin/sh");
        // The program is passed as a descriptor, because the length of its path would shift memory addresses.
        command.args(["-c", &format!("ulimit -t {CPU_SECONDS_MAX}; exec /proc/self/fd/0 --list 2>&1")]);
        command
            .stdin(File::open(std::env::current_exe().unwrap()).unwrap())
            .current_dir("/")
            .env_clear()
            .env(CHILD_SEED, seed.to_string());
        // The object store accepts any credentials. Without these, nodes would look for an instance role.
        command.envs([("AWS_ACCESS_KEY_ID", "simulated"), ("AWS_SECRET_ACCESS_KEY", "simulated")]);
        // By default, the allocator's addresses depend on the number of CPUs.
        command.env("MALLOC_ARENA_MAX", "1");
        command.envs(switches(scenario));
        // It always has the same length, for the same reason.
        command.env(STRIKES, format!("{:016x}", strikes.0));
        let output = virtual_os::without_address_randomization(&mut command).output().unwrap();
        let mut history = String::from_utf8_lossy(&output.stdout).into_owned();
        if !output.status.success() && !history.contains(FAILED) {
            history += &format!("\n{FAILED}the process ended with {}\n", output.status);
        }
        Self { scenario, seed, strikes, history }
    }

    /// Leaves out the strikes without which this run still fails, the latest first. Returns the shortest run.
    pub(crate) fn shrink(mut self) -> Self {
        let numbers = self.strike_lines().filter_map(|line| line.split_once(':')?.0.parse::<u32>().ok());
        let struck = Strikes(numbers.fold(0, |bits, number| bits | 1 << number));
        let unused = Self::with_strikes(self.scenario, self.seed, struck);
        if unused.verdict().is_err() {
            self = unused;
        }
        for number in struck.numbers().rev() {
            let shorter = Self::with_strikes(self.scenario, self.seed, self.strikes.without(number));
            if shorter.verdict().is_err() {
                self = shorter;
            }
        }
        self
    }

    /// Returns the strikes that were carried out, each with its number first.
    pub(crate) fn strike_lines(&self) -> impl Iterator<Item = &str> {
        self.history.lines().filter_map(|line| line.split_once(" INFO  ")?.1.strip_prefix(STRIKE))
    }

    /// Returns the simulated seconds, or the violation.
    pub(crate) fn verdict(&self) -> Result<u64, &str> {
        match self.history.split_once(FAILED) {
            Some((_, violation)) => Err(violation.trim_end()),
            None => Ok(self.history.rsplit_once(PASSED).expect("a verdict").1.trim().parse().unwrap()),
        }
    }

    pub(crate) fn events(&self) -> impl DoubleEndedIterator<Item = &str> {
        self.history.lines().filter(|line| !line.starts_with(MARK))
    }

    pub(crate) fn assert_passed(&self) {
        if self.verdict().is_err() {
            let mut last: Vec<&str> =
                self.events().rev().filter(|line| !line.contains(" DEBUG ")).take(SHOWN_LINES).collect();
            last.reverse();
            panic!("{}\n\nFor the whole history: {}", last.join("\n"), self.command());
        }
    }

    pub(crate) fn command(&self) -> String {
        let profile = if cfg!(debug_assertions) { "" } else { " --release" };
        let switches: String =
            switches(self.scenario).map(|(name, value)| format!("{name}={value} ")).collect();
        let strikes = if self.strikes == Strikes::ALL {
            String::new()
        } else {
            format!("{STRIKES}={:x} ", self.strikes.0)
        };
        format!(
            "{switches}{strikes}SEED={} cargo test{profile} -p simulation one_seed -- --nocapture",
            self.seed
        )
    }
}

/// Returns the strikes that the variable `STRIKES` selects.
pub(crate) fn strikes_from_env() -> Strikes {
    let parse = |text: String| u64::from_str_radix(&text, 16).expect("STRIKES is a hexadecimal number");
    std::env::var(STRIKES).map_or(Strikes::ALL, |text| Strikes(parse(text)))
}

/// Returns the environment variables that change a seed's run. `BUGS` names those that `tests/checks/bugs/switches.py` has put behind switches.
fn switches(scenario: Scenario) -> impl Iterator<Item = (&'static str, String)> {
    let bugs = std::env::var("BUGS").ok().map(|bugs| ("BUGS", bugs));
    bugs.into_iter().chain(scenario.name().map(|name| (SCENARIO, name.to_owned())))
}

virtual_os::before_main!(child);

/// The entry point of the process that [`Run::of`] starts. Otherwise it does nothing.
///
/// It is not a test, because the test harness's own thread allocates memory while a test begins, which shifts addresses.
fn child() {
    let Ok(seed) = std::env::var(CHILD_SEED) else { return };
    history::begin();
    assert_eq!(
        std::fs::read_dir("/proc/self/task").unwrap().count(),
        1,
        "another thread may shift addresses"
    );
    let seed: u64 = seed.parse().unwrap();
    let scenario = Scenario::from_env();
    let strikes = strikes_from_env();
    storage::log::set_deep_checks(true);
    virtual_os::run(seed, move || {
        match scenario {
            Scenario::Faults if seed % CALM_RARITY == CALM_RARITY - 1 => crate::calm::run(seed, strikes),
            Scenario::Faults if seed % BURST_RARITY == BURST_RARITY - 1 => crate::bursts::run(),
            Scenario::Faults if seed % BURST_RARITY == BURST_RARITY - 2 => crate::bursts::handovers::run(),
            Scenario::Faults => crate::scenario::run(seed, strikes),
            Scenario::Drill => crate::drills::run(seed as usize),
            twin => crate::twins::run(seed, twin == Scenario::RestartedTwin),
        }
        history::pass()
    });
}

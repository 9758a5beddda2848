//! Runs each seed in a process of its own, so that no static variable or memory address carries over from another seed.

use std::fs::File;
use std::process::Command;

use crate::history::{self, FAILED, MARK, PASSED};

const CHILD_SEED: &str = "OTTLA_SIMULATED_SEED";
const TWIN: &str = "TWIN";
/// Lines of the history that a failure shows.
const SHOWN_LINES: usize = 60;
/// CPU seconds after which a run counts as an endless loop.
const CPU_SECONDS_MAX: u32 = if cfg!(debug_assertions) { 600 } else { 25 };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scenario {
    Faults,
    CalmTwin,
    RestartedTwin,
}

impl Scenario {
    /// Returns the scenario that the variable `TWIN` selects.
    pub(crate) fn from_env() -> Self {
        let name = std::env::var(TWIN).ok();
        let all = [Self::Faults, Self::CalmTwin, Self::RestartedTwin];
        all.into_iter().find(|it| it.twin() == name.as_deref()).expect("TWIN is `calm` or `restarted`")
    }

    fn twin(self) -> Option<&'static str> {
        match self {
            Self::Faults => None,
            Self::CalmTwin => Some("calm"),
            Self::RestartedTwin => Some("restarted"),
        }
    }
}

pub(crate) struct Run {
    scenario: Scenario,
    pub(crate) seed: u64,
    pub(crate) history: String,
}

impl Run {
    pub(crate) fn of(seed: u64) -> Self {
        Self::with(Scenario::Faults, seed)
    }

    pub(crate) fn with(scenario: Scenario, seed: u64) -> Self {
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
        let output = virtual_os::without_address_randomization(&mut command).output().unwrap();
        let mut history = String::from_utf8_lossy(&output.stdout).into_owned();
        if !output.status.success() && !history.contains(FAILED) {
            history += &format!("\n{FAILED}the process ended with {}\n", output.status);
        }
        Self { scenario, seed, history }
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
        format!("{switches}SEED={} cargo test{profile} -p simulation one_seed -- --nocapture", self.seed)
    }
}

/// Returns the environment variables that change a seed's run. `BUGS` names those that `tests/bugs/switches.py` has put behind switches.
fn switches(scenario: Scenario) -> impl Iterator<Item = (&'static str, String)> {
    let bugs = std::env::var("BUGS").ok().map(|bugs| ("BUGS", bugs));
    bugs.into_iter().chain(scenario.twin().map(|twin| (TWIN, twin.to_owned())))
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
    let (seed, scenario) = (seed.parse().unwrap(), Scenario::from_env());
    virtual_os::run(seed, move || {
        match scenario {
            Scenario::Faults => crate::scenario::run(seed),
            twin => crate::twins::run(seed, twin == Scenario::RestartedTwin),
        }
        history::pass()
    });
}

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::{Policy, Supervisor, Task, spawn_restarting};

fn counts(supervisor: &Supervisor) -> Vec<(&'static str, Policy, u64)> {
    supervisor.panics().iter().map(|panics| (panics.task, panics.policy, panics.count)).collect()
}

fn bug() {
    panic!("a bug");
}

#[tokio::test(start_paused = true)]
async fn restarts_back_off_up_to_a_limit_and_are_quick_again_after_a_healthy_run() {
    let starts = Arc::new(Mutex::new(Vec::new()));
    let task = spawn_restarting("loop", Arc::clone(&starts), |starts| async move {
        starts.lock().push(Instant::now());
        let run = starts.lock().len();
        if run == 9 {
            sleep(Duration::from_secs(60)).await;
        }
        assert_eq!(run, 10, "a bug");
    });
    task.await.unwrap();
    let gaps_ms: Vec<_> = starts.lock().windows(2).map(|pair| (pair[1] - pair[0]).as_millis()).collect();
    let bounds = [100, 200, 400, 800, 1600, 3200, 5000, 5000]
        .map(|ms| ms / 2..=ms)
        .into_iter()
        .chain(std::iter::once(60_050..=60_100));
    // The timer rounds up to a millisecond.
    let is_within = |(gap, bounds): (&u128, std::ops::RangeInclusive<u128>)| {
        bounds.contains(gap) || *gap == bounds.end() + 1
    };
    assert!(gaps_ms.len() == 9 && gaps_ms.iter().zip(bounds).all(is_within), "{gaps_ms:?}");
    let supervisor = Supervisor::current();
    assert_eq!(counts(&supervisor), [("loop", Policy::Restarted, 9)]);
    assert_eq!(supervisor.failure(), None);
}

#[tokio::test]
async fn critical_panic_fails_the_node_with_the_first_reason() {
    let (supervisor, offset) = (Supervisor::current(), 7);
    Task::critical("fetcher").spawn_on(&Handle::current(), async move { panic!("offset {offset}") });
    assert_eq!(supervisor.failed().await, "internal error: task fetcher panicked: offset 7");
    assert_eq!(Task::critical("other").catch(bug), None);
    assert_eq!(supervisor.failed().await, "internal error: task fetcher panicked: offset 7");
    assert_eq!(supervisor.panic_count(Policy::Critical), 2);
}

#[tokio::test]
async fn every_way_to_run_reports_a_panic_once_and_passes_it_on() {
    let task = Task::isolated("request");
    assert!(task.spawn(async { bug() }).await.unwrap_err().is_panic());
    assert!(task.spawn_blocking(bug).await.unwrap_err().is_panic());
    let mut set = JoinSet::new();
    task.spawn_in(&mut set, async { bug() });
    assert!(set.join_next().await.unwrap().unwrap_err().is_panic());
    assert!(task.spawn_thread(thread::Builder::new(), bug).unwrap().join().is_err());
    let scoped = || thread::scope(|scope| task.spawn_scoped(scope, bug).unwrap());
    assert!(std::panic::catch_unwind(scoped).is_err());
    assert_eq!(task.catch(bug), None);
    assert_eq!(task.catch_async(async { bug() }).await, None);
    assert_eq!(task.spawn(async { 7 }).await.unwrap(), 7);
    assert_eq!(task.catch_async(async { 7 }).await, Some(7));
    let supervisor = Supervisor::current();
    assert_eq!(counts(&supervisor), [("request", Policy::Isolated, 7)]);
    assert_eq!(supervisor.failure(), None);
}

#[test]
fn threads_report_only_to_the_node_that_started_them() {
    let nodes = [Arc::<Supervisor>::default(), Arc::default()];
    nodes[0].adopt_thread();
    let start_helper = || {
        let helper = Task::critical("helper").spawn_thread(thread::Builder::new(), bug);
        assert!(helper.unwrap().join().is_err());
    };
    let flush = Task::critical("flush").spawn_thread(thread::Builder::new(), start_helper).unwrap();
    nodes[1].adopt_thread();
    flush.join().unwrap();
    assert_eq!(counts(&nodes[0]), [("helper", Policy::Critical, 1)]);
    assert_eq!((counts(&nodes[1]), nodes[1].failure()), (vec![], None));
}

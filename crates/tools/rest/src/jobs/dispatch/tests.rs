use super::*;

type Reply = oneshot::Receiver<Result<Vec<u32>, Failure>>;

/// Brokers that answer at once, except for watches of an empty queue.
struct World {
    dispatch: Dispatch<u32>,
    now: Instant,
    jobs: Vec<VecDeque<u32>>,
    failures: BTreeMap<usize, Failure>,
    /// The broker that does not respond.
    hung: Option<usize>,
    held: Vec<Fetch<u32>>,
    sent: Vec<Kind>,
}

impl World {
    fn new(brokers: usize) -> Self {
        let now = Instant::now();
        Self {
            dispatch: Dispatch::new(now),
            now,
            jobs: vec![VecDeque::new(); brokers],
            failures: BTreeMap::new(),
            hung: None,
            held: Vec::new(),
            sent: Vec::new(),
        }
    }

    fn call(&mut self, jobs_max: usize, wait_s: u64) -> Reply {
        let (reply, receiver) = oneshot::channel();
        let wait_end = self.now + Duration::from_secs(wait_s);
        self.dispatch.add(self.now, Caller { jobs_max, wait_end, reply });
        receiver
    }

    fn receive(&mut self, jobs_max: usize, wait_s: u64) -> Reply {
        let reply = self.call(jobs_max, wait_s);
        self.settle();
        reply
    }

    fn settle(&mut self) {
        loop {
            let requests = self.dispatch.step(self.now);
            let held = self.held.len();
            let is_idle = requests.is_empty();
            for request in requests {
                match request {
                    Request::Metadata(covers) => self.refresh(covers),
                    Request::Fetch(fetch) => {
                        self.sent.push(fetch.kind);
                        self.held.push(fetch);
                    }
                }
            }
            std::mem::take(&mut self.held).into_iter().for_each(|fetch| self.respond(fetch));
            if is_idle && self.held.len() == held {
                return;
            }
        }
    }

    fn refresh(&mut self, covers: u64) {
        let sources = (0..).take(self.jobs.len()).map(|id| (BrokerId(id), Vec::new())).collect();
        self.dispatch.refreshed(self.now, covers, Ok(Leadership { sources, offline: None }));
    }

    fn respond(&mut self, fetch: Fetch<u32>) {
        let broker = usize::try_from(fetch.leader.0).unwrap();
        let failure = self.failures.get(&broker).cloned();
        let jobs = &mut self.jobs[broker];
        let has_jobs = !jobs.is_empty();
        if self.hung == Some(broker) || fetch.kind == Kind::Watch && !has_jobs && failure.is_none() {
            return self.held.push(fetch);
        }
        let count = if let Kind::Acquire(max) = fetch.kind { max.min(jobs.len()) } else { 0 };
        let fetched = Fetched { jobs: jobs.drain(..count).collect(), has_jobs, failure };
        assert_eq!(self.dispatch.fetched(self.now, fetch, fetched), [0; 0]);
    }

    /// Lets time pass, with a step only when one is due.
    fn wait(&mut self, seconds: u64) {
        let end = self.now + Duration::from_secs(seconds);
        while let Some(due) = self.dispatch.next_step(self.now).filter(|due| *due <= end) {
            self.now = due;
            self.settle();
        }
        self.now = end;
    }
}

fn jobs(reply: &mut Reply) -> Option<Vec<u32>> {
    reply.try_recv().ok().map(Result::unwrap)
}

#[test]
fn a_caller_acquires_no_more_than_it_wants_and_leaders_take_turns() {
    let mut world = World::new(3);
    world.jobs = vec![(0..9).collect(), (10..19).collect(), (20..29).collect()];
    let received: Vec<_> = (0..4).map(|_| jobs(&mut world.receive(2, 0)).unwrap()).collect();
    assert_eq!(received, [[0, 1], [10, 11], [20, 21], [2, 3]]);
}

#[test]
fn a_backlog_at_one_leader_does_not_hide_the_job_of_another() {
    let mut world = World::new(2);
    world.jobs[0] = (0..9).collect();
    assert_eq!(jobs(&mut world.receive(1, 0)), Some(vec![0]));
    world.jobs[1].push_back(10);
    let received: Vec<_> = (0..2).flat_map(|_| jobs(&mut world.receive(1, 0)).unwrap()).collect();
    assert!(received.contains(&10), "{received:?}");
}

#[test]
fn concurrent_callers_share_one_acquisition_evenly() {
    let mut world = World::new(1);
    world.jobs[0] = (0..7).collect();
    let mut replies = [world.call(10, 9), world.call(1, 9), world.call(10, 9)];
    world.settle();
    assert_eq!(replies.each_mut().map(|reply| jobs(reply).unwrap().len()), [3, 1, 3]);
    assert_eq!(world.sent, [Kind::Probe, Kind::Acquire(21)]);
}

#[test]
fn idle_callers_share_one_watch_for_each_leader_and_the_oldest_gets_the_job() {
    let mut world = World::new(2);
    let mut replies: Vec<_> = (0..50).map(|_| world.call(1, 20)).collect();
    world.settle();
    world.wait(19);
    assert_eq!(world.sent, [Kind::Probe, Kind::Probe, Kind::Watch, Kind::Watch]);
    world.jobs[1].push_back(7);
    world.settle();
    assert_eq!(replies.iter_mut().filter_map(jobs).collect::<Vec<_>>(), [[7]]);
    world.wait(1);
    assert!(replies[1..].iter_mut().all(|reply| jobs(reply) == Some(Vec::new())));
}

#[test]
fn a_caller_that_does_not_wait_gets_a_job_whose_report_is_still_on_its_way() {
    let mut world = World::new(1);
    assert_eq!(jobs(&mut world.receive(1, 0)), Some(Vec::new()));
    let _waiting = world.receive(1, 9);
    world.held.clear();
    world.jobs[0].extend([1, 2]);
    assert_eq!(jobs(&mut world.receive(1, 0)), Some(vec![2]));
}

#[test]
fn a_leader_that_hangs_does_not_hold_up_the_jobs_of_others() {
    let mut world = World::new(2);
    world.hung = Some(0);
    let mut reply = world.receive(1, 9);
    world.jobs[1].push_back(7);
    world.settle();
    assert_eq!(jobs(&mut reply), Some(vec![7]));
}

#[test]
fn a_failing_leader_is_retried_and_never_looks_like_an_empty_queue() {
    let mut world = World::new(2);
    world.failures.insert(1, Failure::unavailable("no leader"));
    let mut reply = world.receive(1, 0);
    world.wait(4);
    assert!(reply.try_recv().is_err());
    world.wait(1);
    assert_eq!(reply.try_recv().unwrap().unwrap_err().status, 503);
    let mut reply = world.receive(1, 0);
    world.failures.clear();
    world.jobs[1].push_back(7);
    world.wait(1);
    assert_eq!(jobs(&mut reply), Some(vec![7]));
}

#[test]
fn a_denial_is_reported_at_once_and_not_remembered() {
    let mut world = World::new(1);
    world.failures.insert(0, Failure::of_status(403, "denied"));
    assert_eq!(world.receive(1, 9).try_recv().unwrap().unwrap_err().status, 403);
    world.failures.clear();
    assert_eq!(jobs(&mut world.receive(1, 0)), Some(Vec::new()));
}

#[test]
fn nothing_is_acquired_for_a_caller_that_has_left_or_else_it_is_given_back() {
    let mut world = World::new(1);
    drop(world.receive(1, 9));
    world.jobs[0].push_back(7);
    world.settle();
    assert_eq!(world.jobs[0], [7]);
    world.hung = Some(0);
    drop(world.receive(1, 9));
    let fetched = Fetched { jobs: vec![7], has_jobs: true, failure: None };
    assert_eq!(world.dispatch.fetched(world.now, world.held.remove(0), fetched), [7]);
}

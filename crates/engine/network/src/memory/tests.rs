use futures_util::FutureExt as _;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

/// A budget whose share of request frames is 100 bytes.
fn budget() -> Arc<MemoryBudget> {
    MemoryBudget::new(1600, Some(100))
}

fn frame(budget: &Arc<MemoryBudget>) -> Reservation {
    Account::new(budget).reservation(Kind::Requests)
}

fn grows(reservation: &mut Reservation, bytes: usize, final_bytes: usize) -> bool {
    reservation.grow(bytes, final_bytes).now_or_never().is_some()
}

#[test]
fn the_shares_add_up_to_the_limit() {
    let budget = MemoryBudget::new(1600, None);
    assert_eq!(Kind::ALL.map(|kind| budget.share_bytes(kind)).iter().sum::<usize>(), 1600);
    assert_eq!(MemoryBudget::new(1600, Some(9999)).share_bytes(Kind::Requests), 400);
    assert_eq!(
        [1 << 20, 512 << 20, 32 << 30, 256 << 30].map(MemoryBudget::default_limit_bytes),
        [32 << 20, 128 << 20, 4 << 30, 16 << 30]
    );
}

#[test]
fn a_frame_begins_only_if_it_could_finish_and_smaller_ones_pass_it() {
    let budget = budget();
    let [mut first, mut second, mut third, mut small] = [(); 4].map(|()| frame(&budget));
    assert!(grows(&mut first, 40, 50) && grows(&mut second, 30, 50));
    assert!(!grows(&mut third, 10, 50));
    assert!(grows(&mut small, 20, 20));
    assert_eq!((budget.used_bytes(Kind::Requests), budget.waiting(Kind::Requests)), (90, 1));
    assert_eq!(budget.shortfall_bytes(Kind::Requests), Some(40));
    drop(first);
    assert!(grows(&mut third, 10, 50));
    assert_eq!((third.bytes(), budget.used_bytes(Kind::Requests), budget.peak_bytes()), (10, 60, 90));
}

#[test]
fn oversized_frames_run_one_at_a_time_and_leave_the_share_to_others() {
    let budget = budget();
    let [mut first, mut second, mut normal] = [(); 3].map(|()| frame(&budget));
    assert!(grows(&mut first, 10, 300) && grows(&mut first, 299, 300));
    assert!(!grows(&mut second, 10, 51));
    assert!(grows(&mut normal, 50, 50));
    drop(first);
    assert!(grows(&mut second, 10, 51));
}

#[test]
fn a_cancelled_claim_leaves_nothing_behind() {
    let budget = budget();
    let [mut holder, mut cancelled, mut granted] = [(); 3].map(|()| frame(&budget));
    assert!(holder.try_add(100));
    assert!(!grows(&mut cancelled, 10, 10) && !grows(&mut granted, 10, 10));
    drop(cancelled);
    assert_eq!(budget.waiting(Kind::Requests), 1);
    drop(holder);
    assert_eq!(budget.used_bytes(Kind::Requests), 10);
    drop(granted);
    assert_eq!((budget.used_bytes(Kind::Requests), budget.waiting(Kind::Requests)), (0, 0));
}

#[test]
fn one_unread_response_cannot_exhaust_the_share() {
    let budget = budget();
    let account = Account::new(&budget);
    let response = || account.reservation(Kind::Responses).with_allocated(5000);
    let first = response();
    assert!(!budget.is_exhausted(Kind::Responses));
    let _second = response();
    assert!(budget.is_exhausted(Kind::Responses) && budget.used_bytes(Kind::Responses) == 10_000);
    let mut room = Box::pin(account.wait_for_room(Kind::Responses));
    assert!(room.as_mut().now_or_never().is_none() && account.is_delayed());
    drop(first);
    assert!(room.now_or_never().is_some() && !account.is_delayed());
}

#[test]
fn an_exempt_account_never_waits() {
    let budget = budget();
    let (mut holder, mut oversized) = (frame(&budget), frame(&budget));
    assert!(holder.try_add(100) && grows(&mut oversized, 60, 60));
    let account = Account::new(&budget);
    account.exempt();
    assert!(grows(&mut account.reservation(Kind::Requests), 80, 80));
}

#[test]
fn frames_that_arrive_in_any_order_all_finish_within_the_limit() {
    for seed in 0..200 {
        let (mut random, budget) = (StdRng::seed_from_u64(seed), budget());
        let mut frames: Vec<_> = (0..20).map(|_| (frame(&budget), random.random_range(1..=120))).collect();
        while !frames.is_empty() {
            let start = random.random_range(0..frames.len());
            let mut order = (start..frames.len()).chain(0..start);
            let advanced = order.find(|index| {
                let (reservation, len) = &mut frames[*index];
                grows(reservation, (reservation.bytes() + 7).min(*len), *len)
            });
            let advanced = advanced.unwrap_or_else(|| panic!("deadlock with seed {seed}"));
            assert!(budget.used_bytes(Kind::Requests) <= 100 + 120, "seed {seed}");
            if frames[advanced].0.bytes() == frames[advanced].1 {
                frames.swap_remove(advanced);
            }
        }
        assert_eq!(budget.used_bytes(Kind::Requests), 0);
    }
}

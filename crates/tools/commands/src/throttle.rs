//! The `--throttle` option of the commands that move replicas.

use clap::Args;
use client::admin::balancing::{Throttle, limit};

use crate::words::{parse_size, size};

#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct ThrottleArg {
    /// Bytes per second that each broker copies, such as 20MiB, or none [default: the cluster's
    /// ottla.balance.throttle.bytes.per.second]
    #[arg(long, value_name = "RATE", value_parser = parse)]
    pub(crate) throttle: Option<Throttle>,
}

fn parse(text: &str) -> Result<Throttle, String> {
    if text.eq_ignore_ascii_case("none") {
        return Ok(Throttle::Unlimited);
    }
    let bytes = parse_size(text.strip_suffix("/s").unwrap_or(text)).ok();
    let rate = bytes.and_then(|bytes| i64::try_from(bytes).ok()).filter(|rate| *rate > 0);
    rate.map(Throttle::BytesPerSecond)
        .ok_or_else(|| "expected bytes per second above 0, such as 20MiB or 100MB/s, or none".to_owned())
}

/// Formats a rate from the controller: `50.0 MiB/s` or `none`.
pub(crate) fn rate(bytes_per_second: i64) -> String {
    limit(bytes_per_second).map_or_else(|| "none".to_owned(), |bytes| format!("{}/s", size(bytes)))
}

#[test]
fn a_throttle_is_a_positive_rate_or_none() {
    assert_eq!(parse("20MiB"), Ok(Throttle::BytesPerSecond(20 << 20)));
    assert_eq!(parse("100MB/s"), Ok(Throttle::BytesPerSecond(100_000_000)));
    assert_eq!(parse("none"), Ok(Throttle::Unlimited));
    for text in ["0", "-1", "", "fast", "10G", "9000PiB"] {
        assert!(parse(text).is_err(), "{text}");
    }
    assert_eq!([rate(1 << 20), rate(i64::MAX)], ["1.0 MiB/s", "none"]);
}

//! The lag chart for a whole day. The page is given a synthetic day of data in place of the few minutes that
//! the console has recorded.
//!
//! `OTTLA_PICTURES=DIR` saves the screenshots.

use serde_json::{Value, json};
use tests::browser::Browser;

use super::browser::{DRAWN, SIZES};
use super::start;

const MINUTES: i64 = 24 * 60;
/// Number of points that the console downsamples to in a list.
const FEW: usize = 48;

/// Returns a day that is quiet at night and busy by day, with two outages: a stalled consumer in the morning
/// and missing data in the evening.
fn day(now_minute: i64) -> Vec<Value> {
    let points = (now_minute - MINUTES..=now_minute).filter_map(|minute| {
        let of_day = minute - (now_minute - MINUTES);
        let (records, seconds) = match of_day {
            0..420 => (0, Some(0)),
            // The lag grows, and then the consumer catches up.
            540..600 => ((of_day - 540) * 800, Some((of_day - 540) * 60)),
            600..630 => ((630 - of_day) * 1600, Some((630 - of_day) * 120)),
            1100..1160 => return None,
            _ => (40 + of_day * 37 % 90, (of_day % 50 != 0).then_some(1 + of_day % 4)),
        };
        Some(json!([minute * 60_000, records, seconds]))
    });
    points.collect()
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn daily_lag_chart_shows_peak_times_and_gap() {
    let (broker, console) = start();
    console.post("/topics", &json!({ "name": "orders" }));
    console.post("/topics/orders/messages", &json!({ "value": "1" }));
    broker.client().commit_offset("billing", "orders", 0, 0);
    let now = console.get("/groups/billing")["curve"][0][0].as_i64().expect("a first point");
    let all = day(now / 60_000);
    let few: Vec<&Value> = all
        .chunks(all.len().div_ceil(FEW))
        .filter_map(|chunk| chunk.iter().max_by_key(|point| point[1].as_i64()))
        .collect();
    let mut browser = Browser::start();
    browser.add_init_script(&format!(
        "const ask = window.fetch;
         window.fetch = async (path, options) => {{
           const answer = await ask(path, options);
           if (!path.startsWith('/api/groups')) return answer;
           const page = await answer.json();
           if (page.groups) page.groups.forEach((group) => {{ group.curve = {}; }});
           else page.curve = {};
           page.since = page.curve?.[0][0] ?? page.since;
           return new Response(JSON.stringify(page), {{ status: answer.status }});
         }}",
        json!(few),
        json!(all)
    ));
    for page in ["/groups", "/groups/billing"] {
        for (size, width, height) in SIZES {
            for is_dark in [false, true] {
                browser.set_viewport(width, height, is_dark);
                browser.open(&format!("{}{page}", console.url()));
                browser.wait_for(DRAWN);
                let fits = browser.run("document.documentElement.scrollWidth <= innerWidth");
                assert_eq!(fits, true, "{page} is wider than a {size} window");
                let name = page.trim_matches('/').replace('/', "-");
                let shade = if is_dark { "dark" } else { "light" };
                browser.screenshot_if_requested(&format!("day-{name}-{size}-{shade}"));
            }
        }
    }
    let text = browser.text();
    assert!(
        text.contains("peak 48,000, ") && text.contains("yesterday") && text.contains("peak 1 h"),
        "{text}"
    );
    // Count the segments of both curves. A single missing minute is not drawn as a gap.
    let lines = "[...document.querySelectorAll('.chart.wide path')].map((path) => path.getAttribute('d').split('M').length - 1)";
    assert_eq!(browser.run(lines), json!([2, 2]), "nothing is drawn where nothing is known");
    assert_eq!(browser.console_errors(), Vec::<String>::new());
}

//! Converts the panel definitions in `panels.json` into a dashboard that Grafana can import.

use serde::Deserialize;
use serde_json::{Value, json};

const PANELS: &str = include_str!("panels.json");
/// Columns of Grafana's grid.
const COLUMNS: u32 = 24;
/// The expansion of `$f` in a query. Series without the label match too.
const FILTER: &str = "kafka_cluster=~\"$cluster\",instance=~\"$instance\"";

#[derive(Deserialize)]
struct Row {
    row: String,
    panels: Vec<Panel>,
}

#[derive(Deserialize)]
struct Panel {
    title: String,
    /// Explains the panel and which values indicate a problem.
    help: String,
    /// A Grafana unit name, such as `bytes` or `s`.
    unit: String,
    /// `stat` for a single number, otherwise a time series.
    #[serde(default)]
    kind: Kind,
    /// The threshold from which the value is shown in red.
    #[serde(default)]
    red: Option<f64>,
    width: u32,
    /// Pairs of query and legend.
    queries: Vec<(String, String)>,
}

#[derive(Deserialize, Clone, Copy, Default, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
enum Kind {
    #[default]
    Timeseries,
    Stat,
}

pub(super) fn dashboard() -> Result<String, serde_json::Error> {
    let rows: Vec<Row> = serde_json::from_str(PANELS)?;
    let (mut panels, mut y) = (Vec::new(), 0);
    for row in rows {
        panels.push(json!({
            "type": "row", "title": row.row, "id": panels.len() + 1,
            "gridPos": {"x": 0, "y": y, "w": COLUMNS, "h": 1},
        }));
        y += 1;
        let (mut x, mut height) = (0, 0);
        for panel in &row.panels {
            if x + panel.width > COLUMNS {
                (x, y) = (0, y + height);
            }
            height = if panel.kind == Kind::Stat { 4 } else { 8 };
            let grid_position = json!({"x": x, "y": y, "w": panel.width, "h": height});
            panels.push(panel.to_json(panels.len() + 1, &grid_position));
            x += panel.width;
        }
        y += height;
    }
    let dashboard = json!({
        "title": "Ottla", "uid": "ottla", "tags": ["kafka"], "schemaVersion": 39, "refresh": "30s",
        "time": {"from": "now-1h", "to": "now"}, "timezone": "",
        "templating": {"list": [
            {"name": "datasource", "type": "datasource", "query": "prometheus", "label": "Prometheus"},
            variable("cluster", "Cluster", "label_values(kafka_server_kafkaserver_brokerstate, kafka_cluster)"),
            variable(
                "instance",
                "Node",
                "label_values(kafka_server_kafkaserver_brokerstate{kafka_cluster=~\"$cluster\"}, instance)",
            ),
            variable("topic", "Topic", "label_values(kafka_topic_partitions{kafka_cluster=~\"$cluster\"}, topic)"),
        ]},
        "panels": panels,
    });
    Ok(serde_json::to_string_pretty(&dashboard)? + "\n")
}

/// Returns a dashboard variable, shown as a selector above the panels, that defaults to all values.
fn variable(name: &str, label: &str, query: &str) -> Value {
    json!({
        "name": name, "label": label, "type": "query", "query": query, "refresh": 2, "sort": 1,
        "datasource": source(), "includeAll": true, "multi": true, "allValue": ".*",
        "current": {"text": "All", "value": "$__all"},
    })
}

fn source() -> Value {
    json!({"type": "prometheus", "uid": "${datasource}"})
}

impl Panel {
    fn to_json(&self, id: usize, grid_position: &Value) -> Value {
        let targets = self.queries.iter().zip("ABCDEFGH".chars()).map(|((query, legend), letter)| {
            json!({
                "refId": letter.to_string(), "datasource": source(),
                "expr": query.replace("$f", FILTER), "legendFormat": legend,
            })
        });
        let mut steps = vec![json!({"color": "green", "value": null})];
        steps.extend(self.red.map(|red| json!({"color": "red", "value": red})));
        json!({
            "type": if self.kind == Kind::Stat { "stat" } else { "timeseries" },
            "id": id, "title": self.title, "description": self.help, "gridPos": grid_position, "datasource": source(),
            "targets": targets.collect::<Vec<Value>>(),
            "fieldConfig": {"overrides": [], "defaults": {
                "unit": self.unit, "thresholds": {"mode": "absolute", "steps": steps},
            }},
            "options": {},
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panels_do_not_overlap_and_have_queries() {
        let dashboard: Value = serde_json::from_str(&dashboard().unwrap()).unwrap();
        let panels = dashboard["panels"].as_array().unwrap();
        let mut taken = std::collections::HashSet::new();
        for panel in panels {
            let of = |name: &str| panel["gridPos"][name].as_u64().unwrap();
            let cells =
                (of("y")..of("y") + of("h")).flat_map(|y| (of("x")..of("x") + of("w")).map(move |x| (x, y)));
            assert!(cells.into_iter().all(|cell| cell.0 < 24 && taken.insert(cell)), "{}", panel["title"]);
            if panel["type"] != "row" {
                assert!(!panel["targets"].as_array().unwrap().is_empty() && panel["description"] != "");
            }
        }
        assert!(!dashboard.to_string().contains("$f"));
    }
}

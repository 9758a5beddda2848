//! Decodes the part of OpenTelemetry's `MetricsData` that Kafka clients use: numeric gauges and sums.
//!
//! ```text
//! MetricsData{1 ResourceMetrics}  ResourceMetrics{1 Resource{1 KeyValue}, 2 ScopeMetrics{2 Metric}}
//! Metric{1 name, 5 Gauge{1 point}, 7 Sum{1 point, 2 temporality, 3 is_monotonic}}
//! point{4 as_double, 6 as_int, 7 KeyValue}  KeyValue{1 key, 2 AnyValue{1 string, 2 bool, 3 int, 4 double}}
//! ```

use model::{Compression, CompressionError, ErrorCode, decompress};

use super::protobuf::{Fields, Malformed, Value};

/// Maximum data points kept per push. A consumer with all metrics and 100 partitions sends about 1,000.
const POINTS_MAX: usize = 4000;
/// Maximum attributes kept per data point or per client.
const ATTRIBUTES_MAX: usize = 16;
/// Maximum length of a metric name.
const NAME_BYTES_MAX: usize = 500;
/// Aggregation temporality of a sum that reports the increase since the previous push.
const DELTA: u64 = 1;

/// The decoded contents of one push.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Pushed {
    /// Attributes of the client itself, such as its group, rack or transactional id.
    pub resource: Vec<Attribute>,
    pub points: Vec<Point>,
    /// Number of data points dropped because the push had too many.
    pub lost: usize,
}

/// The value of one metric at the time of the push.
#[derive(Clone, Debug, PartialEq)]
pub struct Point {
    /// Metric name, such as `org.apache.kafka.producer.connection.creation.total`.
    pub name: String,
    pub attributes: Vec<Attribute>,
    pub value: f64,
    /// Whether the metric is a monotonic sum.
    pub is_counter: bool,
    /// Whether the client reports the increase since its previous push instead of a total.
    pub is_delta: bool,
}

/// A name and a value.
pub type Attribute = (String, String);

/// Decompresses and decodes the metrics of a push. `bytes_max` limits the decompressed size.
///
/// # Errors
/// `UNSUPPORTED_COMPRESSION_TYPE`, `TELEMETRY_TOO_LARGE`, or `INVALID_RECORD` for a malformed payload.
pub fn decode(compression: i8, metrics: &[u8], bytes_max: usize) -> Result<Pushed, ErrorCode> {
    let codec = u8::try_from(compression).ok().and_then(Compression::from_id);
    let codec = codec.ok_or(ErrorCode::UnsupportedCompressionType)?;
    let mut message = Vec::new();
    decompress(codec, metrics, bytes_max, &mut message).map_err(|error| match error {
        CompressionError::TooLarge { .. } => ErrorCode::TelemetryTooLarge,
        _ => ErrorCode::InvalidRecord,
    })?;
    let mut pushed = Pushed::default();
    read(&message, &mut pushed).map_err(|Malformed| ErrorCode::InvalidRecord)?;
    Ok(pushed)
}

fn read(message: &[u8], pushed: &mut Pushed) -> Result<(), Malformed> {
    for field in Fields(message) {
        let (1, resource_metrics) = field? else { continue };
        for field in resource_metrics.fields() {
            match field? {
                (1, resource) => pushed.resource = attributes(resource.fields(), 1)?,
                (2, scope) => {
                    for field in scope.fields() {
                        if let (2, metric) = field? {
                            read_metric(metric, pushed)?;
                        }
                    }
                }
                _ => {}
            }
        }
    }
    Ok(())
}

fn read_metric(metric: Value<'_>, pushed: &mut Pushed) -> Result<(), Malformed> {
    let mut name = String::new();
    for field in metric.fields() {
        match field? {
            // Limit the name's length, because every data point gets a copy.
            (1, Value::Bytes(text)) if text.len() > NAME_BYTES_MAX => return Err(Malformed),
            (1, text) => name = text.text(),
            (number @ (5 | 7), data) => {
                let (mut is_delta, mut is_counter) = (false, false);
                // Temporality and monotonicity are encoded after the data points, so read them in a first
                // pass.
                for field in data.fields() {
                    match field? {
                        (2, Value::Varint(temporality)) if number == 7 => is_delta = temporality == DELTA,
                        (3, Value::Varint(is_monotonic)) if number == 7 => is_counter = is_monotonic != 0,
                        _ => {}
                    }
                }
                for field in data.fields() {
                    let (1, point) = field? else { continue };
                    if pushed.points.len() >= POINTS_MAX {
                        pushed.lost += 1;
                        continue;
                    }
                    let value = value(point.fields())?;
                    let attributes = attributes(point.fields(), 7)?;
                    pushed.points.push(Point { name: name.clone(), attributes, value, is_counter, is_delta });
                }
            }
            _ => {}
        }
    }
    Ok(())
}

#[allow(clippy::cast_precision_loss, clippy::cast_possible_wrap)]
fn value(point: Fields<'_>) -> Result<f64, Malformed> {
    let mut value = f64::NAN;
    for field in point {
        match field? {
            (4, Value::Fixed64(bits)) => value = f64::from_bits(bits),
            (6, Value::Fixed64(bits)) => value = bits as i64 as f64,
            _ => {}
        }
    }
    Ok(value)
}

/// Collects the attributes that `message` holds in the field with this number.
fn attributes(message: Fields<'_>, number: u64) -> Result<Vec<Attribute>, Malformed> {
    let mut found = Vec::new();
    for field in message {
        let (of_field, pair) = field?;
        if of_field != number || found.len() >= ATTRIBUTES_MAX {
            continue;
        }
        let (mut key, mut value) = (String::new(), String::new());
        for field in pair.fields() {
            match field? {
                (1, text) => key = text.text(),
                (2, any) => value = any_value(any.fields())?,
                _ => {}
            }
        }
        found.push((key, value));
    }
    Ok(found)
}

#[allow(clippy::cast_possible_wrap)]
fn any_value(any: Fields<'_>) -> Result<String, Malformed> {
    let mut text = String::new();
    for field in any {
        match field? {
            (1, value @ Value::Bytes(_)) => text = value.text(),
            (2, Value::Varint(value)) => text = (value != 0).to_string(),
            (3, Value::Varint(value)) => text = (value as i64).to_string(),
            (4, Value::Fixed64(bits)) => text = f64::from_bits(bits).to_string(),
            _ => {}
        }
    }
    Ok(text)
}

#[cfg(test)]
pub(crate) mod tests {
    use model::compression::compress;

    use super::*;

    /// Encodes a length-delimited field.
    fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
        let mut len = bytes.len();
        let mut out = vec![number << 3 | 2];
        while len >= 0x80 {
            out.push(u8::try_from(len & 0x7f).unwrap() | 0x80);
            len >>= 7;
        }
        out.push(u8::try_from(len).unwrap());
        [out, bytes.to_vec()].concat()
    }

    fn pair(number: u8, key: &str, value: &str) -> Vec<u8> {
        field(number, &[field(1, key.as_bytes()), field(2, &field(1, value.as_bytes()))].concat())
    }

    /// A message with one metric: a sum if it has a temporality, otherwise a gauge.
    pub(crate) fn message(name: &str, topic: &str, value: f64, temporality: Option<u8>) -> Vec<u8> {
        let point = [vec![0x21], value.to_le_bytes().to_vec(), pair(7, "topic", topic)].concat();
        let data = match temporality {
            Some(temporality) => field(7, &[field(1, &point), vec![0x10, temporality, 0x18, 1]].concat()),
            None => field(5, &field(1, &point)),
        };
        let metric = field(2, &[field(1, name.as_bytes()), data].concat());
        field(1, &[field(1, &pair(1, "group_id", "g")), field(2, &metric)].concat())
    }

    #[test]
    fn a_push_is_read_in_every_compression() {
        let message = message("a.b", "t", 2.5, Some(2));
        for codec in
            [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd]
        {
            let id = codec.id().try_into().unwrap();
            let pushed = decode(id, &compress(codec, None, &message).unwrap(), 1000).unwrap();
            assert_eq!(pushed.resource, [("group_id".to_owned(), "g".to_owned())]);
            let attributes = vec![("topic".to_owned(), "t".to_owned())];
            let point =
                Point { name: "a.b".to_owned(), attributes, value: 2.5, is_counter: true, is_delta: false };
            assert_eq!(pushed.points, [point], "{codec}");
        }
    }

    #[test]
    fn oversized_or_malformed_push_is_rejected_with_bounded_memory() {
        let zeros = compress(Compression::Zstd, None, &vec![0; 50 << 20]).unwrap();
        let zstd = Compression::Zstd.id().try_into().unwrap();
        assert_eq!(decode(zstd, &zeros, 1 << 20), Err(ErrorCode::TelemetryTooLarge));
        assert_eq!(decode(9, &[], 1000), Err(ErrorCode::UnsupportedCompressionType));
        assert_eq!(decode(-1, &[], 1000), Err(ErrorCode::UnsupportedCompressionType));
        assert_eq!(decode(zstd, b"no zstd", 1000), Err(ErrorCode::InvalidRecord));
        assert_eq!(decode(0, b"no protobuf", 1000), Err(ErrorCode::InvalidRecord));
    }

    #[test]
    fn points_beyond_the_bound_are_counted() {
        let many = message("a", "t", 1.0, None).repeat(POINTS_MAX + 7);
        let pushed = decode(0, &many, 10 << 20).unwrap();
        assert_eq!((pushed.points.len(), pushed.lost), (POINTS_MAX, 7));
    }
}

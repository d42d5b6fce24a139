//! Values that JSON cannot say, as the programs of several languages write them for one another: `tests/kit/tagged.py` has the
//! list.

use bunqueue_client::{Value, json_to_value};
use serde_json::{Value as Json, json};

/// The type of MessagePack's extension for moments.
const EXT_TIMESTAMP: i8 = -1;
const EXACT: i64 = 1 << 53;

/// The value that is meant.
pub fn untag(value: &Json) -> Value {
    match value {
        Json::Array(items) => Value::Array(items.iter().map(untag).collect()),
        Json::Object(members) => match members.iter().next().filter(|(name, _)| name.starts_with('$')) {
            Some((name, given)) => make(name, given),
            None => Value::Map(members.iter().map(|(name, value)| (name.as_str().into(), untag(value))).collect()),
        },
        plain => json_to_value(plain.clone()),
    }
}

fn make(name: &str, given: &Json) -> Value {
    let text = given.as_str().unwrap_or_default();
    match name {
        "$date" => {
            let millis = given.as_i64().expect("a moment is in milliseconds");
            let nanos = millis.rem_euclid(1_000) as u32 * 1_000_000;
            Value::Ext(EXT_TIMESTAMP, [&nanos.to_be_bytes()[..], &millis.div_euclid(1_000).to_be_bytes()].concat())
        }
        "$bytes" => {
            let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).expect("bytes are hexadecimal");
            Value::Binary((0..text.len()).step_by(2).map(byte).collect())
        }
        "$integer" => match text.parse::<i64>() {
            Ok(number) => number.into(),
            Err(_) => text.parse::<u64>().expect("64 bits hold it").into(),
        },
        "$number" => Value::F64(text.parse().expect("a number")),
        "$nested" => {
            let depth = given.as_u64().expect("a depth is a number");
            (0..depth).fold(Value::Nil, |inner, _| Value::Map(vec![("a".into(), inner)]))
        }
        _ => panic!("this language has no {name}"),
    }
}

/// How a value is written.
pub fn tag(value: &Value) -> Json {
    match value {
        Value::Nil => Json::Null,
        Value::Boolean(value) => json!(value),
        Value::Integer(number) => match number.as_i64() {
            Some(number) if (-EXACT..=EXACT).contains(&number) => json!(number),
            _ => json!({"$integer": number.to_string()}),
        },
        Value::F32(number) => float(f64::from(*number)),
        Value::F64(number) => float(*number),
        Value::String(text) => json!(String::from_utf8_lossy(text.as_bytes())),
        Value::Binary(bytes) => json!({"$bytes": hex(bytes)}),
        Value::Ext(EXT_TIMESTAMP, bytes) => json!({"$date": millis(bytes)}),
        Value::Ext(kind, bytes) => json!({"$extension": [kind, hex(bytes)]}),
        Value::Array(items) => items.iter().map(tag).collect(),
        Value::Map(_) if nesting(value) > 100 => json!({"$nested": nesting(value)}),
        Value::Map(members) => {
            let name = |key: &Value| key.as_str().expect("keys are texts").to_owned();
            Json::Object(members.iter().map(|(key, value)| (name(key), tag(value))).collect())
        }
    }
}

fn float(number: f64) -> Json {
    match number {
        _ if number == 0.0 && number.is_sign_negative() => json!({"$number": "-0"}),
        _ if number.is_nan() => json!({"$number": "NaN"}),
        f64::INFINITY => json!({"$number": "Infinity"}),
        f64::NEG_INFINITY => json!({"$number": "-Infinity"}),
        number => json!(number),
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The extension has three lengths.
fn millis(bytes: &[u8]) -> i64 {
    let number = |bytes: &[u8]| bytes.iter().fold(0, |sum: u64, byte| sum << 8 | u64::from(*byte));
    let (nanos, seconds) = match bytes.len() {
        4 => (0, number(bytes) as i64),
        8 => (number(bytes) >> 34, (number(bytes) & 0x3_ffff_ffff) as i64),
        12 => (number(&bytes[..4]), number(&bytes[4..]) as i64),
        _ => panic!("no moment has {} bytes", bytes.len()),
    };
    seconds * 1_000 + (nanos / 1_000_000) as i64
}

/// How many maps stand in one another, each the only member `a` of the one around it.
fn nesting(mut value: &Value) -> usize {
    let mut depth = 0;
    while let Value::Map(members) = value
        && let [(Value::String(name), inner)] = &members[..]
        && name.as_str() == Some("a")
    {
        (value, depth) = (inner, depth + 1);
    }
    depth
}

//! Recognizes the scripts that add jobs by their arguments.

use onceover_keyspace::number::integer;
use onceover_wire::call_site::ARGUMENT_PREFIX;
use onceover_wire::msgpack::{Raw, Value};
use std::borrow::Cow;

/// The position of the debounce key in the arguments of Bull's script.
const BULL_KEY_POSITION: usize = 11;
/// The position of the flag for a flow's parent in the arguments of our own script.
const OWN_PARENT_POSITION: usize = 20;

pub(super) struct Request<'a> {
    /// Such as `bull:mail:`.
    pub(super) prefix: &'a [u8],
    /// Empty if the library chooses the ID.
    pub(super) custom_id: Cow<'a, [u8]>,
    /// The custom ID, if it was sent as a number.
    pub(super) numeric_id: Option<f64>,
    pub(super) name: Option<&'a [u8]>,
    /// The deduplication key, without its prefix.
    pub(super) key: Option<&'a [u8]>,
    pub(super) data: &'a [u8],
    /// MessagePack or JSON.
    pub(super) options: &'a [u8],
    /// The creation time that the job stores.
    pub(super) timestamp: Option<i64>,
    /// Whether the job is a flow's parent.
    pub(super) has_children: bool,
    /// The JSON that the hook of `onceoverd run` has appended to the arguments.
    pub(super) call_site: Option<&'a [u8]>,
}

impl<'a> Request<'a> {
    pub(super) fn parse(keys: &[&'a [u8]], args: &[&'a [u8]]) -> Option<Request<'a>> {
        if let Some(request) = Request::of_onceover(keys, args) {
            return Some(request);
        }
        // Every add takes a number from its queue's counter. Most other scripts end here.
        if !keys.iter().any(|key| key.ends_with(b":id")) {
            return None;
        }
        Request::of_bullmq(keys, args)
            .or_else(|| Request::of_bull(args))
            .filter(|request| has_counter(keys, request.prefix))
    }

    /// Recognizes the scripts in `crates/backend-bullmq` that send an add or a replay. Their first key is the counter, or for Bull the prefix.
    fn of_onceover(keys: &[&'a [u8]], args: &[&'a [u8]]) -> Option<Request<'a>> {
        let &[custom_id, name, data, options, timestamp, _, _, b"LPUSH" | b"RPUSH", key, _, ..] = args else {
            return None;
        };
        let prefix =
            keys.first().map(|key| key.strip_suffix(b"id").unwrap_or(key)).filter(|key| key.ends_with(b":"))?;
        Some(Request {
            prefix,
            custom_id: custom_id.into(),
            numeric_id: None,
            name: Some(name),
            key: Some(key).filter(|key| !key.is_empty()),
            data,
            options,
            timestamp: integer(timestamp).ok(),
            has_children: args.get(OWN_PARENT_POSITION).is_some_and(|flag| *flag == b"1"),
            call_site: None,
        })
    }

    /// The first argument is a MessagePack array that starts with the prefix, the custom ID, the name and the timestamp.
    fn of_bullmq(keys: &[&[u8]], args: &[&'a [u8]]) -> Option<Request<'a>> {
        let &[packed, data, options, ..] = args else { return None };
        let Value::Array(items) = Raw::parse(packed).ok()?.value() else { return None };
        let mut items = items.iter().map(Raw::value);
        let prefix = as_bytes(items.next()?)?;
        let (custom_id, numeric_id) = match items.next()? {
            Value::Str(id) => (Cow::Borrowed(id), None),
            // Some versions send a number, which the script formats.
            number => {
                let number = number.number()?;
                (Cow::Owned(number.to_string().into_bytes()), Some(number))
            }
        };
        let name = as_bytes(items.next()?);
        let timestamp = items.next().and_then(|time| time.number()).map(|time| time as i64);
        // The position of the key differs between versions. It follows the parent's keys, which can have the same prefix.
        let (mut key, mut has_children) = (None, false);
        // Only a parent's add names this list: among the script's keys, or in older versions among its arguments.
        let is_parent_list = |item: &[u8]| item.strip_prefix(prefix) == Some(b"waiting-children");
        for item in items.filter_map(as_bytes) {
            key = deduplication_key(prefix, item).or(key);
            has_children |= is_parent_list(item);
        }
        has_children |= keys.iter().any(|key| is_parent_list(key));
        Some(Request {
            prefix,
            custom_id,
            numeric_id,
            name,
            key,
            data,
            options,
            timestamp,
            has_children,
            call_site: call_site(args),
        })
    }

    fn of_bull(args: &[&'a [u8]]) -> Option<Request<'a>> {
        let &[prefix, custom_id, name, data, options, timestamp, _, _, _, b"LPUSH" | b"RPUSH", ..] = args else {
            return None;
        };
        let key = args.get(BULL_KEY_POSITION).and_then(|key| deduplication_key(prefix, key));
        Some(Request {
            prefix,
            custom_id: custom_id.into(),
            numeric_id: None,
            name: Some(name),
            key,
            data,
            options,
            timestamp: integer(timestamp).ok(),
            has_children: false,
            call_site: call_site(args),
        })
    }
}

/// Returns the argument that is the key prefix of a queue whose counter the script may change.
pub(super) fn find_prefix<'a>(keys: &[&[u8]], args: &[&'a [u8]]) -> Option<&'a [u8]> {
    args.iter().copied().find(|arg| has_counter(keys, arg))
}

fn call_site<'a>(args: &[&'a [u8]]) -> Option<&'a [u8]> {
    args.last().copied()?.strip_prefix(ARGUMENT_PREFIX)
}

fn as_bytes(value: Value<'_>) -> Option<&[u8]> {
    if let Value::Str(text) = value { Some(text) } else { None }
}

fn has_counter(keys: &[&[u8]], prefix: &[u8]) -> bool {
    prefix.ends_with(b":") && keys.iter().any(|key| key.strip_prefix(prefix) == Some(b"id"))
}

fn deduplication_key<'a>(prefix: &[u8], redis_key: &'a [u8]) -> Option<&'a [u8]> {
    redis_key.strip_prefix(prefix)?.strip_prefix(b"de:")
}

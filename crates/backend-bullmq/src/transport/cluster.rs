//! Parses a cluster's layout and redirects, and computes the slot of a key.

use crate::transport::value::{list, number, text};
use redis::Value;
use std::ops::RangeInclusive;

const SLOT_COUNT: u16 = 16_384;

/// A host and port as a node announces them. The host can be empty.
pub type Announced = (String, u16);

/// An entry of `CLUSTER SLOTS`.
pub struct SlotRange {
    pub slots: RangeInclusive<u16>,
    pub primary: Announced,
    pub replicas: Vec<Announced>,
}

/// A `MOVED` or `ASK` response.
#[derive(Debug, PartialEq, Eq)]
pub struct Redirect {
    pub to: Announced,
    /// Whether the slot is still migrating, so that the request must follow `ASKING`.
    pub is_ask: bool,
}

/// Returns the hash slot of a key: the CRC-16 (XMODEM) of its hash tag, or of the whole key if it has none.
pub fn slot(key: &str) -> u16 {
    let tag = key.split_once('{').and_then(|(_, rest)| rest.split_once('}')).map(|(tag, _)| tag);
    let shift = |crc: u16, _| if crc & 0x8000 == 0 { crc << 1 } else { (crc << 1) ^ 0x1021 };
    let bytes = tag.filter(|tag| !tag.is_empty()).unwrap_or(key).bytes();
    bytes.fold(0, |crc, byte| (0..8).fold(crc ^ (u16::from(byte) << 8), shift)) % SLOT_COUNT
}

/// Parses the response to `CLUSTER SLOTS`.
pub fn slot_ranges(response: &Value) -> Vec<SlotRange> {
    let short = |value: &Value| u16::try_from(number(value)?).ok();
    let node = |node: &Value| match list(node) {
        [host, port, ..] => Some((text(host).unwrap_or_default(), short(port)?)),
        _ => None,
    };
    let range = |range: &Value| match list(range) {
        [first, last, primary, replicas @ ..] => Some(SlotRange {
            slots: short(first)?..=short(last)?,
            primary: node(primary)?,
            replicas: replicas.iter().filter_map(node).collect(),
        }),
        _ => None,
    };
    list(response).iter().filter_map(range).collect()
}

/// Returns the nodes to which the responding node is moving slots, given its `CLUSTER NODES`. A new node has no slot yet, so
/// `CLUSTER SLOTS` omits it although it already holds keys.
pub fn migration_targets(nodes: &str) -> Vec<Announced> {
    let targets = myself(nodes).into_iter().filter_map(|field| field.strip_suffix(']')?.split_once("->-"));
    let address = |(_, id): (&str, &str)| {
        let address = nodes.lines().find_map(|line| line.strip_prefix(id)?.split_whitespace().next())?;
        host_and_port(address.split(['@', ',']).next()?)
    };
    targets.filter_map(address).collect()
}

/// Returns whether the responding node serves slots, given its `CLUSTER NODES`.
pub fn has_slots(nodes: &str) -> bool {
    myself(nodes).iter().skip(8).any(|field| !field.starts_with('['))
}

pub fn redirect(response: &Value) -> Option<Redirect> {
    let Value::ServerError(error) = response else { return None };
    let to = host_and_port(error.details()?.split(' ').nth(1)?)?;
    matches!(error.code(), "MOVED" | "ASK").then(|| Redirect { to, is_ask: error.code() == "ASK" })
}

fn myself(nodes: &str) -> Vec<&str> {
    let mut lines = nodes.lines().map(|line| line.split(' ').collect::<Vec<_>>());
    lines.find(|fields| fields.get(2).is_some_and(|flags| flags.contains("myself"))).unwrap_or_default()
}

fn host_and_port(text: &str) -> Option<Announced> {
    let (host, port) = text.rsplit_once(':')?;
    Some((host.to_owned(), port.parse().ok()?))
}

#[cfg(test)]
#[path = "cluster_tests.rs"]
mod cluster_tests;

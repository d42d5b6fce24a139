//! `onceover-turns [WORKLOAD OPERATIONS]...`: a fixed number of operations through the core, for instruction counts and profiles.
//!
//! With `+rule` behind its name the queue has a rule that compares all data. Jobs and keys that the workload needs are made before.
//! What belongs to it happens inside `counted`, a name for callgrind:
//! `valgrind --tool=callgrind --toggle-collect=onceover_turns::counted …`.

use anyhow::{Context, Result, ensure};
use bytes::BytesMut;
use onceover_bench::frame::request;
use onceover_bench::server::Data;
use onceover_bench::turns::{Turns, drive};
use onceover_bench::work::{Flavour, Kind, QUEUE, Work};
use onceover_bench::workload::{Before, WORKLOADS};

/// As many as ask at once with four connections of 32.
const SLOTS: usize = 128;

fn main() -> Result<()> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    ensure!(
        !args.is_empty() && args.len().is_multiple_of(2),
        "expected pairs of a workload and a number of operations"
    );
    args.chunks(2).try_for_each(|pair| run_workload(&pair[0], pair[1].parse()?))
}

/// Runs one workload on a new database. `--dump-after=onceover_turns::run_workload` makes callgrind report each one separately.
#[inline(never)]
fn run_workload(name: &str, operations: u64) -> Result<()> {
    let (name, has_rule) = name.strip_suffix("+rule").map_or((name, false), |name| (name, true));
    let workload = WORKLOADS.iter().find(|workload| workload.name == name).context("no such workload")?;
    let data = Data::new()?;
    let mut turns = Turns::new(data.path())?;
    let known = match workload.before {
        Before::Nothing => Vec::new(),
        Before::Adds(flavour, many) => fill(&mut turns, flavour, many, workload.payload_bytes)?,
        Before::Backlog => fill(&mut turns, Flavour::Plain, operations, workload.payload_bytes)?,
    };
    if has_rule {
        set_rule(&mut turns)?;
    }
    let mut work = Work::new(workload.kind, SLOTS, workload.payload_bytes);
    (work.left, work.known) = (operations, known);
    let done = drive(&mut turns, counted, &mut work, SLOTS)?;
    println!("{done}");
    Ok(())
}

fn set_rule(turns: &mut Turns) -> Result<()> {
    let mut command = BytesMut::new();
    request(&mut command, 0, "SetDeduplicationRule", |map| {
        map.str("queue", QUEUE);
        map.int("ttl", 3_600_000);
    });
    turns.turn(&command, &mut BytesMut::new())
}

fn fill(turns: &mut Turns, flavour: Flavour, many: u64, payload_bytes: usize) -> Result<Vec<Vec<u8>>> {
    let mut work = Work::new(Kind::PushBulk(flavour, 500), 1, payload_bytes);
    work.left = many;
    drive(turns, Turns::turn, &mut work, 1)?;
    Ok(work.known)
}

#[inline(never)]
fn counted(turns: &mut Turns, requests: &[u8], answers: &mut BytesMut) -> Result<()> {
    turns.turn(requests, answers)
}

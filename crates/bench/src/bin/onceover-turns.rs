//! `onceover-turns [WORKLOAD OPERATIONS]...`: a fixed number of operations through the core, for instruction counts and profiles.
//!
//! The suffix `+rule` gives the queue a rule that compares whole payloads. The workload's jobs and keys are created first. Only the
//! measured work runs inside `counted`, which callgrind selects with `--toggle-collect=onceover_turns::counted`.

use anyhow::{Context, Result, ensure};
use bytes::BytesMut;
use clap::Parser;
use onceover_bench::frame::request;
use onceover_bench::server::DataFolder;
use onceover_bench::turns::{Turns, drive};
use onceover_bench::work::{AddKind, Kind, QUEUE, Work};
use onceover_bench::workload::{Setup, WORKLOADS};

/// Requests in flight: four connections with 32 each.
const SLOTS: usize = 128;

#[derive(Parser)]
struct Args {
    /// Pairs of a workload and a number of operations
    #[arg(required = true)]
    pairs: Vec<String>,
}

fn main() -> Result<()> {
    let Args { pairs } = Args::parse();
    ensure!(pairs.len().is_multiple_of(2), "expected pairs of a workload and a number of operations");
    pairs.chunks(2).try_for_each(|pair| run_workload(&pair[0], pair[1].parse()?))
}

/// Runs one workload on a new database. `--dump-after=onceover_turns::run_workload` makes callgrind report each one separately.
#[inline(never)]
fn run_workload(name: &str, operations: u64) -> Result<()> {
    let (name, has_rule) = name.strip_suffix("+rule").map_or((name, false), |name| (name, true));
    let workload = WORKLOADS.iter().find(|workload| workload.name == name).context("no such workload")?;
    let data = DataFolder::new()?;
    let mut turns = Turns::new(data.path())?;
    let job_ids = match workload.setup {
        Setup::Nothing => Vec::new(),
        Setup::Adds(add_kind, count) => fill(&mut turns, add_kind, count, workload.payload_bytes)?,
        Setup::Backlog => fill(&mut turns, AddKind::Plain, operations, workload.payload_bytes)?,
    };
    if has_rule {
        set_rule(&mut turns)?;
    }
    let mut work = Work::new(workload.kind, SLOTS, workload.payload_bytes);
    (work.remaining, work.job_ids) = (operations, job_ids);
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

fn fill(turns: &mut Turns, add_kind: AddKind, count: u64, payload_bytes: usize) -> Result<Vec<Vec<u8>>> {
    let mut work = Work::new(Kind::PushBulk(add_kind, 500), 1, payload_bytes);
    work.remaining = count;
    drive(turns, Turns::turn, &mut work, 1)?;
    Ok(work.job_ids)
}

#[inline(never)]
fn counted(turns: &mut Turns, requests: &[u8], responses: &mut BytesMut) -> Result<()> {
    turns.turn(requests, responses)
}

//! `onceover-sim` runs simulations with ascending seeds until one fails, and prints the command that replays it.

use clap::Parser;
use onceover_sim::{Tally, keyspace};
use std::process::ExitCode;
use std::time::{Duration, Instant};

/// One seed in this many also simulates Redis data, which is slower because it uses real files.
const KEYSPACE_INTERVAL: u64 = 20;

/// Simulate crashes, power failures and failed commits
#[derive(Parser)]
struct Args {
    /// The first seed
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The number of simulations [default: 1000, or unlimited with --minutes]
    #[arg(long)]
    worlds: Option<u64>,
    /// Steps per simulation
    #[arg(long, default_value_t = 400)]
    steps: u32,
    /// Stop after this time
    #[arg(long)]
    minutes: Option<u32>,
}

fn main() -> ExitCode {
    let args = Args::parse();
    let worlds_max = args.worlds.unwrap_or(if args.minutes.is_some() { u64::MAX } else { 1_000 });
    let time_max = args.minutes.map_or(Duration::MAX, |minutes| Duration::from_secs(60) * minutes);
    let started = Instant::now();
    let mut tally = Tally::default();
    let mut coverage = keyspace::Coverage::default();
    let mut worlds = 0;
    while worlds < worlds_max && started.elapsed() < time_max {
        let seed = args.seed + worlds;
        let mut stored = Ok(());
        if seed.is_multiple_of(KEYSPACE_INTERVAL) {
            stored = keyspace::run(seed, args.steps, &mut coverage).inspect_err(|error| eprintln!("{error:#}"));
        }
        let (Ok(()), Ok(more)) = (stored, std::panic::catch_unwind(|| onceover_sim::run(seed, args.steps))) else {
            eprintln!("Failed. To replay: onceover-sim --seed {seed} --worlds 1 --steps {}", args.steps);
            return ExitCode::FAILURE;
        };
        tally = tally.plus(more);
        worlds += 1;
    }
    println!("{worlds} worlds from seed {}, {} steps each, {} s", args.seed, args.steps, started.elapsed().as_secs());
    println!("{tally:#?}\n{coverage:#?}");
    ExitCode::SUCCESS
}

//! The simulator's command line.

use std::{
    error::Error,
    fs,
    path::PathBuf,
    process::ExitCode,
    time::{Duration, Instant},
};

use clap::Parser;
use minidlt_simulator::{search::Search, shrink::shrink, simulation::Simulation, violation::KnownFault};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// A run of this length fails unless it reaches every operation and every pair of features.
const SEEDS_FOR_ALL_PAIRS: u64 = 5_000;

const REPORT_EVERY: Duration = Duration::from_secs(30);

/// Looks for a history that breaks a promise, shortens it, and prints it. Exits with 1 if there is one.
#[derive(Parser)]
struct Options {
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How many seeds to run, each with 100 operations.
    #[arg(long, default_value_t = 1)]
    seeds: u64,
    /// Stay under this version of the rules. Otherwise each seed chooses.
    #[arg(long, value_parser = clap::value_parser!(u32).range(4..))]
    rules: Option<u32>,
    /// Also stop at this known fault.
    #[arg(long, value_name = "FAULT")]
    find: Option<KnownFault>,
    /// List each failing seed in one line, and continue.
    #[arg(long)]
    keep_going: bool,
    /// Print each whole history.
    #[arg(long)]
    story: bool,
    /// Print how often each operation and each pair of features was accepted.
    #[arg(long)]
    coverage: bool,
    /// Write the shortened history to this file.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Run a saved history instead of seeds.
    #[arg(long, value_name = "FILE", exclusive = true)]
    replay: Option<PathBuf>,
}

fn main() -> ExitCode {
    let options = Options::parse();
    let has_passed = match &options.replay {
        Some(file) => replay(file).map_err(|error| format!("{}: {error}", file.display()).into()),
        None => search(&options),
    };
    match has_passed {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(2)
        }
    }
}

fn replay(file: &PathBuf) -> Result<bool, Box<dyn Error>> {
    let simulation = Simulation::replay(&serde_json::from_slice(&fs::read(file)?)?)?;
    print!("{simulation}");
    Ok(simulation.failure().is_none())
}

fn search(options: &Options) -> Result<bool, Box<dyn Error>> {
    let mut search = Search { rules: options.rules, ..Search::default() };
    let began = Instant::now();
    let mut reported = began;
    let mut failures = 0;
    for seed in options.seed..options.seed.saturating_add(options.seeds) {
        let simulation = search.run(seed).map_err(|error| format!("seed {seed}: {error}"))?;
        if options.story {
            println!("{simulation}");
        }
        if reported.elapsed() > REPORT_EVERY {
            eprintln!("{} of {} seeds", seed - options.seed + 1, options.seeds);
            reported = Instant::now();
        }
        let mut violations = simulation.violations().iter();
        let found = violations.find(|violation| violation.fault.is_none() || violation.fault == options.find);
        let Some(violation) = found.cloned() else { continue };
        failures += 1;
        println!("Seed {seed} breaks a promise: {violation}.");
        if !options.keep_going {
            let shortest = shrink(simulation, &violation);
            print!("\n{shortest}");
            if let Some(file) = &options.save {
                let text = serde_json::to_string(&shortest.history)? + "\n";
                fs::write(file, text).map_err(|error| format!("{}: {error}", file.display()))?;
            }
            return Ok(false);
        }
    }
    if options.coverage {
        println!("{}", search.coverage);
    }
    for (fault, occurrences) in &search.known_faults {
        println!("known fault {fault:?}: {} times, first with seed {}", occurrences.count, occurrences.first_seed);
    }
    let rate = search.operations as f64 / began.elapsed().as_secs_f64();
    println!("{} operations, {rate:.0} per second; {failures} of {} seeds failed", search.operations, options.seeds);
    let gaps = [search.coverage.gaps(), search.coverage.pair_gaps()].concat();
    if options.seeds >= SEEDS_FOR_ALL_PAIRS && options.rules.is_none() && !gaps.is_empty() {
        println!("Never accepted: {}.", gaps.join("; "));
        return Ok(false);
    }
    Ok(failures == 0)
}

//! The simulator's command line.

use std::{
    error::Error,
    fs,
    io::Write,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    process::ExitCode,
    time::{Duration, Instant},
};

use clap::{Parser, value_parser};
use minidlt_protocol::types::RulesVersion;
use minidlt_simulator::{
    feature::Feature,
    generator::OLDEST_RULES,
    saved_chain::{self, SavedChain},
    search::Search,
    shrink::shrink,
    simulation::Simulation,
};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// A run of this length fails unless it reaches every operation and every pair of features.
const SEEDS_FOR_ALL_PAIRS: u64 = 5_000;

const RULES: RangeInclusive<i64> = OLDEST_RULES as i64..=RulesVersion::LATEST.get() as i64;

const REPORT_EVERY: Duration = Duration::from_secs(10);

/// Looks for a history that breaks a promise, shortens it, and prints it.
///
/// Exits with 1 if there is one, and with 2 after an error.
#[derive(Parser)]
struct Options {
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How many seeds to run, each with 100 actions.
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u64).range(1..))]
    seeds: u64,
    /// Stay under this version of the rules. Otherwise each seed chooses.
    #[arg(long, value_parser = value_parser!(u32).range(RULES))]
    rules: Option<u32>,
    /// Switch on these features in every seed.
    #[arg(long, value_name = "FEATURES", value_delimiter = ',')]
    with: Vec<Feature>,
    /// Switch off these features in every seed.
    #[arg(long, value_name = "FEATURES", value_delimiter = ',', hide_possible_values = true)]
    without: Vec<Feature>,
    /// List each failing seed in one line, and continue.
    #[arg(long, conflicts_with = "save")]
    keep_going: bool,
    /// Print each whole history, and the hash of its last block.
    #[arg(long)]
    story: bool,
    /// At the end, print how often each operation and each pair of features was accepted.
    #[arg(long)]
    coverage: bool,
    /// Write the shortened history to this file.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Write the chains of all seeds to this file, for later releases to replay.
    #[arg(long, value_name = "FILE")]
    save_chains: Option<PathBuf>,
    /// Run a saved history instead of seeds. Takes no other option.
    #[arg(long, value_name = "FILE", exclusive = true)]
    replay: Option<PathBuf>,
}

/// Whether all promises have held.
type Verdict = Result<bool, Box<dyn Error>>;

fn main() -> ExitCode {
    let options = Options::parse();
    #[expect(
        clippy::disallowed_methods,
        reason = "it prints only its own histories, and a closed pipe is no panic"
    )]
    let out = &mut std::io::stdout();
    let verdict = match &options.replay {
        Some(file) => {
            replay(file, out).map_err(|error| format!("{}: {error}", file.display()).into())
        }
        None => search(&options, out),
    };
    match verdict {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(2)
        }
    }
}

fn replay(file: &Path, out: &mut impl Write) -> Verdict {
    let simulation = Simulation::replay(&serde_json::from_slice(&fs::read(file)?)?)?;
    write!(out, "{simulation}")?;
    if simulation.failure().is_none() {
        writeln!(out, "All promises have held.")?;
    }
    Ok(simulation.failure().is_none())
}

fn search(options: &Options, out: &mut impl Write) -> Verdict {
    let mut search = Search {
        rules: options.rules,
        with: options.with.clone(),
        without: options.without.clone(),
        ..Search::default()
    };
    let began = Instant::now();
    let mut reported = began;
    let mut failures = 0;
    let mut chains = Vec::new();
    for done in 0..options.seeds {
        if reported.elapsed() > REPORT_EVERY {
            eprintln!("{done} of {} seeds", options.seeds);
            reported = Instant::now();
        }
        let seed = options.seed.wrapping_add(done);
        let simulation = search.run(seed).map_err(|error| format!("seed {seed}: {error}"))?;
        if options.story {
            writeln!(out, "Seed {seed}:\n{simulation}")?;
            writeln!(out, "The last block is {}.\n", simulation.world.network.chain.head.hash)?;
        }
        if options.save_chains.is_some() {
            chains.extend(SavedChain::of(format!("seed {seed}"), &simulation.world.network)?);
        }
        let Some(violation) = simulation.failure().cloned() else { continue };
        failures += 1;
        writeln!(out, "Seed {seed} breaks a promise: {violation}.")?;
        if !options.keep_going {
            let shortest = shrink(simulation, &violation);
            write!(out, "\n{shortest}")?;
            if let Some(file) = &options.save {
                let text = serde_json::to_string(&shortest.history)? + "\n";
                fs::write(file, text).map_err(|error| format!("{}: {error}", file.display()))?;
            }
            return Ok(false);
        }
    }
    if let Some(file) = &options.save_chains {
        saved_chain::write(file, &chains)
            .map_err(|error| format!("{}: {error}", file.display()))?;
    }

    let is_covered = summarise(&search, options, out)?;
    let rate = search.operations as f64 / began.elapsed().as_secs_f64();
    writeln!(
        out,
        "{} actions, {rate:.0} per second; {failures} of {} seeds failed",
        search.operations, options.seeds
    )?;
    Ok(failures == 0 && is_covered)
}

fn summarise(search: &Search, options: &Options, out: &mut impl Write) -> Verdict {
    if options.coverage {
        writeln!(out, "{}", search.coverage)?;
    }
    if options.seeds < SEEDS_FOR_ALL_PAIRS || options.rules.is_some() || !options.without.is_empty()
    {
        return Ok(true);
    }
    let gaps = [search.coverage.gaps(), search.coverage.pair_gaps()].concat();
    gaps.iter().try_for_each(|gap| writeln!(out, "Gap: {gap}"))?;
    Ok(gaps.is_empty())
}

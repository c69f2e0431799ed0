//! `minidlt app test`: validates a folder, and runs its scenarios.

use std::{io::Write as _, path::PathBuf, time::Instant};

use minidlt_application::{
    Mistakes,
    scenario::{self, SCENARIOS_FOLDER, Scenario, StepReport},
};
use minidlt_client::{ClientError, counted, time::now};
use minidlt_config::typed;
use thiserror::Error;

use super::nodes::Launcher;
use crate::{application::conclude, failure::Failure, say};

/// Validate a folder, and run the scenarios in its scenarios/ directory
///
/// Each scenario starts on a new network in memory, with the rules of real nodes. Exits with 2 if a
/// file has a mistake, and with 1 if a scenario does not pass. The format is described in
/// node/docs/build/scenarios.md.
#[derive(Debug, clap::Args)]
pub struct Test {
    /// The application's folder
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Run only these scenarios, named as their files without .yaml
    #[arg(value_name = "SCENARIO")]
    names: Vec<String>,
    /// Run each scenario on a temporary network of real nodes on this machine
    #[arg(long)]
    nodes: bool,
    /// First port of those nodes; each is assigned ten [default: free ones]
    #[arg(long, value_name = "PORT", requires = "nodes")]
    base_port: Option<u16>,
    /// Print the result of every step, with the whole text of each refusal
    #[arg(long)]
    verbose: bool,
    /// Set the time through this file, which the preloaded library of faketime reads
    #[arg(long, value_name = "FILE", requires = "nodes", hide = true)]
    clock_file: Option<PathBuf>,
}

#[derive(Debug, Error)]
#[error("{failed} of {} did not pass; `minidlt app explain` shows who must sign each action, and \
         what it moves", counted(*all, "scenario"))]
struct TestFailure {
    failed: usize,
    all: usize,
}

impl Test {
    pub fn run(self) -> Result<(), Failure> {
        let mut mistakes = Mistakes::default();
        let scenarios = scenario::read_all(&self.folder, &mut mistakes);
        let scenarios = self.select(conclude(mistakes, scenarios)?)?;
        if scenarios.is_empty() {
            let file = typed(&self.folder.join(SCENARIOS_FOLDER).join("NAME.yaml"));
            return Ok(writeln!(
                say::out(),
                "the folder is valid, and has no scenarios; write one as {file}: see \
                 node/docs/build/scenarios.md"
            )?);
        }
        let mut launcher = self
            .nodes
            .then(|| Launcher::new(self.base_port, self.clock_file.clone()))
            .transpose()?;
        let mut failed = 0;
        for scenario in &scenarios {
            failed += usize::from(!self.passes(scenario, launcher.as_mut())?);
        }
        if failed > 0 {
            return Err(Failure::failed(TestFailure { failed, all: scenarios.len() }));
        }
        Ok(writeln!(say::out(), "{} passed", counted(scenarios.len(), "scenario"))?)
    }

    fn select(&self, mut scenarios: Vec<Scenario>) -> Result<Vec<Scenario>, ClientError> {
        let known: Vec<_> = scenarios.iter().map(|scenario| scenario.name.as_str()).collect();
        if let Some(name) = self.names.iter().find(|name| !known.contains(&name.as_str())) {
            let known = if known.is_empty() { "none".into() } else { known.join(", ") };
            return Err(ClientError::Usage(format!(
                "there is no scenario '{name}'; there are: {known}"
            )));
        }
        scenarios.retain(|scenario| self.names.is_empty() || self.names.contains(&scenario.name));
        Ok(scenarios)
    }

    fn passes(
        &self,
        scenario: &Scenario,
        launcher: Option<&mut Launcher>,
    ) -> Result<bool, Failure> {
        let name = &scenario.name;
        let began = Instant::now();
        let reports = match launcher {
            Some(_) if scenario.start.is_some() && self.clock_file.is_none() => {
                print(format!(
                    "{name}: not run: it sets the time, and real nodes have the real clock; run it \
                     without --nodes"
                ))?;
                return Ok(false);
            }
            Some(launcher) => launcher.run(scenario)?,
            None => in_memory(scenario).map_err(Failure::failed)?,
        };
        let seconds = began.elapsed().as_secs_f64();
        for report in reports.iter().filter(|report| self.verbose || !report.is_met) {
            print(scenario.describe(report))?;
        }
        let passes = reports.iter().all(|report| report.is_met);
        print(format!("{name}: {} in {seconds:.2} s", if passes { "passed" } else { "failed" }))?;
        Ok(passes)
    }
}

fn in_memory(scenario: &Scenario) -> minidlt_sandbox::Result<Vec<StepReport>> {
    scenario.run(&mut scenario.network_in_memory(now())?)
}

/// If nobody reads it, the exit code must not say that all have passed.
fn print(line: String) -> Result<(), Failure> {
    writeln!(say::out(), "{line}").map_err(Failure::failed)
}

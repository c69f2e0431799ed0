//! Takes a step for many records, as in a settlement run.

use std::io::Write as _;

use minidlt_client::{
    ClientError, Progress as _,
    api::record_types::{fields, type_with_step},
    counted,
    keyed::{StepOptions, StepOutcome, StepReport, StepRun, run_step},
};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::types::Name;

use super::{
    list::unknown_field,
    run::{Argument, RunFlags, advice, whole_value},
};
use crate::{
    change::commit::{note_public, warn_of_outsider},
    failure::{Failure, Interruption},
    flags::{connect::ConnectNode, consent::Consent},
    progress::Meter,
    say,
};

/// Move records to a state: those that you name, or all that can take the step
///
/// Takes the longest-waiting records first, as far as balances cover them, also if they fund each
/// other. Lists the records that are left, and exits with 1 if there are any. It is safe to repeat,
/// also after an interruption.
///
/// If several records have a KEY, in whatever states, write KEY@OWNER.
#[derive(Debug, clap::Args)]
pub struct Step {
    #[command(flatten)]
    connect: ConnectNode,
    /// The record type
    #[arg(value_name = "TYPE")]
    record_type: Name,
    /// The new state
    state: String,
    /// The keys of the records; and top-level fields that the step sets, with their values
    #[arg(value_name = "KEY|FIELD=VALUE", value_parser = Argument::parse)]
    arguments: Vec<Argument>,
    #[command(flatten)]
    flags: RunFlags,
    #[command(flatten)]
    agreement: Consent,
}

impl Step {
    pub async fn run(self) -> Result<(), Failure> {
        let session = self.connect.session()?;
        let (node, _) = session.first_alive().await?;
        let fields = fields(&type_with_step(&node, &self.record_type, &self.state).await?);

        let conditions = self.flags.conditions.clone();
        let state = self.state.clone();
        let mut run = StepRun { state, conditions, check: self.flags.check, ..StepRun::default() };
        let mut keys = Vec::new();
        for argument in &self.arguments {
            match argument {
                Argument::Key(key) => keys.push(key.clone()),
                Argument::Field { name, text } => {
                    run.set.insert(name.clone(), whole_value(&fields, name, text)?);
                }
            }
        }

        let options = StepOptions {
            consent: self.agreement.consent,
            no_consent: self.agreement.no_consent,
            scope: self.flags.scope(keys)?,
            signer: None,
        };

        let mut progress = Meter::new("records");
        let stepping = run_step(&session, &self.record_type, &run, options, &mut progress);
        let ended = Interrupts::listen()?.until_interrupted(stepping).await;
        progress.finish();
        let outcome =
            ended.map_err(|signal| Failure::interrupted(signal, Interruption(signal)))??;

        let is_empty = outcome.report.stepped == 0 && outcome.report.errors.is_empty();
        if is_empty && let Some(error) = unknown_field(&self.flags.conditions, &fields) {
            return Err(error.into());
        }

        outcome.outsiders.iter().for_each(warn_of_outsider);
        if self.flags.check {
            print_effects(&outcome);
            self.flags.save(&outcome.records)?;
        }
        self.conclude(&outcome.report)
    }

    /// Prints the records that are left and the count of the others. Fails if any is left.
    fn conclude(&self, report: &StepReport) -> Result<(), Failure> {
        let Self { record_type, state, .. } = self;
        let StepReport { stepped, errors, .. } = report;

        let would_be = if self.flags.check { "would be " } else { "" };
        let done = format!("{} {would_be}{state}", counted(*stepped, "record"));
        let left = errors.iter().map(|(name, why)| format!("{record_type} {name}: {}", why.detail));
        let printed = left.chain([done]).try_for_each(|line| writeln!(say::out(), "{line}"));
        if errors.is_empty() {
            return Ok(printed?);
        }

        let kinds: Vec<&str> = errors.iter().map(|(_, why)| why.kind.as_str()).collect();
        let count = counted(errors.len(), "record");
        let what = format!("{count} cannot be {state}; {}", advice(&kinds));
        Err(Failure::failed(ClientError::Usage(what)))
    }
}

fn print_effects(outcome: &StepOutcome) {
    outcome.audiences.lines().iter().for_each(say::note);
    note_public(outcome.report.stepped, &outcome.audiences);
    outcome.report.payments.iter().for_each(|payment| say::note(&payment.text));
}

//! Takes a step for many records, as in a settlement run.

use std::io::Write as _;

use minidlt_client::{
    ClientError, Progress as _,
    api::record_types::{fields, type_with_step},
    counted,
    keyed::{CONSENT_REQUIRED, StepOptions, StepReport, StepRun, step_all_with},
};
use minidlt_import::Fields;
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::types::Name;
use serde_json::{Value, json};

use super::{edit::assignment, list::doubt};
use crate::{
    failure::{Failure, Interruption},
    flags::connect::ConnectNode,
    progress::Meter,
    say,
};

/// Move all records that can take a step to a state, as in a settlement run
///
/// Takes the longest-waiting records first, as far as balances cover them, also if they fund each
/// other. Lists the records that are left, and exits with 1 if there are any. It is safe to repeat,
/// also after an interruption.
#[derive(Debug, clap::Args)]
pub struct Step {
    #[command(flatten)]
    connect: ConnectNode,
    /// The record type
    #[arg(value_name = "TYPE")]
    record_type: Name,
    /// The new state
    state: String,
    /// Top-level fields that the step sets, and their values
    #[arg(value_name = "FIELD=VALUE", value_parser = step_value)]
    values: Vec<(String, String)>,
    /// Filter by a condition, where OP is eq, ge, gt, le or lt; if repeated, all must match
    #[arg(long = "where", value_name = "FIELD:OP:VALUE")]
    conditions: Vec<String>,
    /// Show what would happen without signing anything
    #[arg(long)]
    check: bool,
    /// Also take the records that your organisation has not yet agreed to pay, issue or authorise;
    /// review them first
    #[arg(long)]
    consent: bool,
}

fn step_value(text: &str) -> Result<(String, String), String> {
    assignment(text)
        .map_err(|expected| format!("{expected}; to choose records, add --where FIELD:eq:VALUE"))
}

impl Step {
    pub async fn run(self) -> Result<(), Failure> {
        let Self { connect, record_type, state, values, conditions, check, consent } = self;
        let session = connect.session()?;
        let fields =
            fields(&type_with_step(&session.first_alive().await?.0, &record_type, &state).await?);
        conditions
            .iter()
            .filter_map(|condition| doubt(condition, &fields.names()))
            .for_each(say::warn);
        let mut run = StepRun { state, conditions, check, ..StepRun::default() };
        for (field, text) in values {
            run.set.insert(field.clone(), whole_value(&fields, &field, &text)?);
        }
        let mut progress = Meter::new("records");
        let mut out = say::out();
        let mut options = StepOptions::default();
        options.consent = consent;
        let stepping = step_all_with(&session, &record_type, &run, options, &mut progress);
        let ended = Interrupts::listen()?.until_interrupted(stepping).await;
        progress.finish();
        let StepReport { stepped, errors, payments, .. } =
            ended.map_err(|signal| Failure::interrupted(signal, Interruption(signal)))??;
        if check {
            payments.iter().for_each(|payment| say::note(&payment.text));
        }
        let done = format!(
            "{} {}{}",
            counted(stepped, "record"),
            if check { "would be " } else { "" },
            run.state
        );
        let left = errors.iter().map(|(name, why)| format!("{record_type} {name}: {}", why.detail));
        let printed = left.chain([done]).try_for_each(|line| writeln!(out, "{line}"));
        let advice = advice(errors.iter().any(|(_, why)| why.kind == CONSENT_REQUIRED));
        let what = format!("{} cannot be {}; {advice}", counted(errors.len(), "record"), run.state);
        if errors.is_empty() {
            Ok(printed?)
        } else {
            Err(Failure::failed(ClientError::Usage(what)))
        }
    }
}

pub fn whole_value(fields: &Fields, field: &str, text: &str) -> Result<Value, ClientError> {
    let mut record = json!({});
    fields.assign(&mut record, field, text).map_err(ClientError::Usage)?;
    let unfit =
        || ClientError::Usage(format!("{field}: give a top-level field and its whole value"));
    record.get(field).cloned().ok_or_else(unfit)
}

/// What to do about the records that a run has left.
pub fn advice(needs_consent: bool) -> &'static str {
    if needs_consent {
        "review the list, select what you agree to with --where, and add --consent"
    } else {
        "fix the causes, and repeat the command"
    }
}

//! Takes many records to the current version of their type.

use std::io::Write as _;

use minidlt_client::{
    ClientError, Progress as _,
    api::record_types::{existing_type, fields},
    counted,
    proposals::{UpgradeReport, UpgradeRun, upgrade_within},
};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::types::Name;
use minidlt_wire::ProblemKind;

use super::{
    edit::assignment,
    key,
    run::{RunFlags, advice, whole_value},
};
use crate::{
    change::commit::warn_of_outsider,
    failure::{Failure, Interruption},
    flags::connect::ConnectNode,
    progress::Meter,
    say,
};

/// Upgrade open records to the current version of their type, by agreement
///
/// An upgrade reverses the moves of a record's version, and applies those of the current one.
/// Records that others must sign become one proposal per set of parties, who sign it or run the
/// same command. Lists the records that cannot be upgraded, and exits with 1 if there are any. It
/// is safe to repeat.
#[derive(Debug, clap::Args)]
pub struct Upgrade {
    #[command(flatten)]
    connect: ConnectNode,
    /// The record type
    #[arg(value_name = "TYPE")]
    record_type: Name,
    /// The keys of the records, each as KEY or KEY@OWNER [default: all that are open]
    #[arg(value_name = "KEY", value_parser = key)]
    keys: Vec<String>,
    #[command(flatten)]
    flags: RunFlags,
    /// Set a top-level field in each record, or without a value remove it; can be repeated
    #[arg(long, value_name = "FIELD=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
    /// Also take the records that your organisation has not yet agreed to pay or issue, and those
    /// whose posted amounts would change; review them first with --check
    #[arg(long)]
    consent: bool,
}

impl Upgrade {
    pub async fn run(self) -> Result<(), Failure> {
        let Self { connect, record_type, keys, flags, set, consent } = self;
        let check = flags.check;
        let scope = flags.scope(keys)?;
        let session = connect.session()?;
        let fields = fields(&existing_type(&session.first_alive().await?.0, &record_type).await?);
        let mut run = UpgradeRun {
            conditions: flags.conditions.clone(),
            check,
            consent,
            ..UpgradeRun::default()
        };
        for (field, text) in set {
            if text.is_empty() {
                run.remove.push(field);
            } else {
                run.set.insert(field.clone(), whole_value(&fields, &field, &text)?);
            }
        }

        let progress = Meter::new("records");
        let ended = Interrupts::listen()?
            .until_interrupted(upgrade_within(&session, &record_type, &run, scope, &progress))
            .await;
        progress.finish();
        let report =
            ended.map_err(|signal| Failure::interrupted(signal, Interruption(signal)))??;

        report.outsiders.iter().for_each(warn_of_outsider);
        flags.save(&report.records)?;

        let printed =
            lines(&record_type, &report, check).try_for_each(|line| writeln!(say::out(), "{line}"));
        if report.errors.is_empty() {
            return Ok(printed?);
        }

        let kinds: Vec<&str> = report.errors.iter().map(|error| error.reason.kind()).collect();
        let advice = if kinds.contains(&ProblemKind::RecordDoesNotFit.name()) {
            "give the fields that the new version needs with --set FIELD=VALUE"
        } else {
            advice(&kinds)
        };
        let what =
            format!("{} cannot be upgraded; {advice}", counted(report.errors.len(), "record"));
        Err(Failure::failed(ClientError::Usage(what)))
    }
}

fn lines(
    record_type: &Name,
    report: &UpgradeReport,
    is_check: bool,
) -> impl Iterator<Item = String> {
    let UpgradeReport { version, upgraded, proposed, signed, proposals, errors, .. } = report;
    let left = errors.iter().cloned().map(move |error| {
        format!(
            "{record_type} {}: {}",
            error.name.unwrap_or_default(),
            error.reason.into_objection().detail
        )
    });
    let unsent = if is_check { ", if it is run; nothing was signed" } else { "" };
    let counts = format!(
        "to version {version}: {upgraded} upgraded, {proposed} proposed, {signed} signed{unsent}"
    );
    left.chain(proposals.iter().map(|id| format!("proposal {id}"))).chain([counts])
}

//! `minidlt app explain`: who can do what.

use std::{
    io::{self, Write},
    path::PathBuf,
};

use minidlt_application::explain::{self, Action, TypeExplanation};
use minidlt_client::ClientError;
use minidlt_protocol::types::Name;
use serde_json::json;

use crate::{application::first_registry, failure::Failure, say};

/// List who must sign each action, which checks run, and what moves
///
/// /field stands for the organisation or value in that field of a record. Each such field is taken
/// to name another party; only a check can ensure that. "alone" marks what needs no person of
/// another party. It needs no network.
#[derive(Debug, clap::Args)]
pub struct Explain {
    /// The application's folder
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Explain only this record type
    #[arg(long = "type", value_name = "NAME")]
    record_type: Option<Name>,
    /// Print one JSON object for each type
    #[arg(long)]
    json: bool,
}

impl Explain {
    pub fn run(self) -> Result<(), Failure> {
        let registry = first_registry(&self.folder)?;
        let all: Vec<_> = registry.record_types.keys().collect();
        let unknown = |name: &Name| {
            let known = all.iter().map(|name| name.as_str()).collect::<Vec<_>>().join(", ");
            ClientError::Usage(format!(
                "the folder has no record type {name}; name one of: {known}"
            ))
        };
        let names = self.record_type.as_ref().map_or(all.clone(), |name| vec![name]);
        let types = names
            .into_iter()
            .map(|name| explain::record_type(name, &registry).ok_or_else(|| unknown(name)));
        let types = types.collect::<Result<Vec<_>, _>>()?;
        let mut out = say::out();
        if self.json {
            return Ok(types
                .iter()
                .try_for_each(|explanation| writeln!(out, "{}", json!(explanation)))?);
        }
        explain::books(&registry).iter().try_for_each(|line| writeln!(out, "{line}"))?;
        if types.is_empty() {
            writeln!(out, "the folder has no record types yet")?;
        }
        Ok(types.iter().try_for_each(|explanation| print_type(&mut out, explanation))?)
    }
}

fn print_type(out: &mut impl Write, explanation: &TypeExplanation) -> io::Result<()> {
    writeln!(out)?;
    writeln!(out, "record type {}: seen by {}", explanation.name, explanation.seen_by)?;
    for (number, check) in (1..).zip(&explanation.checks) {
        writeln!(out, "  check {number}: {check}")?;
    }
    for case in &explanation.cases {
        let creator = case.creator.iter().map(|creator| format!("{creator} creates it"));
        let conditions: Vec<_> =
            creator.chain([case.condition.clone()]).filter(|part| !part.is_empty()).collect();
        if !conditions.is_empty() {
            writeln!(out, "  if {}:", conditions.join(", and "))?;
        }
        case.actions.iter().try_for_each(|action| print_action(out, action))?;
    }
    Ok(())
}

fn print_action(out: &mut impl Write, action: &Action) -> io::Result<()> {
    writeln!(out, "    {}", action.name)?;
    if let Some(refusal) = &action.refusal {
        return writeln!(out, "      refused: {refusal}");
    }
    let signers =
        if action.signers.is_empty() { "any submitter".into() } else { action.signers.join("; ") };
    writeln!(out, "      signs:  {signers}")?;
    if !action.alone.is_empty() {
        writeln!(out, "      alone:  {}", action.alone.join(", or "))?;
    }
    let conditional =
        action.conditional_checks.iter().map(|number| format!("{number} if its fields change"));
    let checks: Vec<_> = action.checks.iter().map(usize::to_string).chain(conditional).collect();
    if !checks.is_empty() {
        writeln!(out, "      checks: {}", checks.join(", "))?;
    }
    for effect in &action.moves {
        writeln!(out, "      moves:  {effect}")?;
    }
    if !action.agrees.is_empty() {
        writeln!(out, "      agrees: {}, to pay", action.agrees.join(" and "))?;
    }
    Ok(())
}

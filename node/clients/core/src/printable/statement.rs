//! Renders a statement as a printable page. A statement is a proof of an account, of a record's
//! revisions, or of the records of a period.

use minidlt_proofs::{
    genesis::Genesis,
    statement::{Action, Entry, Line, Subject, Verifier},
};

use super::{
    Format, first,
    page::{Basis, Facts, Page, start, time},
    second,
};

const OF_BALANCE: &str =
    "The proof in this file can also reveal figures of this account from outside the period.";
const OF_RECORDS: &str = "Of private records, only the chosen fields are in this file, and only \
                          their holders checked them.";
const OF_RECOVERIES: &str = "Anything that a recovery of the network lost is missing.";

/// Verifies a statement against the genesis, and returns its page.
pub(super) fn render(format: Format, proof: &[u8], genesis: &Genesis) -> Result<String, String> {
    let mut verifier = Verifier::new(genesis.clone());
    let mut entries = Vec::new();
    let mut movements = Vec::new();
    let take = |line| match line {
        Line::Entry(entry) => entries.push(entry),
        Line::Movement(movement) => movements.push(movement),
    };
    verifier.read_lines(proof, take).map_err(|error| error.to_string())?;
    let summary = verifier.finish().map_err(|error| error.to_string())?;

    let basis = Basis { network: summary.network, height: summary.height, time: summary.created };
    let record_type = &summary.record_type;
    let title = match &summary.subject {
        Subject::Balance(balance) => {
            let page = match format {
                Format::First => first::account(balance, &movements, &basis),
                Format::Second => second::account(balance, &movements, &basis)?,
            };
            let disclosure = disclosure(&summary.disclosed);
            let mut limits = vec![OF_RECOVERIES, OF_BALANCE];
            limits.extend(disclosure.as_deref());
            return Ok(page.finish(&basis, &limits));
        }
        Subject::Record { name, holders, .. } if holders.is_empty() => {
            format!("History: {record_type} {name}")
        }
        Subject::Record { owner, .. } => format!("History: a private {record_type} of {owner}"),
        Subject::Period { organisation, since, until, .. } => {
            format!(
                "Records of type {record_type} for {organisation}, from {} until before {}",
                start(*since),
                time(*until)
            )
        }
    };

    let mut page = Page::new(format.layout(), &title);
    page.paragraph(match summary.subject {
        Subject::Period { .. } => {
            "These are all that the organisation submitted, owns, held or read, or for which the \
             type's policies named it. A record does not count just because it mentions the \
             organisation."
        }
        _ => {
            "These are all its revisions. Other owners or holders may have a record with the same \
             key."
        }
    });

    if entries.is_empty() {
        page.paragraph("There are none.");
    }
    entries.iter().try_for_each(|entry| add_entry(&mut page, entry))?;
    Ok(page.finish(&basis, &[OF_RECOVERIES, OF_RECORDS]))
}

/// Says what an account's proof has of the private records behind its lines.
fn disclosure(fields: &[String]) -> Option<String> {
    let quoted: Vec<_> = fields.iter().map(|field| format!("\"{field}\"")).collect();
    if quoted.is_empty() {
        return None;
    }
    Some(format!(
        "Of the records behind the lines, it reveals {}, and their transactions as all members see \
         them.",
        quoted.join(", ")
    ))
}

fn add_entry(page: &mut Page, entry: &Entry) -> Result<(), String> {
    page.heading(&format!("{}, by {}", time(entry.created), entry.author));

    let mut facts = Facts::default();
    facts.add("Transaction", entry.transaction);
    if let Some(private) = &entry.private {
        facts.add_names("Held by", &private.holders);
        if private.destroyed {
            facts.add("Content", "purged or expired");
        }
        private.lacks.iter().for_each(|field| facts.add("Absent or withheld", field));
    }
    entry.documents.iter().for_each(|document| facts.add_attachment(document));
    page.facts(facts);

    for record in &entry.records {
        let mut text = String::from(match record.action {
            Action::Create => "Created",
            Action::Amend => "Amended",
            Action::Cancel => "Cancelled",
            Action::Purge => "Purged",
        });
        text.extend(record.revision.map(|revision| format!(" in revision {revision}")));
        text.extend(
            record
                .name
                .as_ref()
                .filter(|_| entry.private.is_none())
                .map(|name| format!(": {name}")),
        );
        page.paragraph(&text);
        page.content(&record.content)?;
    }
    Ok(())
}

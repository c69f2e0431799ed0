//! Which member a VAT number, an IBAN or another identifier stands for. Only the user says so: it
//! proves no consent.

use std::collections::BTreeMap;

use crate::error::quoted;

/// What the column of members may be called.
const HEADINGS: [&str; 3] = ["organisation", "organization", "member"];

/// Identifiers are compared without their spaces and their case.
#[derive(Debug, Clone, Default, serde::Serialize)]
pub struct Parties(BTreeMap<String, String>);

impl Parties {
    pub fn add(&mut self, identifier: &str, member: &str) -> Result<(), String> {
        if member.is_empty() {
            return Err(format!("{} has no organisation; name one", quoted(identifier)));
        }
        let known = self.0.entry(normalised(identifier)).or_insert_with(|| member.into());
        if known != member {
            return Err(format!(
                "{} stands for both {known} and {member}; remove one, or the column if it has no \
                 identifiers",
                quoted(identifier)
            ));
        }
        Ok(())
    }

    /// Adds a table in CSV. One column names the members, and all others have their identifiers.
    pub fn add_table(&mut self, text: &str) -> Result<(), String> {
        let text = text.trim_end_matches([' ', '\r', '\n']);
        let heading = text.lines().find(|line| !line.is_empty()).unwrap_or_default();
        let separator = [b'\t', b';']
            .into_iter()
            .find(|sign| heading.as_bytes().contains(sign))
            .unwrap_or(b',');
        let mut table = csv::ReaderBuilder::new()
            .delimiter(separator)
            .trim(csv::Trim::All)
            .from_reader(text.as_bytes());
        let headings = table.headers().map_err(|error| error.to_string())?;
        let column =
            headings.iter().position(|heading| HEADINGS.contains(&heading.to_lowercase().as_str()));
        let column = column.ok_or(
            "it has no column \"organisation\"; begin with a line such as: organisation,vat,iban",
        )?;
        for (row, number) in table.records().zip(2..) {
            let row =
                row.map_err(|_| format!("row {number} needs as many cells as the heading"))?;
            for (_, identifier) in
                row.iter().enumerate().filter(|(at, cell)| *at != column && !cell.is_empty())
            {
                self.add(identifier, &row[column])
                    .map_err(|what| format!("row {number}: {what}"))?;
            }
        }
        Ok(())
    }

    pub(crate) fn member(&self, identifier: &str) -> Option<&str> {
        self.0.get(&normalised(identifier)).map(String::as_str)
    }
}

fn normalised(identifier: &str) -> String {
    identifier.split_whitespace().collect::<String>().to_uppercase()
}

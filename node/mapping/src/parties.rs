//! Which member a VAT number, an IBAN or another identifier stands for. Only the user says so: it
//! proves no consent.

use std::collections::{BTreeMap, BTreeSet};

use crate::{definition::IdentifierKind, error::quoted};

/// What the column of members may be called.
const HEADINGS: [&str; 3] = ["organisation", "organization", "member"];
/// What a column may be called whose identifiers several members share.
const GROUP_HEADINGS: [&str; 2] = ["group", "vat_group"];
/// A register number with so many digits may be continued by that of a branch, as a SIREN is.
const STEM_DIGITS: usize = 9;
/// So many consonants at the start of a name must stand in its other spellings.
const STEM_CONSONANTS: usize = 4;

/// Identifiers are compared without their spaces and their case. One that a group shares has all
/// its members, each with a comma after it.
///
/// A register number or a name has a second entry, such as `NAME:BUYER:BUYERB.V.`, because the
/// clients pass a table on as nothing but members by their identifiers.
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
                 identifiers; the number of a VAT group belongs in a column vat_group",
                quoted(identifier)
            ));
        }
        Ok(())
    }

    /// Adds a table in CSV. One column names the members, and all others have their identifiers.
    pub fn add_table(&mut self, text: &str) -> Result<(), String> {
        let text = text.trim_end_matches([' ', '\r', '\n']);
        let heading = text.lines().find(|line| !line.is_empty()).unwrap_or_default();
        let separator =
            b"\t;".iter().copied().find(|sign| heading.as_bytes().contains(sign)).unwrap_or(b',');
        let mut table = csv::ReaderBuilder::new()
            .delimiter(separator)
            .trim(csv::Trim::All)
            .from_reader(text.as_bytes());
        let headings = table.headers().map_err(|error| error.to_string())?;
        let headings: Vec<_> = headings.iter().map(str::to_lowercase).collect();
        let column = headings.iter().position(|heading| HEADINGS.contains(&heading.as_str()));
        let column = column.ok_or(
            "it has no column \"organisation\"; begin with a line such as: organisation,vat,iban",
        )?;

        let mut groups: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for (row, number) in table.records().zip(2..) {
            let row =
                row.map_err(|_| format!("row {number} needs as many cells as the heading"))?;
            let member = &row[column];
            for (at, identifier) in row.iter().enumerate() {
                if at == column || identifier.is_empty() {
                    continue;
                }
                if GROUP_HEADINGS.contains(&headings[at].as_str()) && !member.is_empty() {
                    groups.entry(normalised(identifier)).or_default().insert(member.into());
                    continue;
                }
                self.add(identifier, member).map_err(|what| format!("row {number}: {what}"))?;
                if let Some(kind) = IdentifierKind::of_heading(&headings[at]) {
                    self.0.insert(kind.prefix(member) + &normalised(identifier), member.into());
                }
            }
        }

        for (identifier, mut members) in groups {
            members.extend(self.members(&identifier).into_iter().map(String::from));
            self.0.insert(identifier, Vec::from_iter(members).join(",") + ",");
        }
        Ok(())
    }

    pub(crate) fn knows(&self, identifier: &str) -> bool {
        !self.members(identifier).is_empty()
    }

    pub(crate) fn is_shared(&self, identifier: &str) -> bool {
        self.0.get(&normalised(identifier)).is_some_and(|members| members.contains(','))
    }

    /// The one member that each known identifier stands for. One of the `deciding` must be its own.
    /// The error completes a sentence about the party.
    pub(crate) fn member_with(
        &self,
        identifiers: &[&str],
        deciding: &[&str],
    ) -> Result<&str, String> {
        let named = identifiers.iter().map(|identifier| self.members(identifier));
        let named: Vec<_> = named.filter(|members| !members.is_empty()).collect();
        let all: BTreeSet<_> = named.iter().flatten().copied().collect();
        let is_common = |member: &&str| named.iter().all(|members| members.contains(member));
        let common: Vec<_> = all.iter().copied().filter(is_common).collect();

        // A group may have companies that the table lacks.
        let is_own = |identifier: &&str| self.knows(identifier) && !self.is_shared(identifier);
        let advice = || match deciding.iter().find(|identifier| !self.knows(identifier)) {
            Some(unknown) => format!("add {} to the table of parties", quoted(unknown)),
            None => "add its register number or its name to the table of parties, and use a type \
                     of release 0.6.0 or later"
                .into(),
        };
        match common[..] {
            [member] if deciding.iter().any(is_own) => Ok(member),
            [member] => {
                Err(format!("may be {member} or another company of its group; {}", advice()))
            }
            [one, other, ..] => Err(format!("may be {one} or {other}; {}", advice())),
            [] => Err(format!(
                "is both {}; check the file and the table of parties, where the number of a VAT \
                 group belongs in a column vat_group",
                Vec::from_iter(all).join(" and ")
            )),
        }
    }

    /// Completes a sentence about a party, if the member has identifiers of this kind, and none is
    /// like a `stated` one.
    pub(crate) fn contradiction(
        &self,
        member: &str,
        kind: IdentifierKind,
        stated: &[&str],
    ) -> Option<String> {
        let prefix = kind.prefix(member);
        let entries = self.0.range(prefix.clone()..);
        let listed: Vec<_> = entries.map_while(|(key, _)| key.strip_prefix(&prefix)).collect();
        let is_listed = |text: &&str| listed.iter().any(|one| kind.are_alike(one, text));
        if listed.is_empty() || stated.iter().any(is_listed) {
            return None;
        }

        Some(format!(
            "may be another company than {member}, which has another value in the column {} of \
             the table of parties; leave the file out or, if it is {member}, add a row with {}",
            kind.heading(),
            quoted(stated.first()?)
        ))
    }

    fn members(&self, identifier: &str) -> BTreeSet<&str> {
        self.0
            .get(&normalised(identifier))
            .into_iter()
            .flat_map(|all| all.split_terminator(','))
            .collect()
    }
}

impl IdentifierKind {
    fn of_heading(heading: &str) -> Option<Self> {
        [Self::Register, Self::Name].into_iter().find(|kind| kind.heading() == heading)
    }

    fn heading(self) -> &'static str {
        match self {
            Self::Register => "register",
            Self::Name => "name",
        }
    }

    /// How the second entries of a member begin.
    fn prefix(self, member: &str) -> String {
        normalised(&format!("{}:{member}:", self.heading()))
    }

    /// Whether two texts may be spellings of one identifier.
    fn are_alike(self, one: &str, other: &str) -> bool {
        self.is_within(one, other) || self.is_within(other, one)
    }

    fn is_within(self, part: &str, whole: &str) -> bool {
        match self {
            Self::Register => {
                let part = digits(part);
                let whole = digits(whole);
                part == whole || (part.len() >= STEM_DIGITS && whole.starts_with(&part))
            }
            Self::Name => {
                let stem: String = consonants(part).chars().take(STEM_CONSONANTS).collect();
                consonants(whole).contains(&stem)
            }
        }
    }
}

/// A register number is written with or without its court.
fn digits(number: &str) -> String {
    number.chars().filter(char::is_ascii_digit).skip_while(|digit| *digit == '0').collect()
}

/// Spellings differ most in their vowels, accents and punctuation.
fn consonants(name: &str) -> String {
    let varies = |letter| matches!(letter, 'A' | 'E' | 'I' | 'O' | 'U' | 'Y' | 'À'..='ž');
    name.to_uppercase().replace(|letter: char| varies(letter) || !letter.is_alphanumeric(), "")
}

fn normalised(identifier: &str) -> String {
    identifier.split_whitespace().collect::<String>().to_uppercase()
}

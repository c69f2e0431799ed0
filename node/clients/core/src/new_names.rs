//! Finds new assets and sub-accounts that are probably old ones in another form. The ledger
//! compares names byte for byte, so each would open a second balance. Names that a book already has
//! are never suspicious.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::{content::Content, decimal::Decimal, types::Name};
use minidlt_rules::{
    advice::lookalikes::damage,
    api::rows::Objection,
    books::Funds,
    detail::ErrorDetail,
    registry::{Control, KeyRules},
};

use crate::{
    book_names::{BookNames, NameIndex, Scope, UnknownNames, quoted},
    error::{Reason, Result, RowError},
    host::Host,
    move_fields::{MoveField, Part, move_fields},
};

/// The same option accepts keys and these names, so they are the same kind of problem.
const SUSPICIOUS: &str = "suspicious-key";

/// A row that creates or amends a record.
pub(crate) struct NamingRow<'a> {
    pub number: usize,
    pub record: Option<&'a str>,
    pub content: &'a Content,
    pub before: Option<&'a Content>,
    pub funds: &'a [Funds],
}

struct Mention {
    row: usize,
    record: Option<String>,
    pointer: String,
}

/// Where each name is written, in the order of the rows.
type Mentions = BTreeMap<String, Vec<Mention>>;

/// The names in a sheet that may be new, by book.
#[derive(Default)]
pub(crate) struct NewNames(BTreeMap<Name, BTreeMap<Scope, Mentions>>);

impl NewNames {
    pub fn add(&mut self, rules: &KeyRules, row: &NamingRow<'_>) {
        if rules.moves.is_empty() {
            return;
        }
        // What the record already says is not news, and neither is a balance that has an amount.
        let before = row.before.and_then(|before| before.to_json().ok()).unwrap_or_default();
        let stated = move_fields(rules, &before).into_iter();
        let mut known: BTreeSet<_> =
            stated.filter_map(|field| Some((&field.of.book, field.part, field.text()?))).collect();
        for funds in row.funds.iter().filter(|funds| funds.available != Decimal::ZERO) {
            known.insert((&funds.book, Part::Asset, funds.asset.clone()));
            known.insert((&funds.book, Part::Account, funds.account.clone()));
        }
        let content = row.content.to_json().unwrap_or_default();
        for field in move_fields(rules, &content) {
            if matches!(field.part, Part::Asset | Part::Account)
                && let Some(name) = field.text()
                && let Some(scope) = scope_of(rules, &field, &name)
                && known.insert((&field.of.book, field.part, name.clone()))
            {
                let mentions =
                    self.0.entry(field.of.book.clone()).or_default().entry(scope).or_default();
                let mention = Mention {
                    row: row.number,
                    record: row.record.map(Into::into),
                    pointer: field.pointer,
                };
                mentions.entry(name).or_default().push(mention);
            }
        }
    }

    /// One error for each row with a suspicious name.
    pub async fn errors<H: Host>(&self, host: &H) -> Result<BTreeMap<usize, RowError>, H::Error> {
        let mut errors = BTreeMap::new();
        for (book, scopes) in &self.0 {
            let names = BookNames::open(host, book).await?;
            for (scope, mentions) in scopes {
                if names.has_records && scope.owner().is_none() {
                    continue;
                }
                let unknown = names
                    .unknown(host, scope, mentions.keys().map(String::as_str).collect())
                    .await?;
                for (name, why) in suspicions(book, scope, unknown, mentions) {
                    let detail = format!(
                        "its {} {} {why}, or confirm it (accept_keys)",
                        scope.noun(),
                        quoted(name)
                    );
                    for mention in &mentions[name] {
                        errors.entry(mention.row).or_insert_with(|| mention.error(&detail));
                    }
                }
            }
        }
        Ok(errors)
    }
}

fn scope_of(rules: &KeyRules, field: &MoveField<'_>, name: &str) -> Option<Scope> {
    let is_reference =
        || field.of.fields(field.source).iter().any(|path| rules.references.contains_key(path));
    match field.part {
        Part::Asset if is_reference() => Some(Scope::References),
        Part::Asset => Some(Scope::Assets),
        Part::Account if field.of.control == Some(Control::Freeze) => {
            Scope::of_account(name)?.owner().cloned().map(Scope::Freezes)
        }
        Part::Account => Scope::of_account(name),
        Part::Amount | Part::Date => None,
    }
}

/// The names that are probably not meant, each with the reason.
fn suspicions<'a>(
    book: &Name,
    scope: &'a Scope,
    unknown: UnknownNames<'a>,
    mentions: &Mentions,
) -> Vec<(&'a str, String)> {
    let mut unknown: Vec<_> = unknown.into_iter().collect();
    unknown.sort_by_key(|(name, _)| mentions[*name][0].row);
    let mut accepted = NameIndex::new(scope);
    let mut found = Vec::new();
    for (name, known) in unknown {
        let like = |other: &str, whose: &str| {
            format!("looks like {}, which {whose} has; write them alike", quoted(other))
        };
        let why = known
            .map(|known| like(&known, &format!("book '{book}'")))
            .or_else(|| damage_of(scope, name).map(Into::into))
            .or_else(|| accepted.like(name).next().map(|other| like(other, "another row")));
        match why {
            Some(why) => found.push((name, why)),
            None => accepted.add(name),
        }
    }
    found
}

fn damage_of(scope: &Scope, name: &str) -> Option<&'static str> {
    match scope {
        Scope::Assets => damage(name),
        Scope::References => None,
        Scope::SubAccounts(_) | Scope::Freezes(_) => damage(name.split_once('/')?.1),
    }
}

impl Mention {
    fn error(&self, detail: &str) -> RowError {
        let errors = vec![
            ErrorDetail::new(SUSPICIOUS, &detail)
                .with("index", &self.row)
                .with("pointer", &self.pointer),
        ];
        let refusal = Objection { kind: SUSPICIOUS.into(), detail: detail.into(), errors };
        RowError {
            row: self.row,
            name: self.record.clone(),
            changes: vec![],
            reason: Reason::Refused(refusal),
        }
    }
}

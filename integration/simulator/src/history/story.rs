//! A history in words.

use std::fmt::{Display, Formatter, Result};

use serde::Serialize;
use serde_json::{Value, json};

use super::{Action, Forgery, Request, Row, RowChange, Setup, Timing, Transaction};
use crate::model::compact;

pub fn listed(items: impl IntoIterator<Item = impl ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

/// As in a type file.
pub fn plain(value: &impl Serialize) -> String {
    match json!(value) {
        Value::String(text) if text.len() > 1_000 => format!("{} bytes of text", text.len()),
        Value::String(text) => text,
        Value::Array(items) => format!("[{}]", listed(items.iter().map(plain))),
        Value::Object(members) => {
            format!(
                "{{{}}}",
                listed(members.iter().map(|(name, value)| format!("{name}: {}", plain(value))))
            )
        }
        other => other.to_string(),
    }
}

impl Display for Setup {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        writeln!(f, "A network begins under rules {}.", self.rules)?;
        if let Some(seed) = self.faults {
            writeln!(f, "  Messages go astray and nodes restart, by seed {seed}.")?;
        }
        for organisation in &self.dishonest {
            if self.trusted.contains(organisation) {
                writeln!(f, "  {organisation} is dishonest, but the checkers trust it.")?;
            } else {
                writeln!(f, "  {organisation} is dishonest.")?;
            }
        }
        for (name, book) in &self.definitions.books {
            writeln!(f, "  book {name}: {}", plain(&compact(book)))?;
        }
        for (name, record_type) in &self.definitions.types {
            writeln!(f, "  type {name}")?;
            let Value::Object(mut options) = compact(record_type) else { continue };
            for group in ["keyed", "states"] {
                if let Some(Value::Object(nested)) = options.remove(group) {
                    options.extend(nested);
                }
            }
            options
                .iter()
                .try_for_each(|(option, value)| writeln!(f, "    {option}: {}", plain(value)))?;
        }
        Ok(())
    }
}

impl Display for Action {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Submit(transaction) => transaction.fmt(f),
            Self::Recover(recovery) => recovery.fmt(f),
            Self::Commands(commands) => commands.fmt(f),
            Self::Prove(record) => write!(f, "Nodes prove {record}"),
            Self::Rebuild => f.write_str("The state and the private books are rebuilt"),
            Self::Send(number) => write!(f, "Proposal {number} is sent"),
            Self::Proposal(action) => action.fmt(f),
            Self::Load(load) => load.fmt(f),
            Self::Run(run) => run.fmt(f),
            Self::UpgradeRun(run) => run.fmt(f),
            Self::SingleEdit(edit) => edit.fmt(f),
            Self::Wait { hours } => write!(f, "{hours} hours pass"),

            Self::Stop(organisation) => write!(f, "{organisation} stops its node"),
            Self::Start(organisation) => write!(f, "{organisation} starts its node"),
            Self::Wipe(organisation) => write!(f, "{organisation} loses its disk"),
            Self::Archive(organisation) => write!(f, "{organisation} updates its archive"),
            Self::Restore(organisation) => {
                write!(f, "{organisation} loses its disk, and restores its archive")
            }
            Self::Custody(action) => action.fmt(f),

            Self::Lie { liar, transactions, lies } => {
                transactions.iter().try_for_each(|transaction| write!(f, "{transaction}. "))?;
                write!(
                    f,
                    "{liar} {}",
                    if lies.is_empty() { "makes a block".into() } else { listed(lies) }
                )
            }
            Self::LoseBooks(loss) => loss.fmt(f),

            Self::Garble(garbling) => {
                write!(
                    f,
                    "Validators must refuse garbled copies of this: {} {}",
                    garbling.author, garbling.request
                )
            }
            Self::Probe { record, state: Some(state) } => {
                write!(
                    f,
                    "As a trial, those who may take {record} to {state} do so, while the others \
                     are offline"
                )
            }
            Self::Probe { record, state: None } => {
                write!(
                    f,
                    "As a trial, those who may cancel {record} do so, while the others are offline"
                )
            }
        }
    }
}

impl Display for Transaction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{} {}", self.author, self.request)?;
        if !self.refusing.is_empty() {
            write!(f, ", with no endorsement by {}", listed(&self.refusing))?;
        }
        match self.timing {
            Timing::Now => Ok(()),
            Timing::NextBlock => f.write_str(", for the next block"),
            Timing::Proposal(number) => write!(f, ", as proposal {number}"),
        }
    }
}

impl Display for Request {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Edit { rows, forgeries } => {
                f.write_str(&listed(rows))?;
                forgeries.iter().try_for_each(|forgery| write!(f, ", but {forgery}"))
            }
            Self::Withdraw { proposal } => write!(f, "withdraws from proposal {proposal}"),

            Self::Attach(row) => write!(f, "{row}, with a document"),
            Self::Upgrade(rows) => write!(f, "{}, as an upgrade", listed(rows)),
            Self::CreateUnder { version, row } => write!(f, "{row}, under version {version}"),

            Self::AddBook { name, book } => {
                write!(f, "adds the book {name} {}", plain(&compact(book)))
            }
            Self::AddType { name, definition } => {
                write!(f, "adds the type {name} {}", plain(&compact(definition)))
            }
            Self::ChangeType { name, changes } => {
                write!(f, "gives the type {name} {}", listed(changes.iter().map(plain)))
            }
            Self::AcceptType { name } => write!(f, "accepts the new holders and readers of {name}"),
            Self::Accepting(change) => {
                write!(f, "{change}, and accepts the holders and readers that this adds")
            }
            Self::SetUnit { book, unit } => write!(f, "gives the book {book} the unit {unit}"),
            Self::SetIssuer { book, issue } => {
                write!(f, "gives the book {book} the issuer {}", plain(issue))
            }
            Self::SetAuthority { book, authority } => {
                write!(f, "gives the book {book} the authority {}", plain(authority))
            }
            Self::Together(parts) => write!(f, "at once {}", listed(parts)),
            Self::CloseBook { book, through } => {
                write!(f, "closes the book {book} through {through}")
            }

            Self::Restate(restatement) => restatement.fmt(f),

            Self::Host(host) => write!(f, "has {host} host the shop"),
            Self::Remove(organisation) => write!(f, "removes {organisation}"),
            Self::AdoptRules(version) => write!(f, "adopts rules {version}"),

            Self::Purge(record) => write!(f, "purges {record}"),
            Self::Custody(request) => request.fmt(f),
        }
    }
}

impl Display for Row {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.change {
            RowChange::Create(fields) => write!(f, "creates {} {}", self.record, plain(fields)),
            RowChange::Set(fields) => write!(f, "sets {} in {}", plain(fields), self.record),
            RowChange::Cancel => write!(f, "cancels {}", self.record),
        }
    }
}

impl Display for Forgery {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Content(fields) => write!(f, "slips in {}", plain(fields)),
            Self::Before(fields) => write!(f, "claims that it had {}", plain(fields)),
            Self::Consent(parties) => write!(f, "states the consent of {}", plain(parties)),
            Self::EarlierConsent(parties) => {
                write!(f, "claims the earlier consent of {}", plain(parties))
            }
            Self::EarlierTerms => f.write_str("claims earlier consent to today's terms"),
            Self::Version(version) => write!(f, "names version {version}"),
            Self::NoVersion => f.write_str("names no version"),
            Self::Owner(owner) => write!(f, "names {owner} as its owner"),
            Self::Replaces(revision) => write!(f, "replaces revision {revision}"),
            Self::Repetition => f.write_str("has that row twice"),
            Self::Reversal => f.write_str("reverses the rows"),
            Self::NoNeeds => f.write_str("claims that nobody else must sign"),
            Self::Endorsers(nodes) => {
                write!(f, "claims that it needs only the nodes of {}", plain(nodes))
            }
            Self::Tag => f.write_str("invents its tag"),
            Self::Readers(readers) => write!(f, "names the readers {}", plain(readers)),
            Self::Without(holder) => write!(f, "leaves out the holder {holder}"),
            Self::Expulsion(holder) => write!(f, "makes the holder {holder} leave"),
        }
    }
}

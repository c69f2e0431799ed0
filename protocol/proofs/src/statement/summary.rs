//! What a valid statement proves, as figures and in words. All verifiers use these words.
//!
//! A *tally* is the ledger's commitment to all records of one type that concern one organisation.

use std::fmt;

use serde::Serialize;

use super::{
    Action, BalanceSummary, Entry,
    words::{counted, legible, number, quoted, start, time},
};
use crate::genesis::Genesis;
use minidlt_core::{
    calendar::rfc3339,
    private::is_false,
    types::{Hash, Height, Name, Timestamp},
};

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Summary {
    pub network: Hash,
    /// The block whose resulting state is proven.
    pub height: Height,
    /// The time of the next block. The proven state lasted until then.
    pub created: Timestamp,
    /// For a balance, the book.
    #[serde(rename = "type")]
    pub record_type: Name,
    #[serde(flatten)]
    pub subject: Subject,
    /// The fields of private records that the statement shows.
    pub disclosed: Vec<String>,
    pub counts: Counts,
    /// The recoveries that may have dropped records from the statement, the oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub recoveries: Vec<RecoveryGap>,
}

/// The time from the last block that a recovery kept to the recovery. No proof shows what was
/// committed then.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct RecoveryGap {
    /// The height of the last block that the recovery kept.
    pub height: Height,
    pub since: Timestamp,
    pub until: Timestamp,
}

impl RecoveryGap {
    /// Returns the gaps that affect the subject of a statement made at `created`.
    pub(super) fn all(genesis: &Genesis, subject: &Subject, created: Timestamp) -> Vec<Self> {
        let gaps = genesis.successions().into_iter().map(|(next, predecessor)| {
            let last = &predecessor.last.header;
            Self { height: last.height, since: last.created, until: next.created }
        });
        let touches = |gap: &Self| match subject {
            Subject::Period { since, until, .. } => gap.since < *until && *since <= gap.until,
            Subject::Record { .. } => gap.since < created,
            Subject::Balance(of) => gap.since < created && !of.ends_before(gap.height, gap.since),
        };
        gaps.filter(touches).collect()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "subject", rename_all = "lowercase")]
pub enum Subject {
    Period {
        organisation: Name,
        since: Timestamp,
        /// The end of the period, exclusive.
        until: Timestamp,
        /// Since when the type has a tally; 0 if it always had.
        tally_since: Timestamp,
        /// Where the type's policies look for organisations in a record, as of the statement: JSON
        /// pointers.
        parties: Vec<String>,
        /// Whether the type names the organisation as a reader, as of the statement.
        #[serde(skip_serializing_if = "is_false")]
        reader: bool,
        /// The roots of the tally at both ends.
        opening: Hash,
        closing: Hash,
    },
    Record {
        /// The record's name, as in a [`super::Record`].
        name: String,
        /// The organisation that created it.
        owner: Name,
        /// The holders after its last revision. Empty if the record is public.
        holders: Vec<Name>,
        /// The holders of its first revision. Empty if they equal `holders`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        first_holders: Vec<Name>,
    },
    Balance(Box<BalanceSummary>),
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    pub transactions: u64,
    /// New records.
    pub records: u64,
    pub amendments: u64,
    pub cancellations: u64,
    /// How many of the new records, amendments and cancellations are private.
    pub private: u64,
    /// Private revisions that were purged, or whose retention has ended.
    pub destroyed: u64,
    /// Private revisions that are not destroyed, but lack a field that the statement discloses.
    pub lacking: u64,
    /// The revisions counted in `lacking` that show no field at all.
    #[serde(skip_serializing_if = "is_zero")]
    pub without_content: u64,
    /// Private revisions that show fields but have only one holder, so nobody else checked them.
    pub unchecked: u64,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl Counts {
    /// Counts the records of an entry. `disclosed` is the number of disclosed fields.
    pub(super) fn add(&mut self, entry: &Entry, disclosed: usize, has_former_holder: bool) {
        for record in &entry.records {
            match record.action {
                Action::Create => self.records += 1,
                Action::Amend => self.amendments += 1,
                Action::Cancel => self.cancellations += 1,
                // A purge is the last entry, and covers all before it, except what a former holder
                // still shows.
                Action::Purge => {
                    let may_show = has_former_holder && disclosed > 0;
                    self.destroyed = if may_show { self.without_content } else { self.private };
                    self.lacking = if may_show { self.lacking - self.without_content } else { 0 };
                    self.without_content = 0;
                    return;
                }
            }
        }

        if let Some(private) = &entry.private {
            self.private += 1;
            self.destroyed += u64::from(private.destroyed);
            self.lacking += u64::from(!private.destroyed && !private.lacks.is_empty());
            self.without_content +=
                u64::from(!private.destroyed && disclosed > 0 && private.lacks.len() == disclosed);
            self.unchecked +=
                u64::from(private.holders.len() == 1 && private.lacks.len() < disclosed);
        }
    }
}

impl Summary {
    /// Whether this period directly follows `earlier`: no record lies between them, and none is in
    /// both. `None` unless both are periods of one tally.
    pub fn follows(&self, earlier: &Self) -> Option<bool> {
        let (
            Subject::Period { organisation, since, opening, .. },
            Subject::Period { organisation: theirs, until, closing, .. },
        ) = (&self.subject, &earlier.subject)
        else {
            return None;
        };
        let is_same_tally = (&self.record_type, organisation) == (&earlier.record_type, theirs);
        is_same_tally.then_some(until <= since && closing == opening)
    }

    /// Returns sentences that say what the statement does not show or prove.
    pub fn caveats(&self) -> Vec<String> {
        let Counts { private, destroyed, lacking, without_content, unchecked, .. } = self.counts;
        let are = |count| if count == 1 { "is" } else { "are" };
        let shown = if self.disclosed.is_empty() || destroyed == private {
            "no field is shown".into()
        } else {
            format!("only {} can be seen", quoted(&self.disclosed))
        };
        let of_private = [
            (private, format!("{} private: {shown}.", are(private))),
            (
                destroyed,
                format!(
                    "of these {} purged, or past the term: the content had to be destroyed by its \
                     last holders.",
                    are(destroyed)
                ),
            ),
            (
                lacking,
                format!(
                    "of these {} without some of those fields: absent, or withheld.",
                    are(lacking)
                ),
            ),
            (
                without_content,
                format!(
                    "of these {} without any content: the node may not have it.",
                    are(without_content)
                ),
            ),
            (
                unchecked,
                format!(
                    "of these {} held by the author alone: nobody else checked the values.",
                    are(unchecked)
                ),
            ),
        ];
        let of_private = of_private.into_iter().filter(|(count, _)| *count > 0);

        let of_subject: Vec<String> = match &self.subject {
            Subject::Period { organisation, tally_since, since, parties, reader, .. } => {
                let begun = (tally_since.millis() > 0 && since == tally_since).then(|| {
                    format!(
                        "The tally began at {}: earlier records are in no statement.",
                        time(*since)
                    )
                });
                let concern = format!(
                    "A public record concerns {organisation} if that submitted or owns it, or the \
                     type's policies named it then; a private one only if it was a holder or \
                     reader of that revision, and not by a later share."
                );
                let parties = match parties.as_slice() {
                    [] => format!(
                        "Today the policies look into no field, so a record does not count just \
                         for naming {organisation}."
                    ),
                    some => format!("Today the policies look for parties at {}.", quoted(some)),
                };
                let unknown =
                    "What was never submitted, or under another type, is in no statement.".into();
                let times = "Times are those of blocks, in UTC, without the period's end.".into();

                let reader = reader.then(|| {
                    format!(
                        "{organisation} is a reader: every revision that was addressed to it is \
                         listed, but none from before the holders accepted it. Only a disclosed \
                         field shows that a content arrived."
                    )
                });
                begun.into_iter().chain(reader).chain([concern, parties, times, unknown]).collect()
            }
            Subject::Balance(balance) => {
                let mut caveats = balance.caveats();
                if !self.disclosed.is_empty() {
                    caveats.push(format!(
                        "Of the records behind its lines, {} can be seen. The file also has their \
                         transactions, without any other private content.",
                        quoted(&self.disclosed)
                    ));
                }
                caveats
            }
            Subject::Record { holders, .. } => {
                let others = "Later revisions, and other records with the same key, are not in it.";
                let which = holders
                    .first()
                    .map(|_| "Only a key that is shown tells which private record this is.");
                [others].into_iter().chain(which).map(String::from).collect()
            }
        };

        let recoveries = self.recoveries.iter().map(|RecoveryGap { height, since, until }| {
            format!(
                "The network was recovered at {} from block {height} of {}. Anything that the old \
                 network committed after that block is lost, and in no statement: ask the members \
                 for receipts of that time.",
                time(*until),
                time(*since)
            )
        });

        let of_private = of_private.map(|(count, words)| format!("{} {words}", number(count)));
        recoveries.chain(of_private).chain(of_subject).collect()
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Counts { records, amendments, cancellations, .. } = self.counts;
        let of = &self.record_type;
        match &self.subject {
            Subject::Period { organisation, since, until, .. } => {
                let since = start(*since);
                let which = format!(
                    "of type {of} that concern {organisation} from {since} to {}",
                    time(*until)
                );

                let kinds = [
                    (records, "record"),
                    (amendments, "amendment"),
                    (cancellations, "cancellation"),
                ];
                let kinds: Vec<_> =
                    kinds.into_iter().filter(|(count, _)| *count > 0).map(counted).collect();

                match kinds.as_slice() {
                    [] => write!(f, "there are no records {which}"),
                    [only] => write!(f, "all {only} {which}; none is missing"),
                    [first @ .., last] => {
                        write!(f, "all {} and {last} {which}; none is missing", first.join(", "))
                    }
                }
            }
            Subject::Record { name, owner, holders, .. } => {
                let holders: Vec<&str> = holders.iter().map(Name::as_str).collect();
                let record = match holders.as_slice() {
                    [] => format!("{of} {}", legible(name)),
                    holders => {
                        format!("a private {of} of {owner}, held by {},", holders.join(", "))
                    }
                };

                let all = counted((records + amendments + cancellations, "revision"));
                let until = time(self.created);
                write!(f, "all {all} of {record} before {until}; none is missing")
            }
            Subject::Balance(balance) => {
                let latest =
                    format!("after block {}, as of {}", self.height, rfc3339(self.created));
                f.write_str(&balance.claim(&latest))?;
                match balance.history() {
                    Some(history) => write!(f, "; {history}; none is missing"),
                    None if self.recoveries.is_empty() => Ok(()),
                    None => f.write_str(", counting all movements"),
                }
            }
        }?;

        f.write_str(if self.recoveries.is_empty() {
            ""
        } else {
            ", except any that were lost in a recovery"
        })
    }
}

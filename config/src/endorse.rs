//! What a peer endorses automatically. The operator can restrict it further than the network's
//! rules do.

use std::collections::BTreeSet;

use minidlt_protocol::registry::EntryKey;

use crate::{error::Problem, raw::RawEndorse};

/// Most entries in the list.
pub const MAX_LISTED: usize = 1_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Endorse {
    /// Everything for which a policy on the ledger asks.
    Everything,
    Nothing,
    /// Only records of these types and calls of these contracts. Includes calls that ask for the
    /// endorsement themselves.
    Listed(BTreeSet<EntryKey>),
}

impl RawEndorse {
    pub(crate) fn check(self) -> Result<Endorse, Problem> {
        match self {
            Self::Word(word) => match word.as_str() {
                "everything" => Ok(Endorse::Everything),
                "nothing" => Ok(Endorse::Nothing),
                // An environment variable has the list as text, with or without brackets.
                list if list.contains('/') => {
                    let list = list.trim_matches(['[', ']']).split(',');
                    Self::List(list.map(|one| one.trim().to_owned()).collect()).check()
                }
                _ => Err(Problem::Endorse(word)),
            },
            Self::List(list) if list.is_empty() => Err(Problem::Endorse("[]".into())),
            Self::List(list) if list.len() > MAX_LISTED => {
                Err(Problem::Bound { value: list.len() as u64, least: 1, most: MAX_LISTED as u64 })
            }
            Self::List(list) => {
                let key = |text: String| match text.parse() {
                    Ok(key @ (EntryKey::RecordType(_) | EntryKey::Contract(_))) => Ok(key),
                    _ => Err(Problem::Endorse(text)),
                };
                Ok(Endorse::Listed(list.into_iter().map(key).collect::<Result<_, _>>()?))
            }
        }
    }
}

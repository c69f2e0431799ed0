//! The changes and options that came with versions 5 and 6 of the rules.

use super::{Change, ChangeRefused, CloseBook};
use crate::{
    day::Day,
    registry::{Book, Entry, EntryKey, Move, OptionError, Registry},
};
use minidlt_core::types::{Name, RulesVersion, Timestamp};

impl Change {
    /// Programs of earlier rules cannot decode these options, so a block with them must be invalid
    /// for all.
    pub(crate) fn check_options_known(&self, rules: RulesVersion) -> Result<(), ChangeRefused> {
        if !rules.accepts_holders_with_changes() && self.needs_sixth_rules() {
            return Err(ChangeRefused::TooNew(OptionError::SixthRules(rules)));
        }

        let too_new = OptionError::Rules(rules);
        match self {
            _ if rules.has_book_options() => Ok(()),
            Self::SetDefinitions(_) => {
                Err(ChangeRefused::TooNew(OptionError::SeveralDefinitions(rules)))
            }
            Self::CloseBook(close) => Err(refusal(&close.name, too_new)),
            Self::SetBook(set) if set.authority.is_some() || set.dated => {
                Err(refusal(&set.name, too_new))
            }
            Self::SetRecordType(set)
                if set.keyed.iter().flat_map(|keyed| &keyed.moves).any(Move::needs_fifth_rules) =>
            {
                Err(ChangeRefused::BadType { name: set.name.clone(), reason: too_new.into() })
            }
            _ => Ok(()),
        }
    }

    fn needs_sixth_rules(&self) -> bool {
        let accepts = match self {
            Self::SetDefinitions(set) => !set.accepts.is_empty(),
            Self::Join(join) => !join.request.accepts.is_empty(),
            _ => false,
        };
        accepts || self.books_set().iter().any(|set| set.unit.is_some())
    }

    /// Refuses a new authority with a role that nobody has, even among alternatives.
    pub(crate) fn check_authority_roles(&self, registry: &Registry) -> Result<(), ChangeRefused> {
        self.books_set().iter().try_for_each(|set| {
            let before = registry.books.get(&set.name).and_then(|it| it.authority.as_ref());
            let Some(new) = set.authority.as_ref().filter(|new| Some(*new) != before) else {
                return Ok(());
            };
            new.check_roles(registry).map_err(|error| {
                refusal(&set.name, OptionError::AuthorityPolicy(error.to_string()))
            })
        })
    }
}

/// It names no revision, because a closing only ever moves forward.
pub(super) fn close(
    CloseBook { name, through }: &CloseBook,
    registry: &Registry,
    now: Timestamp,
) -> Result<Entry, ChangeRefused> {
    let before = registry
        .books
        .get(name)
        .ok_or_else(|| ChangeRefused::Missing(EntryKey::Book(name.clone())))?;
    if before.authority.is_none() {
        return Err(refusal(name, OptionError::NoAuthority(name.clone())));
    }
    if !before.dated {
        return Err(refusal(name, OptionError::NotDated(name.clone())));
    }
    if *through >= Day::of(now) {
        return Err(refusal(name, OptionError::NotPast(*through)));
    }
    if let Some(closed) = before.closed_through.filter(|closed| closed >= through) {
        return Err(refusal(name, OptionError::Closed(closed)));
    }
    let after =
        Book { closed_through: Some(*through), revision: before.revision + 1, ..before.clone() };
    Ok(Entry::Book(name.clone(), after))
}

fn refusal(book: &Name, reason: OptionError) -> ChangeRefused {
    ChangeRefused::BadBook { name: book.clone(), reason: reason.into() }
}

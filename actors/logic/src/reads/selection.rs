//! Which records a request means: the public ones, those of some holders, or all that the caller
//! may read here.

use std::collections::BTreeSet;

use minidlt_protocol::{
    advice::{self, ViewedRecord},
    contract::SharedReader,
    keyed::Moment,
    limits::MAX_HOLDERS,
    private::PrivateRefused,
    private_keyed::{Holdings, HoldingsError, Scope},
    registry::{KeyRules, Registry},
    types::{Height, Identity, Name},
};
use minidlt_wire::{ProblemKind::BadRequest, Record};

use super::{
    error::{Error, Result},
    gaps::explain,
    index::View,
    parameters::part,
    reader::Reader,
};
use crate::{LocalNode, access::AccessRefusal};

pub struct Selection {
    /// `None` if it has private records.
    omission: Option<Omission>,
    /// In order, with the caller's organisation. Empty if the request names none.
    pub holders: Vec<Name>,
}

/// Why a selection has only public records.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Omission {
    /// The request did not ask for private ones.
    NotAsked,
    /// It has `private=false`.
    Excluded,
    /// The caller asked for them, and this node does not show it any.
    Denied,
    /// The same, because only other nodes show them.
    Elsewhere,
    /// Their keys are compared, although the caller is shown no record.
    KeysOnly,
}

/// The names in the parameter `holders`.
pub fn named(holders: Option<&str>) -> Result<Vec<Name>> {
    holders.into_iter().flat_map(|text| text.split(',')).map(|name| part("holders", name)).collect()
}

/// Adds the caller's organisation, unless nobody is named.
pub(super) fn with_own(caller: &Identity, named: Vec<Name>) -> Result<Vec<Name>> {
    let own = named.first().map(|_| caller.organisation.clone());
    let holders: BTreeSet<Name> = named.into_iter().chain(own).collect();
    if holders.len() > MAX_HOLDERS {
        return Err(Error::new(
            BadRequest,
            format!("{} holders; a record has at most {MAX_HOLDERS}", holders.len()),
        ));
    }
    Ok(holders.into_iter().collect::<Vec<_>>())
}

impl Selection {
    /// A caller who may not read private records here gets the public ones, and is refused if there
    /// can be none.
    pub fn new(
        reader: &Reader<'_>,
        record_type: &Name,
        named: Vec<Name>,
        private: Option<bool>,
    ) -> Result<Self> {
        let types = &reader.node.registry.record_types;
        let rules = types.get(record_type).and_then(|found| found.keyed.as_ref());
        let omission = match private {
            Some(false) if named.is_empty() => Some(Omission::Excluded),
            Some(false) => {
                return Err(Error::new(BadRequest, "holders with private=false: give one of them"));
            }
            _ if !named.is_empty() || rules.is_some_and(KeyRules::is_all_private) => {
                reader.check_access()?;
                None
            }
            Some(true) => Self::readable(reader).omission,
            None => Some(Omission::NotAsked),
        };
        Ok(Self { omission, holders: with_own(reader.caller, named)? })
    }

    /// All that the caller may read here, of any type.
    pub fn readable(reader: &Reader<'_>) -> Self {
        let omission = match reader.check_access() {
            Ok(()) => None,
            Err(_) if reader.is_served_elsewhere() => Some(Omission::Elsewhere),
            Err(_) => Some(Omission::Denied),
        };
        Self { omission, holders: Vec::new() }
    }

    /// Lets a comparison of public rows find the keys of the organisation's private records. That
    /// also serves a user who may not read these, or any member could stop that user's loads by
    /// sending one.
    pub(super) fn include_keys(&mut self, reader: &Reader<'_>) {
        match reader.check_access() {
            Ok(()) => self.omission = None,
            Err(AccessRefusal::Role(_)) => self.omission = Some(Omission::KeysOnly),
            Err(AccessRefusal::OtherOrganisation(_)) => {}
        }
    }

    pub(super) fn shows_private(&self) -> bool {
        self.omission.is_none()
    }

    /// Whether the caller asked for private records in vain, and may have some of this type.
    fn hides(&self, reader: &Reader<'_>, record_type: &Name) -> Result<bool> {
        let LocalNode { state, registry, .. } = reader.node;
        Ok(matches!(self.omission, Some(Omission::Denied | Omission::Elsewhere))
            && advice::may_have_private(state, registry, record_type, reader.organisation())?)
    }

    /// Why a record of this type that was not found may be a private one, as the end of a sentence.
    pub(super) fn hint(&self, reader: &Reader<'_>, record_type: &Name) -> Result<&'static str> {
        let LocalNode { state, registry, .. } = reader.node;
        if self.hides(reader, record_type)? || self.depends_on_shares(state, record_type)? {
            return Ok("; this node does not show you private records");
        }
        if self.omission == Some(Omission::NotAsked) && Scope::exists_for(state, record_type)? {
            return Ok(" among the public records; add private=true to search private ones, too");
        }
        if registry.privacy(record_type).is_some() {
            return Ok("; it may be private to other organisations, or purged");
        }
        Ok("")
    }

    /// Whether a list of these types, as of the block `height`, may lack private records: those
    /// that it hides, or that were shared with the caller's organisation.
    pub fn omits<'a>(
        &self,
        reader: &Reader<'_>,
        types: impl IntoIterator<Item = &'a Name>,
        height: Height,
    ) -> Result<bool> {
        let mut shareable = BTreeSet::new();
        for name in types {
            if self.hides(reader, name)? {
                return Ok(true);
            }
            if self.depends_on_shares(&reader.node.state, name)? {
                shareable.insert(name.clone());
            }
        }
        if shareable.is_empty() {
            return Ok(false);
        }

        reader.index.may_have_share(height, &|id| {
            let committed = reader.node.ledger.private_record(id)?;
            let record_type = committed.and_then(|committed| committed.record.record_type);
            Ok(record_type.is_some_and(|name| shareable.contains(&name)))
        })
    }

    /// Whether [`Self::omits`] may search the index for shares of this type. It never does at the
    /// caller's own nodes, because any member can share a record.
    pub(super) fn depends_on_shares(
        &self,
        state: &SharedReader,
        record_type: &Name,
    ) -> Result<bool> {
        Ok(self.omission == Some(Omission::Elsewhere) && Scope::exists_for(state, record_type)?)
    }

    /// Reads these records as they were at a moment.
    pub fn read<T>(
        &self,
        reader: &Reader<'_>,
        moment: Moment,
        read: impl FnOnce(&View<'_>) -> Result<T>,
    ) -> Result<T> {
        let LocalNode { state, registry, vault, .. } = reader.node;
        let holdings = matches!(self.omission, None | Some(Omission::KeysOnly)).then(|| {
            Holdings::new(state, reader.index.contents(), reader.organisation(), registry)
                .with_books(vault.books())
        });
        let private = holdings.as_ref();

        let mut answer =
            read(&View { reader: state, registry, moment, private, holders: &self.holders });
        if let Err(Error::Problem(problem)) = &mut answer
            && problem.detail == PrivateRefused::NotHere.to_string()
            && let Some(id) = reader.index.take_missed()
            && let Some(cause) = explain(reader, &id)?
        {
            problem.detail.clone_from(&cause.message);
            problem.errors = vec![cause];
        }
        answer
    }

    /// Logs that the caller reads a revision, if that is private.
    pub fn log(&self, reader: &Reader<'_>, found: &ViewedRecord) {
        if self.shows_private()
            && let Some(private) = &found.private
        {
            (reader.log)(&private.entry.content().record);
        }
    }

    pub fn show(&self, reader: &Reader<'_>, found: ViewedRecord) -> Record {
        self.log(reader, &found);
        found.into()
    }
}

/// Whether an organisation may have private records of one of these types. This uses only public
/// facts.
pub fn may_have_private<'a>(
    (reader, registry): (&SharedReader, &Registry),
    types: impl IntoIterator<Item = &'a Name>,
    own: &Name,
) -> Result<bool, HoldingsError> {
    for name in types {
        if advice::may_have_private(reader, registry, name, own)? {
            return Ok(true);
        }
    }
    Ok(false)
}

//! Which records a request means: the public ones, those of some holders, or all that the caller
//! may read here.

use std::collections::BTreeSet;

use minidlt_logic::access::AccessRefusal;
use minidlt_protocol::{
    advice::{self, RecordView, ViewedRecord},
    contract::SharedReader,
    keyed::Moment,
    limits::MAX_HOLDERS,
    private::PrivateRefused,
    private_keyed::{Holdings, HoldingsError, Scope},
    registry::{KeyRules, Registry},
    types::{Height, Identity, Name},
};
use minidlt_services::private_records::Access;
use minidlt_storage::vault::IndexedContents;
use minidlt_wire::Record;

use crate::{
    State,
    routes::{gaps::explain, shares::may_have_share, whole::is_served_elsewhere},
    server::{parameters::part, problem::Problem},
};

pub type View<'a> = RecordView<'a, SharedReader>;

#[derive(Default)]
pub struct Selection {
    /// `None`: only public records.
    pub access: Option<Access>,
    /// In order, with the caller's organisation. Empty if the request names none.
    pub holders: Vec<Name>,
    /// The caller's organisation, if it asked for private records that this node does not show it.
    denied: Option<Name>,
    /// Whether they are denied because only other nodes show them.
    is_elsewhere: bool,
    /// Whether it has only public records because the request did not ask for private ones.
    is_public_by_default: bool,
    /// The caller's organisation, if its private keys are compared although it is shown no record.
    keys_of: Option<Name>,
}

/// The names in the parameter `holders`.
pub fn named(holders: Option<&str>) -> Result<Vec<Name>, Problem> {
    holders.into_iter().flat_map(|text| text.split(',')).map(|name| part("holders", name)).collect()
}

/// Adds the caller's organisation, unless nobody is named.
pub fn with_own(caller: &Identity, named: Vec<Name>) -> Result<Vec<Name>, Problem> {
    let own = named.first().map(|_| caller.organisation.clone());
    let holders: BTreeSet<Name> = named.into_iter().chain(own).collect();
    if holders.len() > MAX_HOLDERS {
        return Err(Problem::bad_request(format!(
            "{} holders; a record has at most {MAX_HOLDERS}",
            holders.len()
        )));
    }
    Ok(holders.into_iter().collect::<Vec<_>>())
}

impl Selection {
    /// A caller who may not read private records here gets the public ones, and is refused if there
    /// can be none.
    pub fn new(
        state: &State,
        caller: &Identity,
        record_type: &Name,
        named: Vec<Name>,
        private: Option<bool>,
    ) -> Result<Self, Problem> {
        let registry = state.api.members.registry();
        let rules = registry.record_types.get(record_type).and_then(|found| found.keyed.as_ref());
        let access = match private {
            Some(false) if named.is_empty() => None,
            Some(false) => {
                return Err(Problem::bad_request("holders with private=false: give one of them"));
            }
            _ if !named.is_empty() || rules.is_some_and(KeyRules::is_all_private) => {
                Some(state.private.access(caller)?)
            }
            Some(true) => state.private.access(caller).ok(),
            None => None,
        };
        let denied =
            (private == Some(true) && access.is_none()).then(|| caller.organisation.clone());
        let is_elsewhere = denied.is_some() && is_served_elsewhere(state, caller);
        let is_public_by_default = private.is_none() && access.is_none();
        let holders = with_own(caller, named)?;
        Ok(Self { access, holders, denied, is_elsewhere, is_public_by_default, keys_of: None })
    }

    /// All that the caller may read here, of any type.
    pub fn readable(state: &State, caller: &Identity) -> Self {
        let access = state.private.access(caller).ok();
        Self {
            denied: access.is_none().then(|| caller.organisation.clone()),
            is_elsewhere: is_served_elsewhere(state, caller),
            is_public_by_default: false,
            access,
            holders: Vec::new(),
            keys_of: None,
        }
    }

    /// Lets a comparison of public rows find the keys of the organisation's private records. That
    /// also serves a user who may not read these, or any member could stop that user's loads by
    /// sending one.
    pub fn include_keys(&mut self, state: &State, caller: &Identity) {
        match state.private.access(caller) {
            Ok(access) => self.access = Some(access),
            Err(AccessRefusal::Role(_)) => self.keys_of = Some(caller.organisation.clone()),
            Err(AccessRefusal::OtherOrganisation(_)) => {}
        }
    }

    /// Whether the caller asked for private records in vain, and may have some of these types.
    pub fn hides<'a>(
        &self,
        view: &View<'_>,
        types: impl IntoIterator<Item = &'a Name>,
    ) -> Result<bool, HoldingsError> {
        self.denied
            .as_ref()
            .map_or(Ok(false), |own| may_have_private((view.reader, view.registry), types, own))
    }

    /// Why a record of this type that was not found may be a private one, as the end of a sentence.
    pub fn hint(&self, view: &View<'_>, record_type: &Name) -> Result<&'static str, HoldingsError> {
        if self.hides(view, [record_type])? || self.depends_on_shares(view.reader, record_type)? {
            return Ok("; this node does not show you private records");
        }
        if self.is_public_by_default && Scope::exists_for(view.reader, record_type)? {
            return Ok(" among the public records; add private=true to search private ones, too");
        }
        if view.registry.privacy(record_type).is_some() {
            return Ok("; it may be private to other organisations, or purged");
        }
        Ok("")
    }

    /// Whether a list of these types, as of the block `height`, may lack private records: those
    /// that it [hides](Self::hides), or that were shared with the caller's organisation.
    pub fn omits<'a>(
        &self,
        state: &State,
        view: &View<'_>,
        types: impl IntoIterator<Item = &'a Name>,
        height: Height,
    ) -> Result<bool, Problem> {
        let Some(own) = &self.denied else { return Ok(false) };

        let mut shareable = BTreeSet::new();
        for name in types {
            if self.hides(view, [name])? {
                return Ok(true);
            }
            if self.depends_on_shares(view.reader, name)? {
                shareable.insert(name.clone());
            }
        }
        if shareable.is_empty() {
            return Ok(false);
        }

        may_have_share(state, own, Height::GENESIS, height, |id| {
            let committed = state.api.ledger.private_record(id)?;
            let record_type = committed.and_then(|committed| committed.record.record_type);
            Ok(record_type.is_some_and(|name| shareable.contains(&name)))
        })
    }

    /// Whether [`Self::omits`] may search the index for shares of this type. It never does at the
    /// caller's own nodes, because any member can share a record.
    pub fn depends_on_shares(
        &self,
        reader: &SharedReader,
        record_type: &Name,
    ) -> Result<bool, HoldingsError> {
        Ok(self.is_elsewhere && Scope::exists_for(reader, record_type)?)
    }

    /// Reads these records as they were at a moment. `read` gets the vault's contents if private
    /// records count.
    pub fn read<T>(
        &self,
        state: &State,
        moment: Moment,
        read: impl FnOnce(&View<'_>, Option<&IndexedContents<'_>>) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        let reader = &state.api.ledger.state();
        let registry = &*state.api.members.registry();
        let own = self.access.as_ref().map(|access| access.view().organisation);
        let own = own.or(self.keys_of.as_ref());
        let contents = own.map(|own| state.api.vault.contents(own, reader));
        let holdings = own.zip(contents.as_ref()).map(|(own, contents)| {
            Holdings::new(reader, contents, own, registry).with_books(&state.api.vault.books)
        });
        let view =
            View { reader, registry, moment, private: holdings.as_ref(), holders: &self.holders };
        let mut answer = read(&view, contents.as_ref());
        if let Err(problem) = &mut answer
            && problem.body.detail == PrivateRefused::NotHere.to_string()
            && let Some((own, id)) =
                own.zip(contents.as_ref().and_then(IndexedContents::take_missed))
            && let Some(cause) = explain(state, &id, own)?
        {
            problem.body.detail.clone_from(&cause.message);
            problem.body.errors = vec![cause];
        }
        answer
    }

    /// Logs that the caller reads a private revision, if the operator wants that.
    pub fn log(&self, found: &ViewedRecord) {
        if let Some((access, private)) = self.access.as_ref().zip(found.private.as_ref()) {
            access.log(&private.entry.content().record);
        }
    }

    pub fn show(&self, found: ViewedRecord) -> Record {
        self.log(&found);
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

pub fn listed(holders: &[Name]) -> String {
    holders.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}

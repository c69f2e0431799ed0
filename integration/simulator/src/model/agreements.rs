//! What each organisation has accepted: later additions to private types, and the policy for purges.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize as _;
use serde_json::Value;

use super::{
    definitions::{Definitions, Privacy},
    fields::Fields,
    members::{Member, Org, Role},
    policy::Policy,
};

#[derive(Debug, Clone, Default)]
pub struct Agreements {
    /// The members, each with the organisation that serves it.
    pub hosts: BTreeMap<Org, Org>,
    /// By type, the holders and readers that were added later, each with who has accepted it.
    pub(super) additions: BTreeMap<String, BTreeMap<String, BTreeSet<Org>>>,
    pub purge_policy: Option<Policy>,
    pub(super) purge_revision: u64,
    /// The roles of each user whose roles have changed.
    pub(super) roles: BTreeMap<String, Vec<String>>,
}

impl Agreements {
    pub fn is_addition(&self, record_type: &str, entry: &str) -> bool {
        self.additions.get(record_type).is_some_and(|added| added.contains_key(entry))
    }

    /// Whether an entry of a type gives a record with these holders to the organisation that it names.
    pub fn applies(&self, record_type: &str, entry: &str, named: Org, holders: &[Org]) -> bool {
        let Some(accepted) = self.additions.get(record_type).and_then(|added| added.get(entry)) else { return true };
        holders.iter().all(|holder| *holder == named || accepted.contains(holder) || !self.hosts.contains_key(holder))
    }

    /// Whether these signatures are an organisation's consent to a purge.
    pub fn consents_to_purge(&self, organisation: Org, signers: &[Member]) -> bool {
        let admin = organisation.member(Role::Admin);
        let role = format!("accepts-purge-{}", self.purge_revision);
        let has_accepted = self.roles.get(&admin.to_string()).is_some_and(|roles| roles.contains(&role));
        let people = Vec::from_iter(signers.iter().copied().filter(|signer| signer.role != Role::Peer));
        signers.contains(&admin) || (has_accepted && self.meets_purge_policy(&people) == Some(true))
    }

    /// `None` if there is none.
    pub fn meets_purge_policy(&self, signers: &[Member]) -> Option<bool> {
        Some(self.purge_policy.as_ref()?.is_met(signers, &Fields::default()))
    }

    /// `definitions` are those before the change.
    pub(super) fn observe(&mut self, change: &Value, signers: &[Member], definitions: &Definitions) -> Option<()> {
        let (kind, change) = change.as_object()?.iter().next()?;
        let name = change["name"].as_str().unwrap_or_default();
        let is_signed_by = |organisation: &Org| signers.contains(&organisation.member(Role::Admin));
        match kind.as_str() {
            "set_record_type" => {
                let after = Privacy::deserialize(&change["keyed"]["private"]).ok()?;
                self.note_additions(name, definitions.types.get(name)?.keyed.private.as_ref(), &after);
            }
            "accept_record_type" => {
                let organisation = Org::of(change["organisation"].as_str()?).filter(is_signed_by)?;
                for entry in ["holders", "readers"].iter().filter_map(|list| change[list].as_array()).flatten() {
                    if let Some(accepted) = self.additions.get_mut(name)?.get_mut(entry.as_str()?) {
                        accepted.insert(organisation);
                    }
                }
            }
            "set_policy" if name == "private.purge" => {
                self.purge_policy = Policy::deserialize(&change["policy"]).ok();
                self.purge_revision = change["revision"].as_u64().map_or(0, |replaced| replaced + 1);
            }
            "change_user" => {
                let user = &change["user"];
                let organisation = Org::of(user["organisation"].as_str()?).filter(is_signed_by)?;
                self.roles.insert(
                    format!("{}@{organisation}", user["name"].as_str()?),
                    Vec::deserialize(&change["roles"]).ok()?,
                );
            }
            _ => {}
        }
        Some(())
    }

    fn note_additions(&mut self, record_type: &str, before: Option<&Privacy>, after: &Privacy) {
        // The fields with which a type first becomes private need no acceptance.
        let was_holder = |entry: &&String| before.map_or(entry.starts_with('/'), |old| old.holders.contains(entry));
        let was_reader = |reader: &&Org| before.is_some_and(|old| old.readers.contains(reader));
        let holders = after.holders.iter().filter(|entry| !was_holder(entry)).cloned();
        let readers = after.readers.iter().filter(|reader| !was_reader(reader)).map(Org::to_string);
        let added = holders.chain(readers).map(|entry| (entry, BTreeSet::new()));
        self.additions.entry(record_type.into()).or_default().extend(added);
    }
}

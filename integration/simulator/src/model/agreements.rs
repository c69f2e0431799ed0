//! What each organisation has accepted: later additions to private types, and the policy for
//! purges.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize as _;
use serde_json::Value;

use super::{
    definitions::{Definitions, Privacy, RecordType},
    fields::Fields,
    members::{Member, Org, Role},
    policy::Policy,
};

/// The holders and readers that were added to a type later, each with who has accepted it.
type Additions = BTreeMap<String, BTreeSet<Org>>;

#[derive(Debug, Clone, Default)]
pub struct Agreements {
    /// The members, each with the organisation that serves it.
    pub hosts: BTreeMap<Org, Org>,
    /// By type.
    pub(super) additions: BTreeMap<String, Additions>,
    /// By type and version, as they were when that was last changed.
    pub(super) earlier_additions: BTreeMap<String, BTreeMap<u64, Additions>>,
    pub purge_policy: Option<Policy>,
    pub(super) purge_revision: u64,
    /// The roles of each user whose roles have changed.
    pub(super) roles: BTreeMap<String, Vec<String>>,
}

impl Agreements {
    /// Those for the holders that a version names. One that a later version drops and adds again is
    /// no addition here.
    pub fn under(&self, record_type: &str, version: &RecordType) -> Self {
        let mut agreements = self.clone();
        let versions =
            self.earlier_additions.get(record_type).filter(|_| version.keyed.private.is_some());
        if let Some((_, earlier)) =
            versions.and_then(|versions| versions.range(version.version..).next())
        {
            let additions = agreements.additions.entry(record_type.into()).or_default();
            additions.retain(|entry, _| earlier.contains_key(entry));
            additions.iter_mut().for_each(|(entry, accepted)| accepted.extend(&earlier[entry]));
        }
        agreements
    }

    pub fn is_addition(&self, record_type: &str, entry: &str) -> bool {
        self.additions.get(record_type).is_some_and(|added| added.contains_key(entry))
    }

    /// Whether an entry of a type gives a record with these holders to the organisation that it
    /// names.
    pub fn applies(&self, record_type: &str, entry: &str, named: Org, holders: &[Org]) -> bool {
        let Some(accepted) = self.additions.get(record_type).and_then(|added| added.get(entry))
        else {
            return true;
        };
        holders.iter().all(|holder| {
            *holder == named || accepted.contains(holder) || !self.hosts.contains_key(holder)
        })
    }

    /// Whether these signatures are an organisation's consent to a purge.
    pub fn consents_to_purge(&self, organisation: Org, signers: &[Member]) -> bool {
        let admin = organisation.member(Role::Admin);
        let role = format!("accepts-purge-{}", self.purge_revision);
        let has_accepted =
            self.roles.get(&admin.to_string()).is_some_and(|roles| roles.contains(&role));
        let people: Vec<_> =
            signers.iter().copied().filter(|signer| signer.role != Role::Peer).collect();
        signers.contains(&admin) || (has_accepted && self.meets_purge_policy(&people) == Some(true))
    }

    /// `None` if there is none.
    pub fn meets_purge_policy(&self, signers: &[Member]) -> Option<bool> {
        Some(self.purge_policy.as_ref()?.is_met(signers, &Fields::default()))
    }

    /// `definitions` are those before the change.
    pub(super) fn observe(
        &mut self,
        kind: &str,
        change: &Value,
        signers: &[Member],
        definitions: &Definitions,
    ) -> Option<()> {
        let name = change["name"].as_str().unwrap_or_default();
        let is_signed_by = |organisation: &Org| signers.contains(&organisation.member(Role::Admin));
        match kind {
            "set_record_type" => {
                let after = Privacy::deserialize(&change["keyed"]["private"]).ok()?;
                let before = definitions.types.get(name)?;
                if definitions.is_versioned(name) {
                    let additions = self.additions.get(name).cloned().unwrap_or_default();
                    self.earlier_additions
                        .entry(name.into())
                        .or_default()
                        .insert(before.version, additions);
                }
                self.note_additions(name, before.keyed.private.as_ref(), &after);
            }
            "accept_record_type" => {
                let organisation =
                    Org::of(change["organisation"].as_str()?).filter(is_signed_by)?;
                for entry in ["holders", "readers"]
                    .iter()
                    .filter_map(|list| change[list].as_array())
                    .flatten()
                {
                    if let Some(accepted) = self.additions.get_mut(name)?.get_mut(entry.as_str()?) {
                        accepted.insert(organisation);
                    }
                }
            }
            "set_policy" if name == "private.purge" => {
                self.purge_policy = Policy::deserialize(&change["policy"]).ok();
                self.purge_revision =
                    change["revision"].as_u64().map_or(0, |replaced| replaced + 1);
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

    /// Notes what the admins who sign a change accept by that, and what a new member accepts.
    pub(super) fn observe_acceptances(&mut self, change: &Value, signers: &[Member]) {
        let request = &change["join"]["request"];
        if let Some(newcomer) = request["organisation"].as_str().and_then(Org::of) {
            self.accept_all(&request["accepts"], newcomer);
        }

        for admin in signers.iter().filter(|signer| signer.role == Role::Admin) {
            self.accept_all(&change["set_definitions"]["accepts"], admin.organisation);
        }
    }

    fn accept_all(&mut self, acceptances: &Value, organisation: Org) {
        for acceptance in acceptances.as_array().into_iter().flatten() {
            let name = acceptance["name"].as_str().unwrap_or_default();
            let Some(additions) = self.additions.get_mut(name) else { continue };

            let lists = ["holders", "readers"].map(|list| acceptance[list].as_array());
            for entry in lists.into_iter().flatten().flatten().filter_map(Value::as_str) {
                if let Some(accepted) = additions.get_mut(entry) {
                    accepted.insert(organisation);
                }
            }
        }
    }

    fn note_additions(&mut self, record_type: &str, before: Option<&Privacy>, after: &Privacy) {
        // The fields with which a type first becomes private need no acceptance.
        let was_holder = |entry: &&String| {
            before.map_or(entry.starts_with('/'), |old| old.holders.contains(entry))
        };
        let was_reader = |reader: &&Org| before.is_some_and(|old| old.readers.contains(reader));
        let holders = after.holders.iter().filter(|entry| !was_holder(entry)).cloned();
        let readers = after.readers.iter().filter(|reader| !was_reader(reader)).map(Org::to_string);
        let added = holders.chain(readers).map(|entry| (entry, BTreeSet::new()));
        self.additions.entry(record_type.into()).or_default().extend(added);
    }
}

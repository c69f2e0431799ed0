//! What differs between a folder and a network, and stays so when the folder is applied.

use std::collections::BTreeSet;

use minidlt_config::network::NetworkFile;
use minidlt_protocol::{
    registry::{MemberStatus, Registry},
    types::{Identity, Name},
};

use crate::{
    export::{active_host, is_own_policy, user_names},
    folder::Application,
};

/// Most names that are shown for one kind of difference.
const SHOWN_NAMES: usize = 5;

/// One line for each kind of difference.
#[derive(Default)]
struct Remainder(Vec<String>);

impl Application {
    /// Describes the differences that no [plan](Self::plan) removes. Nodes are not compared.
    pub fn remainder(&self, registry: &Registry) -> Vec<String> {
        let mut remainder = Remainder::default();
        let listed = &self.network.value;
        remainder.add_definitions(listed, registry);
        remainder.add_organisations(listed, registry);
        remainder.add_users(listed, registry);

        if let Some(rules) = listed.rules
            && rules != registry.rules
        {
            let in_force = registry.rules;
            remainder.0.push(format!(
                "the rules: version {rules} in the folder, and {in_force} on the network"
            ));
        }
        remainder.0
    }
}

impl Remainder {
    fn add_definitions(&mut self, listed: &NetworkFile, registry: &Registry) {
        let books = registry.books.keys().filter(|name| !listed.books.contains_key(*name));
        self.add("books that are only on the network", books);

        let mut unlisted = Vec::new();
        let mut inactive = Vec::new();
        for (name, record_type) in &registry.record_types {
            let is_listed = listed.record_types.contains_key(name);
            if is_listed && !record_type.standing.is_active() {
                inactive.push(name);
            }
            if !is_listed && record_type.standing != MemberStatus::Revoked {
                unlisted.push(name);
            }
        }
        self.add("record types that are only on the network", unlisted);
        self.add("record types that are suspended or revoked", inactive);

        let mut policies = Vec::new();
        for (name, entry) in &registry.policies {
            if is_own_policy(name, &entry.policy) && !listed.policies.contains_key(name) {
                policies.push(name);
            }
        }
        self.add("policies that are only on the network", policies);
    }

    fn add_organisations(&mut self, listed: &NetworkFile, registry: &Registry) {
        // A folder that is only applied need not list members.
        if listed.organisations.is_empty() {
            return;
        }

        let in_folder: BTreeSet<&Name> = listed.organisations.iter().collect();
        let on_network: BTreeSet<&Name> = registry.active_organisations().collect();
        self.add("members that are only in the folder", in_folder.difference(&on_network));
        self.add("members that are only on the network", on_network.difference(&in_folder));

        let mut other_hosts = Vec::new();
        for name in in_folder.intersection(&on_network) {
            if listed.host_of(name) != active_host(name, registry) {
                other_hosts.push(name);
            }
        }
        self.add("members that are hosted differently", other_hosts);
    }

    fn add_users(&mut self, listed: &NetworkFile, registry: &Registry) {
        let mut in_folder = listed.user_roles();
        if in_folder.is_empty() {
            return;
        }

        let mut only_on_network = Vec::new();
        let mut other_roles = Vec::new();
        for (identity, exported_name) in user_names(registry) {
            // An export gives namesakes a number.
            let roles = in_folder.remove(identity).or_else(|| {
                let name = exported_name.parse().ok()?;
                in_folder.remove(&Identity::new(name, identity.organisation.clone()))
            });
            match roles {
                None => only_on_network.push(identity),
                Some(roles) if *roles != registry.users[identity].roles => {
                    other_roles.push(identity);
                }
                Some(_) => {}
            }
        }

        self.add("users that are only in the folder", in_folder.keys());
        self.add("users that are only on the network", only_on_network);
        self.add("users with other roles", other_roles);
    }

    fn add(&mut self, kind: &str, names: impl IntoIterator<Item = impl ToString>) {
        let mut names: Vec<_> = names.into_iter().map(|name| name.to_string()).collect();
        if names.is_empty() {
            return;
        }

        if names.len() > SHOWN_NAMES {
            let rest = names.split_off(SHOWN_NAMES);
            names.push(format!("and {} more", rest.len()));
        }
        self.0.push(format!("{kind}: {}", names.join(", ")));
    }
}

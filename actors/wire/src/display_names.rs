//! Display names: what users are called. They are not on the chain.

use minidlt_protocol::{display_names::DisplayName, types::Identity};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Endpoint, ProblemKind, tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let endpoints = [
        Endpoint::new("listDisplayNames", "GET /v1/display-names", "What users are called")
            .details(
                "Names are not on the chain, and nothing proves them. Show each beside its \
                 identity.",
            )
            .answers::<DisplayNames>(200, "The users of all organisations who have one."),
        Endpoint::new(
            "setDisplayName",
            "PUT /v1/users/{user}/display-name",
            "Set or erase a user's display name",
        )
        .details("For the user and the admins of its organisation, at a node of that organisation.")
        .variable::<String>("`NAME@ORGANISATION`.")
        .takes::<NewDisplayName>()
        .answers::<NewDisplayName>(200, "It is on this node's disk, and on its way to the others.")
        .problems([ProblemKind::NotFound]),
    ];
    tagged("registry", endpoints)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct DisplayNames {
    pub display_names: Vec<NamedUser>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct NamedUser {
    pub user: Identity,
    pub display_name: DisplayName,
}

impl DisplayNames {
    pub fn of(&self, user: &Identity) -> Option<&DisplayName> {
        self.display_names.iter().find(|one| one.user == *user).map(|one| &one.display_name)
    }

    /// A member for people: `Jörg Müller (joerg@Bank)`, or the identity alone.
    pub fn show(&self, member: &Identity) -> String {
        self.of(member).map_or_else(|| member.to_string(), |name| name.beside(member))
    }
}

#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDisplayName {
    /// Up to 100 characters of any script, without `@` and without control or invisible ones. Empty
    /// to erase it.
    pub display_name: String,
}

//! The signers of a call, as a contract reads them: JSON text.

use minidlt_core::types::{Identity, Name};
use minidlt_rules::registry::{Registry, SignerRole};
use serde::Serialize;

/// A signer, as a contract reads it. Fields are in alphabetical order, as in all JSON that
/// contracts get.
#[derive(Serialize)]
struct Member<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    endorsers: Option<Vec<Member<'a>>>,
    identity: String,
    name: &'a Name,
    organisation: &'a Name,
    roles: Vec<SignerRole>,
}

impl<'a> Member<'a> {
    fn of(who: &'a Identity, registry: &Registry) -> Self {
        let Identity { name, organisation } = who;
        Self {
            endorsers: None,
            identity: who.to_string(),
            name,
            organisation,
            roles: registry.roles_of(who).collect(),
        }
    }
}

/// The caller as JSON text: the author, which is the first signer, with the endorsers.
pub fn caller(signers: &[Identity], registry: &Registry) -> String {
    let Some((author, endorsers)) = signers.split_first() else { return "{}".to_owned() };
    let endorsers = endorsers.iter().map(|who| Member::of(who, registry)).collect();
    let caller = Member { endorsers: Some(endorsers), ..Member::of(author, registry) };
    serde_json::to_string(&caller).expect("names and lists of them are JSON")
}

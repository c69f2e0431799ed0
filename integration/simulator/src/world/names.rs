//! Translates between the model's values and the ledger's.

use minidlt_protocol::types::{Identity, Name};
use minidlt_sandbox::{Error, Result};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;

use crate::model::{Member, Org, Role};

/// The ledger's value with the same JSON.
pub fn convert<T: DeserializeOwned>(value: impl Serialize) -> Result<T> {
    serde_json::from_value(json!(value)).map_err(|error| Error::refusal("bad-request", error))
}

impl Org {
    pub fn name(self) -> Name {
        self.as_str().parse().expect("it has only letters")
    }
}

impl Member {
    pub fn identity(self) -> Identity {
        Identity::new(
            self.role.member_name().parse().expect("it has only letters"),
            self.organisation.name(),
        )
    }

    pub fn of(identity: &Identity) -> Option<Self> {
        let role =
            Role::ALL.into_iter().find(|role| role.member_name() == identity.name.as_str())?;
        Some(Org::of(identity.organisation.as_str())?.member(role))
    }
}

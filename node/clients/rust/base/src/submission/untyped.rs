//! Recognises the records of a private type whose user has forgotten to name the type.

use std::{collections::BTreeSet, time::Duration};

use minidlt_client_core::publication::{has_field, resembles};
use minidlt_import::Fields;
use minidlt_protocol::{registry::KeyRules, types::Name};
use serde_json::Value;

use crate::{
    api::record_types::{existing_type, fields},
    transport::node::NodeClient,
};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// The active private types of a ledger.
#[derive(Default)]
pub struct PrivateTypes(Vec<PrivateType>);

struct PrivateType {
    name: Name,
    rules: KeyRules,
    /// `None` if the node has not given the schema in time. Only exact names then count.
    fields: Option<Fields>,
}

impl PrivateTypes {
    /// Reads the types from a node. There are none if it does not answer, because records can be
    /// signed offline.
    pub async fn fetch(node: &NodeClient) -> Self {
        let listed = node.within(LOOKUP_TIMEOUT, node.record_types()).await.unwrap_or_default();

        let mut types = Vec::new();
        for listed_type in listed {
            let Some(rules) = listed_type.keyed else { continue };
            if rules.private.is_none() {
                continue;
            }

            let name = listed_type.name;
            let definition = node.within(LOOKUP_TIMEOUT, existing_type(node, &name)).await;
            types.push(PrivateType { name, rules, fields: definition.as_ref().ok().map(fields) });
        }
        Self(types)
    }

    /// Returns the first type that a record resembles. Its names may be the headings of a table.
    pub fn lookalike(&self, record: &Value) -> Option<&Name> {
        let found = self.0.iter().find(|private_type| private_type.resembles(record))?;
        Some(&found.name)
    }
}

impl PrivateType {
    fn resembles(&self, record: &Value) -> bool {
        let headings = record.as_object().into_iter().flat_map(|record| record.keys());
        let columns: BTreeSet<String> =
            headings.filter_map(|heading| self.fields.as_ref()?.of_heading(heading)).collect();

        resembles(&self.rules, |field| columns.contains(field) || has_field(record, field))
    }
}

//! The record types and books with which a network begins.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Genesis, GenesisError};
use minidlt_core::{
    content::Content,
    limits::MAX_RECORD_TYPES,
    private::is_false,
    types::{Name, RulesVersion, Timestamp},
};
use minidlt_rules::{
    governance::SetRecordType,
    registry::{Check, KeyRules, MAX_BOOKS, Policy, RecordType, Registry},
    schema::{Schema, SchemaError},
};

/// A record type in a genesis. The fields are those of `set_record_type`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TypeDefinition {
    pub schema: Content,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyed: Option<KeyRules>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub indexes: Vec<String>,
    #[serde(default, skip_serializing_if = "is_false")]
    pub tally: bool,
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "minidlt_rules::optional::filled"
    )]
    pub checks: Vec<Check>,
}

impl TypeDefinition {
    /// The change that creates it.
    pub fn into_change(self, name: Name) -> SetRecordType {
        let Self { schema, policy, keyed, indexes, tally, checks } = self;
        SetRecordType {
            name,
            revision: None,
            schema,
            policy,
            standing: None,
            keyed,
            indexes,
            tally,
            checks,
        }
    }

    pub fn compile(&self) -> Result<RecordType, SchemaError> {
        let Self { schema, policy, keyed, indexes, tally, checks } = self.clone();
        let tally = tally || keyed.as_ref().is_some_and(KeyRules::has_readers);
        let tally_since = tally.then_some(Timestamp::from_millis(0));
        Ok(RecordType {
            policy,
            keyed,
            indexes,
            tally_since,
            checks,
            ..RecordType::new(Schema::compile(&schema)?)
        })
    }
}

impl Genesis {
    pub(super) fn check_books(&self, registry: &Registry) -> Result<(), GenesisError> {
        if self.books.len() > MAX_BOOKS {
            return Err(GenesisError::TooMany {
                list: "books",
                count: self.books.len(),
                limit: MAX_BOOKS,
            });
        }
        self.books.iter().try_for_each(|(name, book)| {
            let wrong = |reason: &dyn ToString| GenesisError::Book {
                name: name.clone(),
                reason: reason.to_string(),
            };
            let is_new = book.revision == 0 && book.closed_through.is_none();
            if !self.rules.has_books() || self.predecessor.is_some() || !is_new {
                return Err(wrong(
                    &"a genesis lists only the new books of a new network, from 'rules: 4' on",
                ));
            }
            book.check_definition(name, registry).map_err(|error| wrong(&error))?;
            book.check_policy(registry).map_err(|error| wrong(&format_args!("issue: {error}")))
        })
    }

    pub(super) fn check_record_types(&self, registry: &Registry) -> Result<(), GenesisError> {
        let count = self.record_types.len();
        if count > MAX_RECORD_TYPES {
            return Err(GenesisError::TooMany {
                list: "record_types",
                count,
                limit: MAX_RECORD_TYPES,
            });
        }
        self.record_types.iter().try_for_each(|(name, definition)| {
            let wrong = |reason: &dyn ToString| GenesisError::RecordType {
                name: name.clone(),
                reason: reason.to_string(),
            };
            if !self.rules.has_keyed_records() {
                return Err(wrong(&format_args!(
                    "a genesis has types from 'rules: {}' on",
                    RulesVersion::first_with(RulesVersion::has_keyed_records)
                )));
            }
            if let Some(privacy) =
                definition.keyed.as_ref().and_then(|rules| rules.private.as_ref())
            {
                if !self.rules.has_private_types() {
                    return Err(wrong(&format_args!(
                        "a type has 'private' from 'rules: {}' on",
                        RulesVersion::first_with(RulesVersion::has_private_types)
                    )));
                }
                if *privacy != privacy.as_written() {
                    return Err(wrong(
                        &"the ledger sets 'converted' and 'accepted'; leave them out",
                    ));
                }
            }
            if !self.rules.has_checks()
                && registry.record_types.get(name).is_some_and(RecordType::has_checks)
            {
                return Err(wrong(&format_args!(
                    "a type has 'checks' from 'rules: {}' on",
                    RulesVersion::first_with(RulesVersion::has_checks)
                )));
            }
            if !self.rules.has_books()
                && definition.keyed.as_ref().is_some_and(KeyRules::uses_books)
            {
                return Err(wrong(&format_args!(
                    "a type has 'moves' from 'rules: {}' on",
                    RulesVersion::first_with(RulesVersion::has_books)
                )));
            }
            if definition.keyed.as_ref().is_some_and(|keyed| !keyed.is_allowed_by(self.rules)) {
                let since = RulesVersion::first_with(RulesVersion::has_step_documents);
                return Err(wrong(&format_args!(
                    "a step has 'documents' from 'rules: {since}' on"
                )));
            }
            if self.predecessor.is_some() {
                return Err(wrong(
                    &"a recovery genesis has its types in the state that it carries on",
                ));
            }
            let compiled = Schema::compile_by(&definition.schema, self.rules)
                .and_then(|_| definition.compile());
            let record_type =
                compiled.map_err(|error| wrong(&format_args!("the schema: {error}")))?;
            record_type
                .check_definition(name, registry)
                .map_err(|error| wrong(&record_type.explain(&error)))?;
            record_type
                .validate_new_checks(name, &registry.record_types, self.rules)
                .map_err(|error| wrong(&error))?;
            let held = record_type.policies().try_for_each(|policy| policy.check_roles(registry));
            held.and_then(|()| record_type.check_policies(registry))
                .map_err(|error| wrong(&format_args!("a policy: {error}")))
        })
    }
}

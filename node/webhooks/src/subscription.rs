//! Which events a receiver wants.

use std::slice;

use minidlt_import::Fields;
use minidlt_protocol::{
    books::{Transfer, organisation_of},
    keyed::Edit,
    private::PrivateRecord,
    registry::{EntryKey, RecordType},
    transaction::Content,
    types::Name,
    values::Formats,
};
use minidlt_wire::{
    conditions::{ConditionError, Filter, apply_formats, apply_type, field_name, meets},
    limits::CONDITIONS,
};
use serde::Deserialize;
use serde_json::json;

use super::{
    controls::{ControlChange, includes},
    event::{AMENDED, CLOSED, CONTROL, CREATED, EMITTED, Fact, KINDS, MOVED, PRIVATE, STEP},
};

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an entry of `events`, such as {event: proposal}")]
struct Entry {
    event: String,
    #[serde(rename = "type")]
    record_type: Option<Name>,
    #[serde(rename = "where")]
    conditions: Option<Conditions>,
    changed: Option<String>,
    contract: Option<Name>,
    name: Option<Name>,
    book: Option<Name>,
    account: Option<String>,
    asset: Option<String>,
    #[serde(default)]
    private: bool,
}

#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "where: a list of conditions is expected, such as [status:eq:received]"
)]
enum Conditions {
    One(String),
    List(Vec<String>),
}

#[derive(Deserialize)]
#[serde(try_from = "Entry")]
pub struct Subscription {
    /// A kind of event, or its part before the dot.
    event: String,
    filter: Filter,
    /// Only amendments that change this field. For the field of a type's states, these are its
    /// steps.
    changed: Option<String>,
    contract: Option<Name>,
    /// Of the contract's event.
    name: Option<Name>,
    book: Option<Name>,
    /// An organisation includes its sub-accounts.
    account: Option<String>,
    asset: Option<String>,
    /// Whether events of records, balances or controls include private ones, with their content.
    pub private: bool,
}

impl TryFrom<Entry> for Subscription {
    type Error = String;

    fn try_from(
        Entry {
            event,
            record_type,
            conditions,
            changed,
            contract,
            name,
            book,
            account,
            asset,
            private,
        }: Entry,
    ) -> Result<Self, String> {
        if !KINDS.iter().any(|kind| covers(&event, kind)) {
            return Err(format!(
                "event: one of {} is expected, or its part before the dot",
                KINDS.join(", ")
            ));
        }
        let conditions = match conditions {
            None => Vec::new(),
            Some(Conditions::One(one)) => vec![one],
            Some(Conditions::List(all)) => all,
        };
        let is_like = |kind: &str| family(&event) == family(kind);
        let is_of_account = is_like(MOVED) || is_like(CONTROL);
        let misplaced = [
            (
                "type",
                record_type.is_some()
                    && !is_like(CREATED)
                    && !is_of_account
                    && !covers(&event, PRIVATE)
                    && !is_like(STEP),
            ),
            ("where", !conditions.is_empty() && !is_like(CREATED)),
            ("private", private && !is_like(CREATED) && !is_of_account && !is_like(STEP)),
            ("changed", changed.is_some() && event != AMENDED),
            ("contract", contract.is_some() && !is_like(EMITTED)),
            ("name", name.is_some() && !is_like(EMITTED)),
            ("book", book.is_some() && !is_of_account && !is_like(CLOSED)),
            ("account", account.is_some() && !is_of_account),
            ("asset", asset.is_some() && !is_of_account),
        ];
        if let Some((setting, _)) = misplaced.iter().find(|(_, is_misplaced)| *is_misplaced) {
            return Err(format!(
                "{setting} cannot be used with {event}; see node/docs/build/webhooks.md"
            ));
        }
        if account.as_deref().is_some_and(|account| organisation_of(account).is_none()) {
            return Err("account: write ORGANISATION or ORGANISATION/NAME".into());
        }
        if conditions.len() > CONDITIONS {
            return Err(format!("where: at most {CONDITIONS} conditions"));
        }
        let conditions = conditions.iter().map(|text| text.parse()).collect::<Result<_, _>>();
        let conditions =
            conditions.map_err(|ConditionError { part, why }| format!("where: {part}: {why}"))?;
        let changed = changed
            .as_deref()
            .map(field_name)
            .transpose()
            .map_err(|error| format!("changed: {error}"))?;
        let filter = Filter { record_type, conditions };
        Ok(Self { event, filter, changed, contract, name, book, account, asset, private })
    }
}

fn family(kind: &str) -> &str {
    kind.split_once('.').map_or(kind, |(family, _)| family)
}

fn covers(event: &str, kind: &str) -> bool {
    event == kind || event == family(kind)
}

impl Subscription {
    pub fn covers(&self, kind: &str) -> bool {
        covers(&self.event, kind)
    }

    pub fn wants_content(
        &self,
        PrivateRecord { record_type, consent, .. }: &PrivateRecord,
    ) -> bool {
        self.private
            && !self.covers(STEP)
            && (consent.is_some() || !(self.covers(MOVED) || self.covers(CONTROL)))
            && (self.filter.record_type.is_none() || self.filter.record_type == *record_type)
    }

    pub fn wants_steps_of(&self, record_type: &Name) -> bool {
        self.covers(STEP) && self.filter.passes(Some(record_type), None)
    }

    /// The type, contract or book that it names.
    pub fn entry(&self) -> Option<EntryKey> {
        let record_type = self.filter.record_type.clone().map(EntryKey::RecordType);
        record_type
            .or(self.contract.clone().map(EntryKey::Contract))
            .or(self.book.clone().map(EntryKey::Book))
    }

    /// Checks its conditions against the type `name`, if it names that.
    pub fn check_conditions(&self, name: &Name, record_type: &RecordType) -> Result<(), String> {
        if self.filter.record_type.as_ref() != Some(name) {
            return Ok(());
        }

        let mut conditions = self.filter.conditions.clone();
        apply_type(&mut conditions, record_type).map_err(|ConditionError { part, why }| {
            format!("the condition on {part} of type {name}: {why}; correct it, and restart")
        })
    }

    /// Why it will probably bring no events, by the fields of its type.
    pub fn doubts(&self, fields: &Fields) -> Vec<String> {
        let known = fields.names();
        let conditions = &self.filter.conditions;
        let is_known = |field: &str| {
            known.iter().any(|name| name == field || field.starts_with(&format!("{name}.")))
        };
        let named = conditions.iter().map(|condition| &condition.field).chain(&self.changed);
        let unknown = named.filter(|field| !known.is_empty() && !is_known(field));
        let unknown =
            unknown.map(|field| format!("has no field {field:?}, but {}", known.join(", ")));
        let unmet = conditions.iter().filter_map(|condition| {
            let choices = fields.get(&condition.field).shape.choices;
            let fits = |value| {
                meets(
                    slice::from_ref(condition),
                    &Content::from_json(&json!({ &condition.field: value })),
                )
            };
            let is_unmet = !choices.is_empty() && !choices.iter().any(fits);
            is_unmet.then(|| format!("has only {} as {}", json!(choices), condition.field))
        });
        unknown.chain(unmet).collect()
    }

    /// The type that it names, if it compares values in this record of that type.
    pub fn compared_type(&self, fact: Fact<'_>) -> Option<&Name> {
        let found = match fact {
            Fact::Record(record_type, ..) => record_type?,
            Fact::Edit(edit, _) => &edit.record_type,
            _ => return None,
        };
        let compares = !self.filter.conditions.is_empty() || self.changed.is_some();
        self.filter.record_type.as_ref().filter(|named| compares && *named == found)
    }

    pub fn wants_transfer(
        &self,
        fact: Fact<'_>,
        Transfer { book, asset, from, to, .. }: &Transfer,
    ) -> bool {
        let mut accounts = from.iter().chain(to);
        self.wants(fact, &Formats::default())
            && self.book.as_ref().is_none_or(|wanted| wanted == book)
            && self.asset.as_ref().is_none_or(|wanted| wanted == asset)
            && self
                .account
                .as_deref()
                .is_none_or(|wanted| accounts.any(|account| includes(wanted, account)))
    }

    pub fn wants_control(&self, fact: Fact<'_>, change: &ControlChange<'_>) -> bool {
        self.wants(fact, &Formats::default())
            && self.book.as_ref().is_none_or(|wanted| wanted == change.book)
            && self.asset.as_deref().zip(change.asset).is_none_or(|(wanted, asset)| wanted == asset)
            && self.account.as_deref().is_none_or(|wanted| change.affects(wanted))
    }

    /// `formats` are those of [`Self::compared_type`].
    pub fn wants(&self, fact: Fact<'_>, formats: &Formats) -> bool {
        let mut filter = self.filter.clone();
        apply_formats(&mut filter.conditions, formats);
        let is = |wanted: &Option<Name>, name: &Name| {
            wanted.as_ref().is_none_or(|wanted| wanted == name)
        };
        (self.covers(fact.kind()) || matches!(fact, Fact::Missing(..)))
            && match fact {
                Fact::Record(record_type, content, _) => filter.passes(record_type, Some(content)),
                Fact::Edit(edit, private) => {
                    (self.private || private.is_none())
                        && filter.passes(
                            Some(&edit.record_type),
                            edit.content.as_ref().or(edit.before.as_ref()),
                        )
                        && self.changed.as_deref().is_none_or(|field| changes(edit, field, formats))
                }
                Fact::Moves(edit, private) | Fact::Controls(edit, private) => {
                    (self.private || private.is_none())
                        && filter.passes(Some(&edit.record_type), None)
                }
                Fact::Closing(closing) => is(&self.book, &closing.name),
                Fact::Private(_, private) => filter.passes(private.record_type.as_ref(), None),
                Fact::Missing(_, private) => self.wants_content(private),
                Fact::Share(_) | Fact::Purge(_) => true,
                Fact::Emission(contract, event) => {
                    is(&self.contract, contract) && is(&self.name, &event.name)
                }
            }
    }
}

fn changes(Edit { before, content, .. }: &Edit, field: &str, formats: &Formats) -> bool {
    // One who joins a private record lacks the old content, and so knows of no change.
    if before.is_none() {
        return false;
    }

    let values = |content: &Option<Content>| {
        let found =
            content.iter().flat_map(Content::in_place).flat_map(|content| content.at(field));
        json!(found.collect::<Vec<_>>())
    };
    !formats.are_equal(field, &values(before), &values(content))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhook_condition_needs_a_value_of_its_field() {
        let schema = json!({"properties": {"due": {"type": "string", "format": "date"}}});
        let bill = serde_json::from_value(json!({"schema": schema, "revision": 0})).unwrap();
        let check = |condition: &str| {
            let settings = json!({"event": "record.created", "type": "bill", "where": [condition]});
            let subscription: Subscription = serde_json::from_value(settings).unwrap();
            subscription.check_conditions(&"bill".parse().unwrap(), &bill)
        };

        assert_eq!(check("due:le:2026-03-31"), Ok(()));
        assert!(check("due:le:31 March 2026").unwrap_err().contains("the field is a date"));
    }

    #[test]
    fn webhook_field_has_not_changed_if_the_old_content_is_unknown() {
        let content = |status| Content::from_json(&json!({ "status": status }));
        let mut edit = Edit::create("invoice".parse().unwrap(), content("approved"));
        edit.replaces = Some(1);
        assert!(!changes(&edit, "status", &Formats::default()));

        edit.before = Some(content("open"));
        assert!(changes(&edit, "status", &Formats::default()));
    }
}

//! Makes a change of a row and its verdict. All new values come from the row, except for
//! [computed](crate::computed) ones.

use std::cell::OnceCell;

use minidlt_core::{content::Content, types::Name};
use minidlt_rules::{
    advice::{ComputedValue, keep_state, matching_row, values::Formats},
    api::rows::{ComparedRow, Record, RowStatus, SheetRow},
    keyed::{Edit, EditRefusal},
};
use serde_json::{Value, json};

use crate::{
    catalog::{EditMoves, TypeCatalog},
    error::{Error, Result},
    merge::merge,
    sheet::{Change, InputRow, Sheet, has_match, replacement},
    states::with_first_state,
    verdict::{replaced, takes_step},
};

/// The change of a row. Its id and moves are derived when they are first needed.
pub(crate) struct DerivedChange<'a> {
    pub change: Change,
    types: &'a TypeCatalog,
    moves: OnceCell<std::result::Result<EditMoves<'a>, EditRefusal>>,
}

impl<'a> DerivedChange<'a> {
    /// `None` unless the row is new or changed.
    pub fn of<E>(
        sheet: &Sheet,
        types: &'a TypeCatalog,
        row: &InputRow,
        verdict: &ComparedRow,
    ) -> Result<Option<Self>, E> {
        let Some(revision) = replaced(verdict) else { return Ok(None) };
        if row.given.revision.is_some_and(|named| named != revision) {
            return Err(Error::Node("another revision"));
        }
        let mut edit = match &verdict.current {
            _ if verdict.status == RowStatus::New => creation::<E>(sheet, &row.given)?,
            Some(current) if current.record_type == sheet.record_type => {
                amendment::<E>(sheet, &row.given, current, verdict)?
            }
            _ => return Err(Error::Node("a changed row without its record")),
        };
        edit.content =
            edit.content.map(|content| ComputedValue::apply_all(verdict.computed(), content));
        let private = sheet.fields_of::<E>(verdict)?;
        let change = Change {
            row: row.number,
            edit: Edit {
                documents: sheet.files_of(row.number, &private),
                consent: verdict.consent.clone(),
                ..edit
            },
            name: verdict.name.clone(),
            fields: verdict.changes.clone(),
            computed: verdict.computed().iter().map(|value| value.field.clone()).collect(),
            needs: verdict.needs.clone(),
            waits_for: verdict.waits_for.clone(),
            private,
            is_batched: sheet.is_batched(),
            matching: verdict.matching,
            targets: verdict.awaits.iter().chain(&verdict.follows).cloned().collect(),
            last_author: None,
            seed: None,
            funds: Vec::new(),
            after: Vec::new(),
            is_tied: false,
            label: None,
        };
        Ok(Some(Self { change, types, moves: OnceCell::new() }))
    }

    /// `author` matters only for a new record.
    pub fn moves(&self, author: &Name) -> std::result::Result<&EditMoves<'a>, &EditRefusal> {
        self.moves.get_or_init(|| self.types.edit_moves(&self.change.edit, author)).as_ref()
    }
}

fn creation<E>(sheet: &Sheet, row: &SheetRow) -> Result<Edit, E> {
    let rules = sheet.rules_for(None);
    let content = match with_first_state(rules, &row.content) {
        Some(content) => content,
        None if has_match(rules) && row.revision.is_none() => {
            let given = row.content.to_json().map_err(Error::<E>::unfit)?;
            Content::from_json(&matching_row(rules, None, given, false))
        }
        None => row.content.clone(),
    };
    Ok(Edit::create(sheet.record_type.clone(), content))
}

fn amendment<E>(
    sheet: &Sheet,
    row: &SheetRow,
    current: &Record,
    verdict: &ComparedRow,
) -> Result<Edit, E> {
    let unreadable = |_| Error::<E>::Node("a record that cannot be read");
    let before = current.content.to_json().map_err(unreadable)?;
    let given = row.content.to_json().map_err(unreadable)?;
    let rules = sheet.rules_for(Some(current));

    let mut content = merge(&before, given, &sheet.options.columns, sheet.options.fields.as_ref());
    if has_match(rules) && row.revision.is_none() {
        content = matching_row(rules, Some(&before), content, takes_step(verdict.matching));
    }
    keep_state(rules, &mut content, &before);
    for field in &verdict.kept {
        if let Some((new, old)) = content.get_mut(field).zip(before.get(field)) {
            if !is_respelled(old, new) {
                return Err(Error::Node("a value that differs from the row's"));
            }
            new.clone_from(old);
        }
    }
    Ok(replacement(current, Some(&content)))
}

/// Whether any schema could make two values equal.
fn is_respelled(old: &Value, new: &Value) -> bool {
    match (old, new) {
        (Value::Array(old), Value::Array(new)) => {
            old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_respelled(old, new))
        }
        (Value::Object(old), Value::Object(new)) => {
            old.len() == new.len()
                && old
                    .iter()
                    .all(|(name, old)| new.get(name).is_some_and(|new| is_respelled(old, new)))
        }
        _ => ["decimal", "date-time"]
            .iter()
            .any(|format| Formats::of(&json!({ "format": format })).are_equal("", old, new)),
    }
}

//! Says in words why a record does not fit its schema. The words are only for people. They are in no block, and in no
//! result that nodes compare.

use boon::{ErrorKind, InstanceToken, ValidationError};
use serde_json::Value;

use crate::schema::{
    SchemaMismatch,
    mismatch::{MAX_NAMED, told},
};
use minidlt_core::codec::clip;

/// All misfits of a record, in the order of the schema. `reason` says in words what is wrong at one place, `schema` what
/// should be there.
pub fn all(
    error: &ValidationError<'_, '_>,
    reason: impl Fn(&ValidationError<'_, '_>) -> String,
    schema: &Value,
) -> SchemaMismatch {
    let mut found = Vec::new();
    collect(error, &mut found);
    let of = |one: &ValidationError<'_, '_>| {
        let (at, reason) = words(one, &reason);
        (at, reason + &about(one, schema).map(|text| format!(" ({})", clip(&text))).unwrap_or_default())
    };
    SchemaMismatch::of(found.iter().take(MAX_NAMED).map(|one| of(one)), found.len())
}

/// The first misfit.
pub fn first(error: &ValidationError<'_, '_>, reason: impl Fn(&ValidationError<'_, '_>) -> String) -> SchemaMismatch {
    let mut found = error;
    while let (Some(cause), false) = (found.causes.first(), is_choice(&found.kind)) {
        found = cause;
    }
    let (at, reason) = words(found, &reason);
    SchemaMismatch::Value { at, reason }
}

fn collect<'e, 's, 'v>(error: &'e ValidationError<'s, 'v>, found: &mut Vec<&'e ValidationError<'s, 'v>>) {
    match error.causes.is_empty() || is_choice(&error.kind) {
        true => found.push(error),
        false => error.causes.iter().for_each(|cause| collect(cause, found)),
    }
}

/// Whether one of several schemas had to fit. The reason is then that none did, together with the first reason of the
/// first schema.
fn is_choice(kind: &ErrorKind<'_, '_>) -> bool {
    matches!(kind, ErrorKind::AnyOf | ErrorKind::OneOf(_) | ErrorKind::Contains | ErrorKind::MinContains { .. })
}

/// The place of a misfit, and what is wrong there.
fn words(found: &ValidationError<'_, '_>, reason: &impl Fn(&ValidationError<'_, '_>) -> String) -> (String, String) {
    let mut leaf = found;
    while let Some(cause) = leaf.causes.first() {
        leaf = cause;
    }
    let at = match found.instance_location.tokens.is_empty() {
        true => "/".to_owned(),
        false => clip(&found.instance_location.to_string()),
    };
    let reason = match std::ptr::eq(found, leaf) {
        true => clip(&reason(found)),
        false => format!("{}: {}", clip(&reason(found)), clip(&reason(leaf))),
    };
    (at, reason)
}

/// What the schema tells people about a field that is wrong or missing.
fn about(error: &ValidationError<'_, '_>, schema: &Value) -> Option<String> {
    let place = error.instance_location.tokens.iter().try_fold(schema, |schema, token| match token {
        InstanceToken::Prop(name) => schema.get("properties")?.get(name.as_ref()),
        InstanceToken::Item(at) => schema.get("prefixItems").and_then(|items| items.get(at)).or(schema.get("items")),
    })?;
    let ErrorKind::Required { want } = &error.kind else {
        // Of the whole record, a title would say nothing new.
        return told(place).filter(|_| !error.instance_location.tokens.is_empty());
    };
    let missing =
        want.iter().filter_map(|name| Some(format!("{name}: {}", told(place.get("properties")?.get(name)?)?)));
    let missing = missing.collect::<Vec<_>>().join("; ");
    (!missing.is_empty()).then_some(missing)
}

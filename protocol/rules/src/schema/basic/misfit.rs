//! Says in words why a record does not fit its schema. The words are only for people. They are in
//! no block, and in no result that nodes compare.

use boon::{ErrorKind, InstanceToken, ValidationError};
use serde_json::Value;

use crate::detail::ErrorDetail;
use crate::schema::{
    SchemaMismatch,
    mismatch::{MAX_NAMED, Violation, listed, told},
};
use minidlt_core::codec::clip;

/// All misfits of a record, in the order of the schema. `reason` says in words what is wrong at one
/// place, `schema` what should be there.
pub fn all(
    error: &ValidationError<'_, '_>,
    reason: impl Fn(&ValidationError<'_, '_>) -> ErrorDetail,
    schema: &Value,
) -> SchemaMismatch {
    let mut found = Vec::new();
    collect(error, &mut found);
    let of = |one: &ValidationError<'_, '_>| {
        let (at, mut error) = words(one, &reason);
        error.message.extend(about(one, schema).map(|text| format!(" ({})", clip(&text))));
        let missing =
            if let ErrorKind::Required { want } = &one.kind { want.as_slice() } else { &[] };
        Violation { at, error, missing: missing.iter().map(ToString::to_string).collect() }
    };
    SchemaMismatch::of(found.iter().take(MAX_NAMED).map(|one| of(one)), found.len())
}

/// The first misfit.
pub fn first(
    error: &ValidationError<'_, '_>,
    reason: impl Fn(&ValidationError<'_, '_>) -> ErrorDetail,
) -> SchemaMismatch {
    let mut found = error;
    while let (Some(cause), false) = (found.causes.first(), is_choice(&found.kind)) {
        found = cause;
    }
    let (at, error) = words(found, &reason);
    SchemaMismatch::Value { at, reason: error.message, details: Box::default() }
}

/// The engine's error as data.
pub fn detail(kind: &ErrorKind<'_, '_>) -> ErrorDetail {
    let error = |code| ErrorDetail::new(code, kind);
    let among = |options: &[Value]| {
        let shown = |option: &Value| {
            option.as_str().map_or_else(|| option.to_string(), |text| format!("'{text}'"))
        };
        error("enum")
            .with("allowed", &listed(options.iter().map(shown)))
            .with("count", &options.len())
    };
    match kind {
        ErrorKind::Minimum { want, .. } => error("minimum").with("limit", want),
        ErrorKind::Maximum { want, .. } => error("maximum").with("limit", want),
        ErrorKind::ExclusiveMinimum { want, .. } => error("exclusiveMinimum").with("limit", want),
        ErrorKind::ExclusiveMaximum { want, .. } => error("exclusiveMaximum").with("limit", want),
        ErrorKind::MinLength { want, .. } => error("minLength").with("limit", want),
        ErrorKind::MaxLength { want, .. } => error("maxLength").with("limit", want),
        ErrorKind::MinItems { want, .. } => error("minItems").with("limit", want),
        ErrorKind::MaxItems { want, .. } => error("maxItems").with("limit", want),
        ErrorKind::UniqueItems { got: [one, other] } => {
            error("uniqueItems").with("first", one).with("second", other)
        }
        ErrorKind::Enum { want } => among(want),
        ErrorKind::Const { want } => among(std::slice::from_ref(want)),
        ErrorKind::Type { got, want } => {
            let expected: Vec<_> = want.iter().map(|one| one.to_string()).collect();
            error("type").with("expected", &expected.join(",")).with("found", got)
        }
        _ => error("schema"),
    }
}

fn collect<'e, 's, 'v>(
    error: &'e ValidationError<'s, 'v>,
    found: &mut Vec<&'e ValidationError<'s, 'v>>,
) {
    if error.causes.is_empty() || is_choice(&error.kind) {
        found.push(error);
    } else {
        error.causes.iter().for_each(|cause| collect(cause, found));
    }
}

/// Whether one of several schemas had to fit. The reason is then that none did, together with the
/// first reason of the first schema.
fn is_choice(kind: &ErrorKind<'_, '_>) -> bool {
    matches!(
        kind,
        ErrorKind::AnyOf
            | ErrorKind::OneOf(_)
            | ErrorKind::Contains
            | ErrorKind::MinContains { .. }
    )
}

/// The place of a misfit, and what is wrong there.
fn words(
    found: &ValidationError<'_, '_>,
    reason: &impl Fn(&ValidationError<'_, '_>) -> ErrorDetail,
) -> (String, ErrorDetail) {
    let mut leaf = found;
    while let Some(cause) = leaf.causes.first() {
        leaf = cause;
    }
    let at = if found.instance_location.tokens.is_empty() {
        "/".to_owned()
    } else {
        clip(&found.instance_location.to_string())
    };
    let error = reason(found);
    let message = if std::ptr::eq(found, leaf) {
        clip(&error.message)
    } else {
        format!("{}: {}", clip(&error.message), clip(&reason(leaf).message))
    };
    (at, ErrorDetail { message, ..error })
}

/// What the schema tells people about a field that is wrong or missing.
fn about(error: &ValidationError<'_, '_>, schema: &Value) -> Option<String> {
    let place =
        error.instance_location.tokens.iter().try_fold(schema, |schema, token| match token {
            InstanceToken::Prop(name) => schema.get("properties")?.get(name.as_ref()),
            InstanceToken::Item(at) => {
                schema.get("prefixItems").and_then(|items| items.get(at)).or(schema.get("items"))
            }
        })?;
    let ErrorKind::Required { want } = &error.kind else {
        // Of the whole record, a title would say nothing new.
        return told(place).filter(|_| !error.instance_location.tokens.is_empty());
    };
    let missing = want
        .iter()
        .filter_map(|name| Some(format!("{name}: {}", told(place.get("properties")?.get(name)?)?)));
    let missing = missing.collect::<Vec<_>>().join("; ");
    (!missing.is_empty()).then_some(missing)
}

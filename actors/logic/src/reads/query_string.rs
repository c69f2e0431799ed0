//! The parts of a query string that are read by hand: conditions, and the parameters that all routes
//! share.

use minidlt_protocol::{registry::Registry, types::Name};
use minidlt_wire::{
    Completeness,
    ProblemKind::BadRequest,
    conditions::{self, Condition, ConditionError, Test, field_name},
    limits::CONDITIONS,
};
use serde::de::DeserializeOwned;

use super::{
    error::{Error, Result},
    parameters::{query, wrong},
};

/// Removes a parameter. Returns its last value and the rest of the query, if it was there.
pub fn take(query: &str, name: &str) -> Option<(String, String)> {
    if !query.contains(name) {
        return None;
    }

    let mut taken = None;
    let mut others = Vec::new();
    for pair in query.split('&') {
        let (given, value) = pair.split_once('=').unwrap_or((pair, ""));
        if given == name {
            taken = Some(value);
        } else {
            others.push(pair);
        }
    }
    Some((taken?.to_owned(), others.join("&")))
}

/// Reads what a request accepts, from the parameters that `take` removes. `complete=false` accepts a
/// part of what `partial=true` does.
pub fn completeness(mut take: impl FnMut(&str) -> Result<Option<String>>) -> Result<Completeness> {
    let partial = boolean("partial", take("partial")?)?;
    let complete = boolean("complete", take("complete")?)?;

    match (partial, complete) {
        (None | Some(false), None | Some(true)) => Ok(Completeness::Whole),
        (None, Some(false)) => Ok(Completeness::WithGaps),
        (Some(true), None | Some(false)) => Ok(Completeness::Partial),
        _ => Err(Error::new(BadRequest, "partial with complete: give one of them")),
    }
}

fn boolean(name: &str, text: Option<String>) -> Result<Option<bool>> {
    text.map(|text| text.parse().map_err(|_| wrong(name, &text, "true or false is expected")))
        .transpose()
}

/// Parses a query string. Its conditions are read apart, because `where` may be
/// repeated.
pub fn with_conditions<T: DeserializeOwned>(text: &str) -> Result<(T, Vec<Condition>)> {
    let (conditions, others): (Vec<_>, Vec<_>) =
        text.split('&').partition(|pair| pair.starts_with("where="));
    let conditions: Vec<(String, String)> = query(&conditions.join("&"))?;
    let conditions =
        conditions.iter().map(|(_, text)| condition(text)).collect::<Result<Vec<_>, _>>()?;
    check_count(&conditions)?;
    Ok((query(&others.join("&"))?, conditions))
}

/// Reads conditions by the schema of the type that their query names.
pub fn apply_type(
    conditions: &mut [Condition],
    name: Option<&Name>,
    registry: &Registry,
) -> Result<()> {
    let Some(record_type) = name.and_then(|name| registry.record_types.get(name)) else {
        return Ok(());
    };
    conditions::apply_type(conditions, record_type).map_err(wrong_in("where"))
}

pub fn check_count(conditions: &[Condition]) -> Result<()> {
    if conditions.len() > CONDITIONS {
        Err(Error::new(BadRequest, format!("where: at most {CONDITIONS} conditions")))
    } else {
        Ok(())
    }
}

pub fn condition(text: &str) -> Result<Condition> {
    text.parse().map_err(wrong_in("where"))
}

pub fn equal(field: &str, value: &str) -> Result<Condition> {
    let field = field_name(field).map_err(wrong_in("field"))?;
    Ok(Condition { field, test: Test::equal_to(value).map_err(wrong_in("value"))? })
}

fn wrong_in(parameter: &'static str) -> impl Fn(ConditionError) -> Error {
    move |ConditionError { part, why }| wrong(parameter, &part, why)
}

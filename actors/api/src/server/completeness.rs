//! The query parameter `partial`, which every route takes.

use actix_web::{HttpMessage, dev::ServiceRequest};
use minidlt_wire::Completeness;

use super::{parameters::wrong, problem::Problem, query_string::take};

/// Takes the parameter out of the query, and keeps it with the request. `complete=false` accepts
/// a part of what `partial=true` does.
pub fn extract(request: &mut ServiceRequest) -> Result<(), Problem> {
    let partial = take_boolean(request, "partial")?;
    let complete = take_boolean(request, "complete")?;

    let completeness = match (partial, complete) {
        (None | Some(false), None | Some(true)) => Completeness::Whole,
        (None, Some(false)) => Completeness::WithGaps,
        (Some(true), None | Some(false)) => Completeness::Partial,
        _ => return Err(Problem::bad_request("partial with complete: give one of them")),
    };
    request.extensions_mut().insert(completeness);
    Ok(())
}

/// Returns whether a request accepts less than a whole and current answer.
pub fn of(request: &impl HttpMessage) -> Completeness {
    request.extensions().get().copied().unwrap_or_default()
}

fn take_boolean(request: &mut ServiceRequest, name: &str) -> Result<Option<bool>, Problem> {
    match take(request, name)?.as_deref() {
        None => Ok(None),
        Some("true") => Ok(Some(true)),
        Some("false") => Ok(Some(false)),
        Some(other) => Err(wrong(name, other, "true or false is expected")),
    }
}

//! The query parameter `partial`, which every route takes.

use actix_web::{HttpMessage, dev::ServiceRequest};
use minidlt_logic::reads::query_string;
use minidlt_wire::Completeness;

use super::{problem::Problem, query_string::take};

/// Takes the parameter out of the query, and keeps it with the request.
pub fn extract(request: &mut ServiceRequest) -> Result<(), Problem> {
    let completeness = query_string::completeness(|name| Ok(take(request, name)?))?;
    request.extensions_mut().insert(completeness);
    Ok(())
}

/// Returns whether a request accepts less than a whole and current answer.
pub fn of(request: &impl HttpMessage) -> Completeness {
    request.extensions().get().copied().unwrap_or_default()
}

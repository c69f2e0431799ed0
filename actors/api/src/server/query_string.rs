//! Parameters that all routes share. Handlers refuse unknown parameters, so these are taken out of
//! the query before a handler sees it.

use actix_web::{dev::ServiceRequest, http::Uri};
use minidlt_logic::reads::query_string;

use super::problem::Problem;

/// Removes a parameter from the query, and returns its last value.
pub fn take(request: &mut ServiceRequest, name: &str) -> Result<Option<String>, Problem> {
    let Some((taken, others)) = query_string::take(request.query_string(), name) else {
        return Ok(None);
    };

    let place = if others.is_empty() {
        request.path().to_owned()
    } else {
        format!("{}?{others}", request.path())
    };
    let mut parts = request.uri().clone().into_parts();
    parts.path_and_query = place.parse().ok();
    let uri = Uri::from_parts(parts).map_err(|error| Problem::bad_request(error.to_string()))?;
    request.head_mut().uri = uri;
    Ok(Some(taken))
}

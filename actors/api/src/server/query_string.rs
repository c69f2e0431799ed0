//! Parameters that all routes share. Handlers refuse unknown parameters, so these are taken out of
//! the query before a handler sees it.

use actix_web::{dev::ServiceRequest, http::Uri};

use super::problem::Problem;

/// Removes a parameter from the query, and returns its last value.
pub fn take(request: &mut ServiceRequest, name: &str) -> Result<Option<String>, Problem> {
    if !request.query_string().contains(name) {
        return Ok(None);
    }

    let mut taken = None;
    let mut others = Vec::new();
    for pair in request.query_string().split('&') {
        let (given, value) = pair.split_once('=').unwrap_or((pair, ""));
        if given == name {
            taken = Some(value.to_owned());
        } else {
            others.push(pair);
        }
    }
    if taken.is_none() {
        return Ok(None);
    }

    let place = if others.is_empty() {
        request.path().to_owned()
    } else {
        format!("{}?{}", request.path(), others.join("&"))
    };
    let mut parts = request.uri().clone().into_parts();
    parts.path_and_query = place.parse().ok();
    let uri = Uri::from_parts(parts).map_err(|error| Problem::bad_request(error.to_string()))?;
    request.head_mut().uri = uri;
    Ok(taken)
}

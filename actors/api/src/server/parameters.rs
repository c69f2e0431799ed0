//! The parameters of a request.

use std::future::{Ready, ready};

use actix_web::{FromRequest, HttpRequest, dev::Payload};
pub use minidlt_logic::reads::parameters::*;
use serde::de::DeserializeOwned;

use super::problem::Problem;

/// Extracts the parameters of a query string in the arguments of a handler.
pub struct Query<T>(pub T);

impl<T: DeserializeOwned> FromRequest for Query<T> {
    type Error = Problem;
    type Future = Ready<Result<Self, Problem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        ready(query(request.query_string()).map(Self).map_err(Problem::from))
    }
}

//! What every connection and request passes, and what handlers need of it.

pub mod audit;
pub mod auth;
pub mod body;
pub mod cache;
pub mod completeness;
pub mod connections;
pub mod cors;
pub mod format;
pub mod help;
pub mod integers;
pub mod json;
pub mod membership;
pub mod middleware;
pub mod parameters;
pub mod problem;
mod query_string;
pub mod quota;
pub mod sign_in;
pub mod turns;

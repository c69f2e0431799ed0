//! An application is a folder: `network.yaml`, the books and record types that it names, and
//! scenarios.
//!
//! ```text
//!                         ┌─ a network's registry ─▶ plan ─▶ one transaction
//! folder ─▶ Application ──┤
//!    ▲                    └─ its own members ─▶ a network in memory ─▶ explain, scenarios
//!    └── export ◀─ a network's registry
//! ```
//!
//! Each stage adds to one list of [`Mistakes`], and goes on with what is left.

#![forbid(unsafe_code)]

pub mod examples;
pub mod explain;
pub mod export;
mod folder;
mod founding;
mod mistake;
pub mod months;
mod plan;
mod remainder;
pub mod scenario;
mod source;
pub mod step_fields;
#[cfg(test)]
mod tests;
mod validation;
mod yaml;

pub use self::{
    folder::{Application, Files, NETWORK_FILE},
    mistake::{Mistake, Mistakes},
};

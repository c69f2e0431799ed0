//! What the commands share that change members, policies, record types or contracts.

pub mod acceptance;
pub mod amendments;
pub mod author;
pub mod commit;
pub mod comparison;
mod differences;
pub mod impact;
pub mod lifetime;
pub mod member;
mod months;
mod once;
pub mod overview;
mod phrases;
mod readers;
pub mod revocation;
#[cfg(test)]
pub mod samples;
mod type_impact;

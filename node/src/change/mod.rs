//! What the commands share that change members, policies, record types or contracts.

pub mod amendments;
pub mod author;
pub mod commit;
pub mod comparison;
pub mod impact;
pub mod keeper_targets;
pub mod lifetime;
pub mod member;
pub mod revocation;

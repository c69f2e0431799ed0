//! What one node can be asked. Most of it are methods of [`crate::NodeClient`].

pub mod attachments;
pub mod entries;
pub mod events;
pub(crate) mod ownership;
pub mod proposals;
pub mod record_types;
mod routes;
pub mod simulation;

pub use self::ownership::proven;

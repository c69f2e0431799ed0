//! Private books. Each node's [`Follower`] checks and posts the committed decisions, and the
//! [`Keeper`] of a keeper's node makes new ones.
//!
//! A *decision* is a keeper's verdict on waiting transactions. An *extract* is a private content
//! that says what a decision does to one organisation's accounts.
//!
//! ```text
//! committed decision ─▶ recomputed from the records ─▶ the node's books ─▶ API
//!                                                            │
//! mempool ── undecided ──▶ decision ◀────────────────────────┘
//!    ▲                        │ its extracts go to the vault first
//!    └──────── signed ◀───────┘
//! ```
//!
//! Both are only in memory. They measure their waits by the node's *uptime*, a monotonic clock.

mod audit_store;
mod decisions;
mod error;
mod follower;
mod keeper;
mod turns;

pub use self::{
    decisions::{EffectiveTransaction, StoredDecision},
    error::BookError,
    follower::{Follower, Step},
    keeper::{Agenda, Attempt, DECISION_LIFETIME_MILLIS, Keeper, extracts_of, keep_decision},
};

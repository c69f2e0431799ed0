//! How all clients load sheets and describe changes. There is no I/O, clock or randomness here: see
//! the README.

#![forbid(unsafe_code)]

pub mod audience;
pub mod authority;
pub mod batches;
pub mod book_names;
pub mod catalog;
mod computed;
pub mod consent;
pub mod corrections;
mod counts;
pub mod currency;
mod derived;
pub mod differences;
pub mod edits;
mod effects;
pub mod error;
pub mod exports;
mod funding;
pub mod host;
pub mod impact;
pub mod inbox;
pub mod inventory;
mod kept;
pub mod load;
pub mod merge;
pub mod move_fields;
pub mod move_options;
mod new_names;
mod objections;
pub mod order;
pub mod payments;
mod plan;
pub mod printable;
pub mod privacy;
pub mod private;
pub mod proposal_round;
pub mod proposals;
pub mod publication;
mod removal;
mod renewal;
pub mod review;
pub mod selection;
pub mod sheet;
mod sheet_payments;
pub mod states;
pub mod steps;
pub mod survey;
pub mod tasks;
mod terms;
#[cfg(test)]
mod tests;
pub mod type_fields;
pub mod type_review;
pub mod upgrades;
mod verdict;

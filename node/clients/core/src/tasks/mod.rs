//! The core for other languages: whole tasks, driven by messages of JSON. The README describes the
//! exchange.

mod exchange;
mod failure;
mod job;
mod load;
mod options;
mod preview;
mod task;
mod unkeyed;
mod upgrade;

pub use self::{
    exchange::{Machine, Replies},
    task::Start,
};

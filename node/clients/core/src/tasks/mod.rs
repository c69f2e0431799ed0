//! The core for other languages: whole tasks, driven by messages of JSON. The README describes the
//! exchange.

mod exchange;
mod failure;
mod job;
mod task;
mod upgrade;

pub use self::{
    exchange::{Machine, Replies},
    task::Start,
};

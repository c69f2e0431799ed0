//! The commands that `--help` lists under "Working with records".

pub mod documents;
pub mod endorse;
pub mod inbox;
pub mod private;
pub mod proposals;
pub mod record;
pub mod send;
pub mod submit;

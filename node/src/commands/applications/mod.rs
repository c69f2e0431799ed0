//! The commands that `--help` lists under "Building applications".

pub mod app;
pub mod book;
pub mod contract;
pub mod deliver;
pub mod mirror;
pub mod record_type;

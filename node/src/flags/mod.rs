//! Flags that several commands have, and how their values are read.

pub mod completeness;
pub mod connect;
pub mod consent;
pub mod export;
pub mod input;
pub mod keys;
pub mod names;
pub mod policy;
pub mod printable;
pub mod privacy;
pub mod private_records;
pub mod proof;
pub mod settings;
pub mod table;
pub mod time;
pub mod user;
pub mod values;

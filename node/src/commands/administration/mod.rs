//! The commands that `--help` lists under "Administering a network".

pub mod encrypt_key;
pub mod keygen;
pub mod node;
pub mod organisation;
pub mod policy;
pub mod rules;
pub mod user;

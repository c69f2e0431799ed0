//! The commands that `--help` lists under "Operating nodes".

pub mod archive;
pub mod bench;
pub mod check_archive;
pub mod check_config;
pub mod genesis;
pub mod init;
pub mod join;
pub mod membership_proof;
pub mod rebuild;
pub mod recover;
pub mod renew;
pub mod restore;
pub mod start;
pub mod status;

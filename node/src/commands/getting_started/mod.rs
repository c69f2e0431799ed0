//! The commands that `--help` lists under "Getting started".

pub mod console;
pub mod default_user;
pub mod demo;

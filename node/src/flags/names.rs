//! Flags that take a list of names of columns or fields.

use std::convert::Infallible;

use minidlt_import::names::split;

/// The names after one flag. A flag may be repeated.
pub type Names = Vec<String>;

pub fn exact(list: &str) -> Result<Names, Infallible> {
    Ok(split(list))
}

/// The names without the spaces around them.
pub fn trimmed(list: &str) -> Result<Names, Infallible> {
    Ok(split(list).iter().map(|name| name.trim().to_owned()).collect())
}

//! Events that are logged at every level: otherwise an administrator could lower the level first,
//! and leave no trace.

use std::fmt;

use log::{Level, Record, kv::Value};

/// `target` is the module that logs the event.
pub fn log(target: &str, fields: &[(&str, Value<'_>)], message: fmt::Arguments<'_>) {
    log::logger().log(
        &Record::builder()
            .level(Level::Info)
            .target(target)
            .args(message)
            .key_values(&fields)
            .build(),
    );
}

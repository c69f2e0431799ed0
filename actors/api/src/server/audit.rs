//! Who operated this node. Each use is in its log, whatever the log level: otherwise an administrator could lower the level
//! first, and leave no trace.

use std::fmt;

use log::{Level, Record, kv::Value};
use minidlt_protocol::types::Identity;

pub fn note(caller: &Identity, used: fmt::Arguments<'_>) {
    let (message, field) = (format_args!("{caller} {used}"), ("caller", Value::from_display(caller)));
    log::logger()
        .log(&Record::builder().level(Level::Info).target(module_path!()).args(message).key_values(&field).build());
}

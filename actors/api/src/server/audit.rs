//! Who operated this node. Each use is in its log, whatever the log level: otherwise an administrator could lower the level
//! first, and leave no trace.

use std::fmt;

use log::{Level, Record};

pub fn note(used: fmt::Arguments<'_>) {
    log::logger().log(&Record::builder().level(Level::Info).target(module_path!()).args(used).build());
}

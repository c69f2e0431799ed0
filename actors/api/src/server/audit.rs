//! Who operated this node. Each use is in its log, whatever the log level.

use std::fmt;

use log::kv::Value;
use minidlt_protocol::types::Identity;
use minidlt_services::audit;

pub fn note(caller: &Identity, used: fmt::Arguments<'_>) {
    audit::log(
        module_path!(),
        &[("caller", Value::from_display(caller))],
        format_args!("{caller} {used}"),
    );
}

//! Ends the process of a node.

use std::fmt::Display;

/// Logs the reason in one line, and ends the process with exit code 1. This is for failures after
/// which a node must not continue, for example if it cannot write its ledger. Nothing is lost: what
/// the node confirmed is already on disk.
pub fn stop(what: impl Display) -> ! {
    end(what, 1)
}

/// Does the same with exit code 2. A service manager does not start the node again then, because
/// only its operator can help.
pub fn stop_until_mended(what: impl Display) -> ! {
    end(what, 2)
}

fn end(what: impl Display, code: u8) -> ! {
    if log::log_enabled!(log::Level::Error) {
        log::error!(error:% = what; "stopping: {what}");
        log::logger().flush();
    } else {
        eprintln!("stopping: {what}");
    }
    exit(code)
}

/// Ends the process at once, without running destructors. Those of the C++ database would run while
/// other threads still use it, and the process would abort. They are not needed: what the node
/// confirmed is on disk, and the system releases everything else.
pub fn exit(code: u8) -> ! {
    signal_hook::low_level::exit(code.into())
}

//! A separate loopback network, for tests that need certain ports.

use std::{panic::resume_unwind, process::Command, thread};

use nix::sched::{CloneFlags, unshare};

use crate::process::run;

/// Runs `work` on a new thread in a network namespace of its own, where every port is free.
/// Processes that it starts are in the same namespace.
///
/// Where network namespaces are not permitted, it uses the machine's network, and the ports must be
/// free there.
pub fn alone(work: impl FnOnce() + Send) {
    let work = || {
        match unshare(CloneFlags::CLONE_NEWNET) {
            Ok(()) => drop(run(Command::new("ip").args(["link", "set", "lo", "up"]))),
            Err(error) => println!("no network namespace of its own: {error}"),
        }
        work();
    };
    if let Err(panic) = thread::scope(|scope| scope.spawn(work).join()) {
        resume_unwind(panic);
    }
}

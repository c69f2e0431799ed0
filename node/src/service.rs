//! A node as a service of systemd, or of another manager with the same protocol (sd_notify(3)): it
//! reports when the node is ready and when it ends. Without a manager, it does nothing.

use std::{
    env, io,
    os::{
        linux::net::SocketAddrExt as _,
        unix::{
            ffi::OsStrExt as _,
            net::{SocketAddr, UnixDatagram},
        },
    },
};

use log::warn;
use minidlt_actors::{readiness::Unready, wiring::RunningNode};
use sd_notify::NotifyState;

/// Returns once the node is ready, and has reported this. Until then it reports why the node is not
/// ready, which `systemctl status` shows. For the manager, a node that has started counts as ready:
/// it may wait for services that start after it.
pub async fn tell_when_ready(node: &RunningNode) {
    let tell_why = |unready: &Unready| {
        let why = unready.to_string();
        let started = unready.has_started().then_some(NotifyState::Ready);
        tell(&started.into_iter().chain([NotifyState::Status(&why)]).collect::<Vec<_>>());
    };
    node.ready(tell_why).await;
    tell(&[NotifyState::Ready, NotifyState::Status("")]);
}

pub fn tell_stopping() {
    tell(&[NotifyState::Stopping]);
}

fn tell(states: &[NotifyState<'_>]) {
    let Some(socket) = env::var_os("NOTIFY_SOCKET") else { return };
    let told = match socket.as_bytes().strip_prefix(b"@") {
        Some(name) => tell_abstract(name, states),
        None => sd_notify::notify(states),
    };
    if let Err(error) = told {
        warn!(error:%; "cannot report this node's status to NOTIFY_SOCKET: {error}");
    }
}

/// Tells a socket that has no file, which the library would look for.
fn tell_abstract(name: &[u8], states: &[NotifyState<'_>]) -> io::Result<()> {
    let lines: String = states.iter().map(|state| format!("{state}\n")).collect();
    UnixDatagram::unbound()?
        .send_to_addr(lines.as_bytes(), &SocketAddr::from_abstract_name(name)?)
        .map(drop)
}

//! A network namespace with one TUN device, whose other end the test holds.
//!
//! The namespace has no name, so nothing is left behind. It exists as long as its holder process,
//! which waits for the end of its input. That comes when the test's process ends, even if it is
//! killed.

use std::{
    fs::File,
    io::{BufRead, BufReader},
    net::Ipv4Addr,
    process::{Child, Command, Stdio},
    thread,
};

use nix::sched::{CloneFlags, setns};
use tun_rs::{DeviceBuilder, Layer, SyncDevice};

/// Starts the loopback device of the new namespace, prints `held`, and keeps the namespace open.
const HOLD: &str = "ip link set lo up && echo held && exec cat";
const DEVICE: &str = "sim0";
/// Sets the address of the device. Its `/24` route covers all other places of the network.
const ADDRESS: &str = r#"ip address add "$1/24" dev sim0 && ip link set sim0 up"#;

pub struct Namespace {
    holder: Child,
}

impl Namespace {
    /// Creates a namespace with this address. Returns it and the other end of its device, or the
    /// reason if that is not permitted.
    pub fn new(address: Ipv4Addr) -> Result<(Self, SyncDevice), String> {
        let mut command = Command::new("unshare");
        command
            .args(["--net", "sh", "-c", HOLD])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut holder = command.spawn().map_err(|error| format!("unshare: {error}"))?;
        let mut line = String::new();
        let said = BufReader::new(holder.stdout.as_mut().expect("a pipe")).read_line(&mut line);
        if said.is_err() || line != "held\n" {
            let output = holder.wait_with_output().map_err(|error| format!("unshare: {error}"))?;
            return Err(String::from_utf8_lossy(&output.stderr).trim().to_owned());
        }
        let namespace = Self { holder };
        let device = namespace.device()?;
        let up =
            namespace.command("sh").args(["-c", ADDRESS, "sh"]).arg(address.to_string()).output();
        match up {
            Ok(output) if output.status.success() => Ok((namespace, device)),
            Ok(output) => Err(String::from_utf8_lossy(&output.stderr).trim().to_owned()),
            Err(error) => Err(format!("nsenter: {error}")),
        }
    }

    /// Creates the device on a separate thread, since a device belongs to the namespace of the
    /// thread that creates it.
    fn device(&self) -> Result<SyncDevice, String> {
        let path = self.path();
        let made = thread::spawn(move || {
            enter(&path)?;
            let device = DeviceBuilder::new().name(DEVICE).layer(Layer::L3).build_sync();
            let device = device.map_err(|error| format!("/dev/net/tun: {error}"))?;
            device.set_nonblocking(true).map_err(|error| format!("/dev/net/tun: {error}"))?;
            Ok(device)
        });
        made.join().expect("the thread reports its errors")
    }

    fn path(&self) -> String {
        format!("/proc/{}/ns/net", self.holder.id())
    }

    /// First words of a command that runs a program in this namespace.
    pub fn words(&self) -> Vec<String> {
        vec!["nsenter".to_owned(), format!("--net={}", self.path()), "--".to_owned()]
    }

    /// Prepares a command in this namespace.
    fn command(&self, program: &str) -> Command {
        let words = self.words();
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).arg(program);
        command
    }

    /// Lets a thread enter this namespace permanently.
    pub fn way_in(&self) -> WayIn {
        WayIn(self.path())
    }
}

/// Lets a thread enter a namespace. Sockets that the thread creates afterwards belong to it.
#[derive(Debug, Clone)]
pub struct WayIn(String);

impl WayIn {
    pub fn enter(&self) {
        enter(&self.0).expect("who made the namespace may enter it");
    }
}

fn enter(path: &str) -> Result<(), String> {
    let namespace = File::open(path).map_err(|error| format!("{path}: {error}"))?;
    setns(namespace, CloneFlags::CLONE_NEWNET)
        .map_err(|error| format!("entering a network namespace: {error}"))
}

impl Drop for Namespace {
    fn drop(&mut self) {
        // The holder process ends when its input ends.
        drop(self.holder.stdin.take());
        let _reaped = self.holder.wait();
    }
}

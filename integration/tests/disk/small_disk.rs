//! A small disk for one directory. It is mounted in a mount namespace, where only processes in that
//! namespace see it. It disappears with the last of them, so nothing has to be cleaned up.

use std::{
    io::{BufRead, BufReader, Read},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use minidlt_integration::{command, run};

/// Mounts the disk at `$1`, prints `mounted`, and keeps the namespace until stdin is closed. That
/// also happens when this process ends.
const MOUNT: &str = r#"mount -t tmpfs -o size=8m,mode=0700 tmpfs "$1" && echo mounted && exec cat"#;
/// Arguments to create and to enter the namespace: as an ordinary user, if user namespaces are
/// permitted, or else as root.
const WAYS: [(&[&str], &[&str]); 2] = [
    (&["--map-root-user", "--mount"], &["--user", "--preserve-credentials", "--mount"]),
    (&["--mount"], &["--mount"]),
];

pub struct SmallDisk {
    holder: Child,
    enter: &'static [&'static str],
    /// The file that fills the disk.
    filler: PathBuf,
}

impl SmallDisk {
    /// Mounts an empty disk at this directory. Returns the reason if this machine does not permit
    /// that.
    pub fn at(directory: &Path) -> Result<Self, String> {
        let mut reasons = Vec::new();
        for (make, enter) in WAYS {
            match hold(directory, make) {
                Ok(holder) => return Ok(Self { holder, enter, filler: directory.join("filler") }),
                Err(reason) => reasons.push(reason),
            }
        }
        Err(reasons.join("; "))
    }

    /// First words of a command that runs a program in the disk's namespace.
    pub fn words(&self) -> Vec<String> {
        let target = self.holder.id().to_string();
        let words = ["nsenter", "--target", &target]
            .into_iter()
            .chain(self.enter.iter().copied())
            .chain(["--"]);
        words.map(str::to_owned).collect()
    }

    /// Sets the size, such as `4g`. Only what is written takes memory.
    pub fn resize(&self, size: &str) {
        let directory = self.filler.parent().expect("the disk's directory");
        // `mount` would pass on the owner as it is outside of the namespace, where it means
        // nothing.
        let options = [
            "--options-source=disable",
            "-t",
            "tmpfs",
            "-o",
            &format!("remount,size={size}"),
            "tmpfs",
        ];
        run(command(&self.words(), "mount").args(options).arg(directory));
    }

    /// Fills the disk.
    pub fn fill(&self) {
        let full = self
            .command(&["sh", "-c", r#"cat /dev/zero > "$1""#, "sh"])
            .stderr(Stdio::null())
            .status();
        assert!(
            !full.expect("nsenter runs").success(),
            "writing without end ends with the disk full"
        );
    }

    /// Removes the file that fills the disk.
    pub fn make_room(&self) {
        run(&mut self.command(&["rm"]));
    }

    /// Prepares a command in the namespace, with the filler file as its last argument.
    fn command(&self, arguments: &[&str]) -> Command {
        let words = self.words();
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).args(arguments).arg(&self.filler);
        command
    }
}

fn hold(directory: &Path, make: &[&str]) -> Result<Child, String> {
    let mut holder = Command::new("unshare")
        .args(make)
        .args(["sh", "-c", MOUNT, "sh"])
        .arg(directory)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| format!("unshare: {error}"))?;
    if first_line(holder.stdout.as_mut().expect("a pipe")) == "mounted\n" {
        return Ok(holder);
    }
    let output = holder.wait_with_output().expect("unshare ends");
    Err(String::from_utf8_lossy(&output.stderr).trim().to_owned())
}

/// Reads a line. Returns an empty one if the writer ends.
fn first_line(from: impl Read) -> String {
    let mut line = String::new();
    BufReader::new(from).read_line(&mut line).expect("a pipe can be read");
    line
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // The holder process ends when its input ends.
        drop(self.holder.stdin.take());
        let _reaped = self.holder.wait();
    }
}

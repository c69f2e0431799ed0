//! A server of PostgreSQL for one test, on loopback. Its database `ledger` belongs to a role
//! without special rights.

use std::{
    fs::{self, File},
    net::TcpStream,
    os::unix::{fs::chown, process::CommandExt as _},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use tempfile::TempDir;

use crate::{Foreground, free_base_port, process::is_root, run, until};

/// The server refuses to run as root. Then it runs as `nobody`.
const NOBODY: u32 = 65_534;

pub struct Postgres {
    directory: TempDir,
    port: u16,
    server: Option<Child>,
}

impl Postgres {
    pub const PASSWORD: &str = "for-the-test-alone";

    pub fn start() -> Self {
        let mut server = Self {
            directory: tempfile::tempdir().expect("a directory"),
            port: free_base_port(1),
            server: None,
        };
        server.hand_over(server.directory.path());
        let flags = "--username postgres --auth-local trust --auth-host scram-sha-256 --encoding \
                     UTF8 --locale C.UTF-8 --no-sync";
        run(server.program("initdb").args(flags.split(' ')).arg("data"));
        server.resume();
        server.administer(&format!("create role analyst login password '{}'", Self::PASSWORD));
        server.administer("create database ledger owner analyst");
        server
    }

    /// What clients need to reach the database `ledger`.
    pub fn variables(&self) -> [(&str, String); 4] {
        let host = "localhost".into();
        let port = self.port.to_string();
        [
            ("PGHOST", host),
            ("PGPORT", port),
            ("PGUSER", "analyst".into()),
            ("PGPASSWORD", Self::PASSWORD.into()),
        ]
    }

    /// `psql` as the owner, in the database `ledger`. It prints only values, with `|` between them.
    pub fn psql(&self) -> Command {
        let mut psql = Command::new(place("psql"));
        psql.args([
            "--no-psqlrc",
            "--quiet",
            "--no-align",
            "--tuples-only",
            "--set",
            "ON_ERROR_STOP=1",
        ]);
        psql.envs(self.variables()).envs([
            ("PGDATABASE", "ledger"),
            ("PGTZ", "UTC"),
            ("PGCLIENTENCODING", "UTF8"),
        ]);
        psql
    }

    /// `pgbench` as the owner, in the database `ledger`.
    pub fn pgbench(&self) -> Command {
        let mut pgbench = Command::new(place("pgbench"));
        pgbench.envs(self.variables()).env("PGDATABASE", "ledger");
        pgbench
    }

    /// The processor time of all its processes, also of those that have ended.
    pub fn cpu_seconds(&self) -> f64 {
        const TICKS_PER_SECOND: f64 = 100.0;
        let main = self.server.as_ref().expect("it runs").id().to_string();
        let children =
            fs::read_to_string(format!("/proc/{main}/task/{main}/children")).unwrap_or_default();
        let ticks = |id: &str| -> f64 {
            let stat = fs::read_to_string(format!("/proc/{id}/stat")).unwrap_or_default();
            stat.split(' ').skip(13).take(4).filter_map(|ticks| ticks.parse::<f64>().ok()).sum()
        };
        children.split_whitespace().chain([&*main]).map(ticks).sum::<f64>() / TICKS_PER_SECOND
    }

    pub fn query(&self, sql: &str) -> String {
        run(self.psql().args(["--command", sql])).trim_end().into()
    }

    /// Runs a statement as the superuser.
    pub fn administer(&self, sql: &str) {
        self.administer_in("postgres", sql);
    }

    pub fn administer_in(&self, database: &str, sql: &str) {
        run(self
            .psql()
            .args(["--username", "postgres", "--dbname", database, "--command", sql, "--host"])
            .arg(self.directory.path()));
    }

    /// Starts PgBouncer in transaction mode in front of it. Also returns the URL of the database
    /// there.
    pub fn pooler(&self) -> (Foreground, String) {
        let port = free_base_port(1);
        // In turns, so that a client's next transaction gets another connection.
        let settings = format!(
            "[databases]\nledger = host=127.0.0.1 port={}\n[pgbouncer]\nlisten_addr = 127.0.0.1\n\
             listen_port = {port}\n\
             unix_socket_dir =\nauth_type = scram-sha-256\nauth_file = users\n\
             pool_mode = transaction\n\
             server_round_robin = 1\nlog_connections = 0\nlog_disconnections = 0\n",
            self.port
        );
        for (name, text) in
            [("pooler.ini", settings), ("users", format!("\"analyst\" \"{}\"\n", Self::PASSWORD))]
        {
            fs::write(self.directory.path().join(name), text).expect("written");
            self.hand_over(&self.directory.path().join(name));
        }
        // It may be unpacked where `nobody` cannot reach it, so it changes its user itself.
        let mut command = Command::new("pgbouncer");
        command
            .args(is_root().then_some("--user=nobody"))
            .arg("pooler.ini")
            .current_dir(self.directory.path());
        let pooler = Foreground::start(command);
        until("PgBouncer listens", || TcpStream::connect(("127.0.0.1", port)).is_ok());
        (pooler, format!("postgresql://127.0.0.1:{port}/ledger"))
    }

    /// Starts it again as a standby, which only reads.
    pub fn become_standby(&mut self) {
        self.kill();
        let signal = self.directory.path().join("data/standby.signal");
        fs::write(&signal, "").expect("written");
        self.hand_over(&signal);
        self.resume();
    }

    /// Starts it again with TLS.
    pub fn use_tls(&mut self, certificate: &Path, key: &Path) {
        for (from, name) in [(certificate, "server.crt"), (key, "server.key")] {
            let to = self.directory.path().join("data").join(name);
            fs::copy(from, &to).expect("copied");
            self.hand_over(&to);
        }
        self.administer("alter system set ssl = on");
        self.kill();
        self.resume();
    }

    /// Kills all its processes.
    pub fn kill(&mut self) {
        let Some(mut server) = self.server.take() else { return };
        let main = Pid::from_raw(server.id().cast_signed());
        // So that it starts no more of them, and the ids of those that it has stay theirs.
        let _has_ended = kill(main, Signal::SIGSTOP);
        let children =
            fs::read_to_string(format!("/proc/{main}/task/{main}/children")).unwrap_or_default();
        for process in children
            .split_whitespace()
            .filter_map(|id| id.parse().ok())
            .map(Pid::from_raw)
            .chain([main])
        {
            let _has_ended = kill(process, Signal::SIGKILL);
        }
        let _reaped = server.wait();
    }

    /// Starts it, and waits until it has recovered.
    pub fn resume(&mut self) {
        until("PostgreSQL is ready", || {
            // It ends at once while a process of the last one is left.
            if self
                .server
                .as_mut()
                .is_none_or(|server| server.try_wait().expect("a child").is_some())
            {
                let log = File::options()
                    .create(true)
                    .append(true)
                    .open(self.directory.path().join("log"));
                let mut server = self.program("postgres");
                server
                    .args(["-D", "data", "-h", "127.0.0.1", "-p", &self.port.to_string(), "-k"])
                    .arg(self.directory.path());
                // Otherwise killed servers would leave files in /dev/shm.
                let settings = ["track_commit_timestamp=on", "dynamic_shared_memory_type=mmap"];
                server.args(settings.iter().flat_map(|setting| ["-c", setting]));
                self.server = Some(
                    server
                        .stdin(Stdio::null())
                        .stderr(log.expect("a file"))
                        .spawn()
                        .expect("it starts"),
                );
            }
            let mut asked = self.program("pg_isready");
            asked.args([
                "--quiet",
                "--username",
                "postgres",
                "--host",
                "127.0.0.1",
                "--port",
                &self.port.to_string(),
            ]);
            asked.status().expect("it runs").success()
        });
    }

    fn program(&self, name: &str) -> Command {
        let mut command = Command::new(place(name));
        command.current_dir(self.directory.path());
        if is_root() {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }

    fn hand_over(&self, path: &Path) {
        if is_root() {
            chown(path, Some(NOBODY), Some(NOBODY)).expect("root may");
        }
    }
}

impl Drop for Postgres {
    /// An immediate shutdown, which frees its shared memory.
    fn drop(&mut self) {
        if let Some(mut server) = self.server.take() {
            let _has_ended = kill(Pid::from_raw(server.id().cast_signed()), Signal::SIGQUIT);
            let _reaped = server.wait();
        }
    }
}

/// Debian keeps the server's programs out of `PATH`.
fn place(program: &str) -> PathBuf {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let found = versions
        .map(|version| version.path().join("bin").join(program))
        .filter(|path| path.exists());
    found.max().unwrap_or_else(|| program.into())
}

//! A Postfix for one test, on loopback. It demands STARTTLS and a login, and delivers nothing: what
//! it accepts stays in its queue.

use std::{
    env,
    fs::{self, Permissions},
    net::TcpStream,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

use crate::{Foreground, free_base_port, process::is_root, run, until};

/// It runs in the server's directory. `daemon` and `mail` stand in for the user and the group that
/// installing the package would add.
const SETUP: &str = r#"
mkdir -p queue/pid sasl data
cd queue
mkdir -m 700 private public incoming active deferred hold
chown daemon private public incoming active deferred hold ../data
cd ..
openssl req -x509 -newkey ed25519 -noenc -subj /CN=mail -addext subjectAltName=IP:127.0.0.1 \
    -keyout smtp.key -out smtp.crt
printf %s "$PASSWORD" | saslpasswd2 -p -c -f sasl/users -u mail.example ledger
chown daemon sasl/users

cat > sasl/smtpd.conf <<END
pwcheck_method: auxprop
auxprop_plugin: sasldb
mech_list: PLAIN
sasldb_path: $PWD/sasl/users
END
cat > main.cf <<END
compatibility_level = 3.6
myhostname = mail.example
inet_protocols = ipv4
mail_owner = daemon
setgid_group = mail
queue_directory = $PWD/queue
data_directory = $PWD/data
daemon_directory = $LIBRARIES/sbin
meta_directory = $PWD
maillog_file = $PWD/log
maillog_file_prefixes = $PWD
import_environment = MAIL_CONFIG LD_LIBRARY_PATH
alias_maps =
mydestination =
in_flow_delay = 0
smtputf8_enable = no
smtpd_peername_lookup = no
smtpd_tls_security_level = encrypt
smtpd_tls_chain_files = $PWD/smtp.key $PWD/smtp.crt
cyrus_sasl_config_path = $PWD/sasl
smtpd_sasl_auth_enable = yes
smtpd_sasl_local_domain = mail.example
smtpd_relay_restrictions = permit_sasl_authenticated reject
smtpd_recipient_restrictions = check_recipient_access inline:{
    {gone@b.example = 550 no such user}, {full@b.example = 452 mailbox full}}
END
cat > master.cf <<END
127.0.0.1:$PORT inet n - n - - smtpd
cleanup unix n - n - 0 cleanup
rewrite unix - - n - - trivial-rewrite
proxymap unix - - n - - proxymap
tlsmgr unix - - n 1000? 1 tlsmgr
anvil unix - - n - 1 anvil
postlog unix-dgram n - n - 1 postlogd
END
# Postfix waits for files that have only just changed.
touch -d '1 minute ago' main.cf master.cf
"#;

pub struct Postfix {
    _master: Foreground,
    directory: TempDir,
    pub port: u16,
}

impl Postfix {
    /// That of the user `ledger`.
    pub const PASSWORD: &str = "for-the-test-alone";

    /// `None` unless the test runs as root, as Postfix must.
    pub fn start() -> Option<Self> {
        if !is_root() {
            return None;
        }
        let directory = tempfile::tempdir().expect("a directory");
        fs::set_permissions(&directory, Permissions::from_mode(0o755)).expect("it is ours");
        let port = free_base_port(1);
        let libraries = libraries();

        let mut setup = Command::new("bash");
        setup.args(["-ec", SETUP]).current_dir(&directory);
        setup.env("PORT", port.to_string());
        setup.env("PASSWORD", Self::PASSWORD);
        setup.env("LIBRARIES", &libraries);
        run(&mut setup);

        let mut master = Command::new(libraries.join("sbin/master"));
        master.args(["-d", "-c"]).arg(directory.path()).env("LD_LIBRARY_PATH", &libraries);
        let master = Foreground::start(master);
        until("Postfix listens", || TcpStream::connect(("127.0.0.1", port)).is_ok());
        Some(Self { _master: master, directory, port })
    }

    pub fn certificate(&self) -> PathBuf {
        self.directory.path().join("smtp.crt")
    }

    pub fn log(&self) -> String {
        fs::read_to_string(self.directory.path().join("log")).unwrap_or_default()
    }

    /// The files of its queue, each with an envelope and a message.
    pub fn queue(&self) -> Vec<String> {
        let files = fs::read_dir(self.directory.path().join("queue/incoming")).expect("a queue");
        let files = files.flatten().filter_map(|file| fs::read(file.path()).ok());
        files.map(|bytes| String::from_utf8_lossy(&bytes).into()).collect()
    }
}

/// Debian keeps them in `usr/lib/postfix`, whether its package is installed or only unpacked.
fn libraries() -> PathBuf {
    let path = env::var_os("PATH").unwrap_or_default();
    let tools = env::split_paths(&path).find(|tools| tools.join("postfix").exists());
    let prefix = tools.as_deref().and_then(Path::parent).expect("postfix is in PATH");
    prefix.join("lib/postfix")
}

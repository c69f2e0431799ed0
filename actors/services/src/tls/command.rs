//! Renews this node's certificate through the operator's command, which has the CA sign a request.

use std::{
    error::Error,
    io::{self, Read, Write as _},
    os::unix::process::CommandExt as _,
    path::Path,
    process::{Child, Command, Stdio},
    sync::Arc,
    thread,
    time::Duration,
};

use minidlt_config::{
    authority::{Chain, delivery, issued},
    certificates::request,
    tls::{NODE, Tls, TlsBytes, TlsFiles, Validity, fitness, hosts},
};
use minidlt_protocol::{calendar::rfc3339, types::Timestamp};
use minidlt_wire::RenewalStatus;
use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};

use super::{Credentials, Live};
use crate::{blocking, clock};

/// Limit: how long `tls.renew_command` may run. Then it is killed, and tried again later.
const RENEW_TIMEOUT: Duration = Duration::from_secs(60);
/// Limit: what is read of its output.
const MAX_RENEW_OUTPUT_BYTES: u64 = 1 << 20;
/// The pause between runs is a hundredth of the certificate's life, within these bounds.
const PAUSE_MILLIS: (u64, u64) = (1_000, 600_000);

type Failure = Box<dyn Error + Send + Sync>;

pub struct RenewCommand {
    line: String,
    files: TlsFiles,
    live: Arc<Live>,
    /// The last run, and the certificate in use after it.
    last: Option<(Timestamp, Chain)>,
    error: Option<String>,
}

impl RenewCommand {
    pub fn new(line: String, files: TlsFiles, live: Arc<Live>) -> Self {
        Self { line, files, live, last: None, error: None }
    }

    /// Runs the command if that is due. After a failure, the operator may ask for it at once.
    pub async fn tick(&mut self, is_asked: bool) {
        let Some(own) = self.live.now().chain() else { return };
        if self.last.take_if(|(_, then)| *then != own).is_some() {
            self.error = None;
        }
        let due = self.due(&own);
        self.live.set_renewal(RenewalStatus { due, error: self.error.clone() });
        if clock::now() < due && !(is_asked && self.error.is_some()) {
            return;
        }
        self.error = self.renew(&own).await.err().map(|error| error.to_string());
        let own = self.live.now().chain().unwrap_or(own);
        self.last = Some((clock::now(), own.clone()));
        let due = self.due(&own);
        match &self.error {
            None => log::info!(
                "the certificate was renewed until {}; the next renewal is at {}",
                own.leaf.not_after(),
                rfc3339(due)
            ),
            Some(error) => {
                log::error!(error; "the certificate was not renewed, and stays in use: {error}; \
                                    the next attempt is at {}", rfc3339(due))
            }
        }
        self.live.set_renewal(RenewalStatus { due, error: self.error.clone() });
    }

    fn due(&self, own: &Chain) -> Timestamp {
        let end = Validity::of_chain(own).map_or(0, |validity| validity.timestamp().millis());
        let ran = self.last.as_ref().map(|(at, _)| *at);
        // Some CAs backdate by more than a short certificate lasts.
        let start = ran.filter(|_| self.error.is_none()).unwrap_or_else(|| issued(&own.leaf));
        let life = end.saturating_sub(start.millis());
        let is_refused = self.live.revocation(own).is_some() || self.error.is_some();
        let usual = start.plus_millis(if is_refused { 0 } else { life / 3 * 2 });
        let pause = if self.error.is_some() {
            (life / 100).min(end.abs_diff(clock::now().millis()) / 4)
        } else {
            0
        };
        ran.map_or(usual, |ran| {
            usual.max(ran.plus_millis(pause.clamp(PAUSE_MILLIS.0, PAUSE_MILLIS.1)))
        })
    }

    async fn renew(&self, old: &Chain) -> Result<(), Failure> {
        let (request, key) = request(&old.leaf)?;
        let certificate =
            delivery::to_pem(&run(&self.line, &self.files.directory, &request.to_pem()?).await?);
        sleep(delivery::time_until_valid(&certificate)).await;
        let output = TlsFiles {
            certificate: "the output of tls.renew_command".into(),
            key: "the request's key".into(),
            ..self.files.clone()
        };
        let new = output.parse(&TlsBytes { certificate, key: key.private_key_to_pem_pkcs8()? })?;
        self.check(old, &new)
            .map_err(|why| format!("tls.renew_command returned an unusable certificate: {why}"))?;
        let files = self.files.clone();
        let credentials = Credentials::from(&new);
        blocking::or_stop(move || files.replace(&files.turn()?, new.chain(), &new.key)).await?;
        Ok(self.live.renew(credentials)?)
    }

    fn check(&self, old: &Chain, new: &Tls) -> Result<(), Failure> {
        fitness::check_use(new, NODE)?;
        let current = self.live.now();
        let chain = new.chain();
        NODE.iter().try_for_each(|purpose| current.authority.check(&chain, *purpose).map(drop))?;
        fitness::check_hosts(hosts(&old.leaf), &hosts(&chain.leaf))?;
        self.live.revocation(&chain).map_or(Ok(()), Err)?;
        if self.live.revocation(old).is_none()
            && new.validity()?.seconds() <= Validity::of_chain(old)?.seconds()
        {
            return Err("it lasts no longer than the one in use; does its CA expire?".into());
        }
        // TLS refuses some that verify, such as those signed with SHA-1.
        Ok(super::peer_context(&new.into(), &current.authority).map(drop)?)
    }
}

/// Kills a command with its children, also when the node stops.
struct ProcessGroup(Child);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        let _ended = killpg(Pid::from_raw(self.0.id().cast_signed()), Signal::SIGKILL);
        let _reaped = self.0.wait();
    }
}

async fn run(line: &str, directory: &Path, request: &[u8]) -> Result<Vec<u8>, Failure> {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", line]).current_dir(Path::new(".").join(directory)).process_group(0);
    let started =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let mut group = ProcessGroup(
        started.map_err(|error| format!("tls.renew_command cannot be started: {error}"))?,
    );
    // A request fits into the pipe. If the command has ended already, its exit code says more.
    let _unread = group.0.stdin.take().map(|mut input| input.write_all(request));
    let output = collect(group.0.stdout.take())?;
    let errors = collect(group.0.stderr.take())?;
    let ended = async {
        let output = output.await??;
        loop {
            match group.0.try_wait()? {
                Some(status) if status.success() => return Ok(output),
                Some(status) => {
                    // Only in the log: all members read the status, and this may hold credentials.
                    let said = errors.await??;
                    log::warn!(
                        "tls.renew_command says {:?}",
                        String::from_utf8_lossy(&said[said.len().saturating_sub(1_000)..]).trim()
                    );
                    return Err(format!(
                        "tls.renew_command failed with {status}; see the node's log"
                    )
                    .into());
                }
                None => sleep(Duration::from_millis(10)).await,
            }
        }
    };
    timeout(RENEW_TIMEOUT, ended).await.map_err(|_| {
        format!("tls.renew_command did not end within {} s", RENEW_TIMEOUT.as_secs())
    })?
}

fn collect(
    pipe: Option<impl Read + Send + 'static>,
) -> io::Result<oneshot::Receiver<io::Result<Vec<u8>>>> {
    let pipe = pipe.ok_or(io::ErrorKind::BrokenPipe)?;
    let (done, result) = oneshot::channel();
    let mut bytes = Vec::new();
    thread::Builder::new().spawn(move || {
        done.send(pipe.take(MAX_RENEW_OUTPUT_BYTES).read_to_end(&mut bytes).map(|_| bytes))
    })?;
    Ok(result)
}

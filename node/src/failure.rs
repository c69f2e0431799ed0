//! Why a command ended without success, and the only place where errors become exit codes.
//!
//! Errors of the layers below are sorted here. A command's own errors are sorted by the constructor
//! that they use.

use std::{error::Error, fmt, io};

use minidlt_actors::wiring::StartError;
use minidlt_client::{
    ClientError, HidingError,
    archive::ArchiveError,
    export::{ExportError, FileError},
    follower::FollowError,
    webhooks::DeliveryError,
};
use minidlt_config::{ConfigError, Problem};
use minidlt_mirror::MirrorError;
use minidlt_networks::{bench::BenchError, interrupt::Signal, layout::LayoutError};
use minidlt_protocol::crypto::may_be_secret;
use minidlt_protocol::wording::reworded;
use thiserror::Error;

use crate::say;

/// Shown by `minidlt --help`.
pub fn exit_codes() -> String {
    let failed = End::Failed.code();
    let misused = End::Misused.code();
    let [ctrl_c, hang_up, terminate] =
        [Signal::Interrupt, Signal::HangUp, Signal::Terminate].map(Signal::exit_code);
    format!(
        "Exit codes:
  0    Success
  {failed}    The operation or verification failed
  {misused}    Invalid usage or configuration; nothing was attempted
  {ctrl_c}  Interrupted by Ctrl-C ({hang_up}: SIGHUP, {terminate}: SIGTERM); the last line reports the progress"
    )
}

/// Takes the place of an error that would repeat a private key.
const KEY_GIVEN: &str =
    "a private key was given as a value, and is not shown here; give the path of its file instead";

/// How a command ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    /// The reader of the output stopped early, as `head` does, because it had what it wanted.
    NobodyReads,
    Failed,
    Misused,
    Interrupted(Signal),
}

impl End {
    fn code(self) -> u8 {
        match self {
            Self::NobodyReads => 0,
            Self::Failed => 1,
            Self::Misused => 2,
            Self::Interrupted(signal) => signal.exit_code(),
        }
    }
}

/// Why a command ended without success.
#[derive(Debug)]
pub struct Failure {
    error: Box<dyn Error>,
    end: End,
    /// It was reported already, or needs no report.
    reported: bool,
}

#[derive(Debug, Error)]
#[error("ended by {0}")]
struct SignalExit(Signal);

/// A signal ended a command that removes what it has not completed.
#[derive(Debug, Error)]
#[error("interrupted by {0}")]
pub struct Interruption(pub Signal);

impl Failure {
    /// It was tried and failed.
    pub fn failed(error: impl Error + 'static) -> Self {
        Self::new(error, End::Failed)
    }

    /// The usage or the configuration is wrong, so trying again cannot help.
    pub fn usage(error: impl Error + 'static) -> Self {
        Self::new(error, End::Misused)
    }

    /// A signal ended the command. The error says what was done until then.
    pub fn interrupted(signal: Signal, error: impl Error + 'static) -> Self {
        Self::new(error, End::Interrupted(signal))
    }

    fn new(error: impl Error + 'static, end: End) -> Self {
        Self { error: Box::new(error), end, reported: false }
    }

    /// Reports the failure in one line on standard error, and returns the exit code.
    pub fn tell(&self) -> u8 {
        if self.end != End::NobodyReads && !self.reported {
            let said = format!("minidlt: {self}");
            // `bench` adds the end of a node's log.
            if self.error.is::<BenchError>() {
                said.lines().for_each(say::note)
            } else {
                say::note(said)
            }
        }
        self.code()
    }

    /// Reports the failure now instead of at the end, because more output follows.
    pub fn tell_now(self) -> Self {
        self.tell();
        Self { reported: true, ..self }
    }

    /// Returns the error, if it is of this type.
    pub fn cause<E: Error + 'static>(&self) -> Option<&E> {
        self.error.downcast_ref()
    }

    pub fn is_interruption(&self) -> bool {
        matches!(self.end, End::Interrupted(_))
    }

    /// A node's settings are wrong, and somebody has to correct them. Only a certificate that is
    /// not valid yet may be right later: after a reboot, the machine's clock may not be set yet.
    pub fn of_node(error: ConfigError) -> Self {
        match error.problem() {
            Problem::NotYetValid { .. } => Self::failed(error),
            Problem::Token(token) if token.is_transient() => Self::failed(error),
            _ => Self::usage(error),
        }
    }

    pub fn code(&self) -> u8 {
        self.end.code()
    }
}

impl fmt::Display for Failure {
    /// Somebody may have given a private key itself, and errors name what was given. It must not
    /// get into logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let said = reworded(&self.error.to_string());
        f.write_str(if may_be_secret(&said) { KEY_GIVEN } else { &said })
    }
}

/// A signal ended a command that had nothing to finish, so there is nothing to report.
impl From<Signal> for Failure {
    fn from(signal: Signal) -> Self {
        Self { reported: true, ..Self::interrupted(signal, SignalExit(signal)) }
    }
}

impl From<ConfigError> for Failure {
    fn from(error: ConfigError) -> Self {
        Self::usage(error)
    }
}

/// A service manager starts a node again after exit code 1, and not after 2.
impl From<StartError> for Failure {
    fn from(error: StartError) -> Self {
        if error.is_temporary() { Self::failed(error) } else { Self::usage(error) }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Config(_)
            | ClientError::Url(_)
            | ClientError::Unreadable { .. }
            | ClientError::Content { .. }
            | ClientError::Change(_)
            | ClientError::Clock { .. }
            | ClientError::Record(_)
            | ClientError::Hiding(HidingError::Openings { .. } | HidingError::Fields(_))
            | ClientError::Usage(_) => Self::usage(error),
            ClientError::Hiding(HidingError::NoField { .. } | HidingError::Random(_))
            | ClientError::File { .. }
            | ClientError::Tls(_)
            | ClientError::Unreachable { .. }
            | ClientError::Certificate { .. }
            | ClientError::RefusesUs { .. }
            | ClientError::Refused { .. }
            | ClientError::Unexpected { .. }
            | ClientError::BadReceipt { .. }
            | ClientError::BadStateProof { .. }
            | ClientError::BadRecordProof { .. }
            | ClientError::BadStatement { .. }
            | ClientError::OtherRevision { .. }
            | ClientError::Edit(_)
            | ClientError::BadIntroduction { .. }
            | ClientError::NoTransaction { .. }
            | ClientError::Undecided { .. }
            | ClientError::NotCommitted { .. }
            | ClientError::Failed { .. }
            | ClientError::IncompleteStep(_)
            | ClientError::IncompleteUpgrade(_)
            | ClientError::NotWithdrawn { .. }
            | ClientError::NoEntry { .. }
            | ClientError::WouldFail { .. }
            | ClientError::Draft { .. }
            | ClientError::OtherNetwork { .. }
            | ClientError::OutdatedGenesis { .. }
            | ClientError::OutdatedNode { .. }
            | ClientError::ChainReplaced { .. }
            | ClientError::NoneAnswers { .. } => Self::failed(error),
        }
    }
}

impl From<ExportError> for Failure {
    fn from(error: ExportError) -> Self {
        match error {
            ExportError::Client(error) => error.into(),
            ExportError::NotYet { .. }
            | ExportError::Nothing { .. }
            | ExportError::Private
            | ExportError::UnknownColumn(_)
            | ExportError::File(FileError::Exists(_) | FileError::Other(_)) => Self::usage(error),
            ExportError::File(_)
            | ExportError::NotLinked(_)
            | ExportError::NotNext(..)
            | ExportError::NoResult(_)
            | ExportError::Behind { .. }
            | ExportError::NotIndexed { .. }
            | ExportError::Hidden { .. }
            | ExportError::NoTransaction
            | ExportError::Workbook(_) => Self::failed(error),
        }
    }
}

impl From<ArchiveError> for Failure {
    fn from(error: ArchiveError) -> Self {
        match error {
            ArchiveError::Follow(FollowError::Client(error)) => error.into(),
            ArchiveError::Occupied(_)
            | ArchiveError::OtherNetwork { .. }
            | ArchiveError::Follow(FollowError::Outdated { .. } | FollowError::OtherChain(_)) => {
                Self::usage(error)
            }
            _ => Self::failed(error),
        }
    }
}

impl From<DeliveryError> for Failure {
    fn from(error: DeliveryError) -> Self {
        match error {
            DeliveryError::Client(error) => error.into(),
            DeliveryError::Follow { error: ref cause, .. }
                if !matches!(**cause, FollowError::OtherChain(_)) =>
            {
                Self::failed(error)
            }
            DeliveryError::Occupied(_) | DeliveryError::Follow { .. } => Self::usage(error),
        }
    }
}

impl From<MirrorError> for Failure {
    fn from(error: MirrorError) -> Self {
        match error {
            MirrorError::Follow(FollowError::Client(error)) => error.into(),
            MirrorError::Follow(FollowError::Outdated { .. }) => Self::usage(error),
            _ if error.may_pass() => Self::failed(error),
            _ => Self::usage(error),
        }
    }
}

impl From<LayoutError> for Failure {
    fn from(error: LayoutError) -> Self {
        match error {
            LayoutError::NotSigned(_) => Self::failed(error),
            LayoutError::Exists(_)
            | LayoutError::NoName(_)
            | LayoutError::NotReplaceable(_)
            | LayoutError::Leftover(_)
            | LayoutError::Genesis(_)
            | LayoutError::Ca(_)
            | LayoutError::OtherBeginning(_)
            | LayoutError::OldRules(_)
            | LayoutError::NoOrganisation(_)
            | LayoutError::OtherHosting(_)
            | LayoutError::Founder(_)
            | LayoutError::NoKey(_)
            | LayoutError::Ahead(_)
            | LayoutError::Config(_) => Self::usage(error),
            LayoutError::Stopped(signal) => Self::interrupted(signal, error),
            LayoutError::Io { .. }
            | LayoutError::Openssl(_)
            | LayoutError::Yaml(_)
            | LayoutError::Name(_) => Self::failed(error),
        }
    }
}

impl From<BenchError> for Failure {
    fn from(error: BenchError) -> Self {
        match error {
            BenchError::Client(error) => error.into(),
            BenchError::Transaction(_) | BenchError::Unsigned | BenchError::AnotherContract(_) => {
                Self::usage(error)
            }
            BenchError::Interrupted { signal, .. } => Self::interrupted(signal, error),
            BenchError::File { .. }
            | BenchError::Init(_)
            | BenchError::Start(_)
            | BenchError::Ended { .. }
            | BenchError::NotReady { .. }
            | BenchError::Stalled { .. }
            | BenchError::Command { .. }
            | BenchError::WrongOutcome { .. }
            | BenchError::NoPorts { .. }
            | BenchError::Preparing { .. }
            | BenchError::Unread { .. }
            | BenchError::Signals(_) => Self::failed(error),
        }
    }
}

/// If the result cannot be printed, the command has failed, unless the reader stopped early.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        let end =
            if error.kind() == io::ErrorKind::BrokenPipe { End::NobodyReads } else { End::Failed };
        Self::new(error, end)
    }
}

/// Refused arguments, reported in one line.
#[derive(Debug, Error)]
pub enum Misuse {
    #[error("no command was given; choose one of those listed above")]
    NoCommand,
    #[error("{said}; see '{help}'")]
    Refused { said: String, help: String },
    #[error("this release has no '{name}'; write '{successor}' instead")]
    Removed { name: &'static str, successor: &'static str },
}

impl Misuse {
    /// `command` is the one whose help the message refers to, if one was given.
    pub fn refused(error: &clap::Error, command: Option<&str>) -> Self {
        let text = error.to_string();
        let mut paragraphs = text.split("\n\n");
        let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
        let mut said = words(paragraphs.next().unwrap_or_default().trim_start_matches("error: "));
        let tips = paragraphs
            .flat_map(str::lines)
            .filter_map(|line| line.trim_start().strip_prefix("tip: "));
        tips.for_each(|tip| said.push_str(&format!(" ({})", words(tip))));
        let help = command
            .map_or_else(|| "minidlt help".into(), |command| format!("minidlt {command} --help"));
        Self::Refused { said, help }
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use minidlt_config::Origin;
    use minidlt_wire::Problem as Refusal;

    use super::*;

    fn code(failure: impl Into<Failure>) -> u8 {
        failure.into().code()
    }

    #[test]
    fn exit_code_of_wrong_usage_is_2() {
        let missing = || io::Error::from(io::ErrorKind::NotFound);
        let config = || ConfigError::Key {
            key: "nodes".into(),
            origin: Origin::Flag("--nodes".into()),
            problem: Box::new(Problem::Missing),
        };
        assert_eq!(code(config()), 2);
        assert_eq!(code(ClientError::Config(config())), 2, "a user's directory");
        assert_eq!(
            code(BenchError::Client(ClientError::Config(config()))),
            2,
            "also under the bench"
        );
        assert_eq!(code(ClientError::Url("foo".into())), 2);
        assert_eq!(code(ClientError::Unreadable { path: "ca.crt".into(), reason: missing() }), 2);
        assert_eq!(
            code(ClientError::Content { path: "ca.crt".into(), what: "no certificate".into() }),
            2
        );
        let record = minidlt_import::RecordError::Io { file: "f.csv".into(), reason: missing() };
        assert_eq!(code(ClientError::Record(record)), 2, "a missing input file");
        assert_eq!(code(LayoutError::Exists(PathBuf::from("network"))), 2);
        assert_eq!(Failure::usage(Misuse::NoCommand).code(), 2);
    }

    /// After a reboot, a node may start before its machine has all addresses, and the right time.
    #[test]
    fn node_is_started_again_if_its_machine_is_not_ready_yet() {
        let failed = |kind: io::ErrorKind| {
            let address = "10.0.0.5:3401".parse().unwrap();
            Failure::from(StartError::port("api_listen", address, kind.into()))
        };
        let missing = failed(io::ErrorKind::AddrNotAvailable);
        assert_eq!(missing.code(), 1, "systemd tries again");
        assert!(
            missing
                .to_string()
                .starts_with("api_listen: 10.0.0.5:3401: this machine has no such address")
        );
        assert_eq!(failed(io::ErrorKind::AddrInUse).code(), 2);
        let wrong = |problem| {
            let problem = Box::new(problem);
            Failure::of_node(ConfigError::Key {
                key: "tls".into(),
                origin: Origin::Flag("--tls".into()),
                problem,
            })
        };
        assert_eq!(
            wrong(Problem::NotYetValid { path: "tls.crt".into(), when: "2027".into() }).code(),
            1,
            "its clock"
        );
        assert_eq!(wrong(Problem::Missing).code(), 2);
    }

    #[test]
    fn exit_code_of_a_failed_attempt_is_1() {
        let url = || "https://localhost:3401".to_owned();
        assert_eq!(code(ClientError::Unreachable { url: url(), reason: "refused".into() }), 1);
        let problem = Refusal::of_status(404, "Not Found");
        assert_eq!(
            code(ClientError::Refused { url: url(), problem: problem.into(), retry_after: None }),
            1
        );
        assert_eq!(
            code(ClientError::OtherNetwork { url: url(), theirs: "a".into(), ours: "b".into() }),
            1
        );
        let full = || io::Error::from(io::ErrorKind::StorageFull);
        assert_eq!(
            code(ClientError::File { path: "out".into(), action: "be written", reason: full() }),
            1
        );
        assert_eq!(code(LayoutError::Io { path: "network".into(), error: full() }), 1);
        assert_eq!(code(full()), 1);
    }

    #[test]
    fn exit_code_after_a_signal_is_that_of_shells() {
        assert_eq!(code(LayoutError::Stopped(Signal::Interrupt)), 130);
        assert_eq!(code(LayoutError::Stopped(Signal::Terminate)), 143);
        assert_eq!(code(LayoutError::Stopped(Signal::HangUp)), 129);
        assert_eq!(
            code(io::Error::from(io::ErrorKind::BrokenPipe)),
            0,
            "a reader that has left is no failure"
        );
    }
}

//! Hands one message to the SMTP server. The library's own transport waits without a limit for a
//! TLS handshake, and does not tell at which step a message has failed.

use std::{fmt, io, time::Duration};

use lettre::{
    Message,
    transport::smtp::{
        self,
        authentication::{Credentials, DEFAULT_MECHANISMS},
        client::{AsyncSmtpConnection as Connection, Certificate, TlsParameters},
        commands,
        extension::{ClientId, Extension, MailParameter},
    },
};
use minidlt_config::{Mail, MailSecurity};
use tokio::time::timeout;

/// Limit: how long the SMTP server may take for each step, such as the handshake or the login. Then
/// the message is tried again later.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Limit: how long it may take to confirm a message, which it may scan first. Other messages wait
/// meanwhile.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(300);

/// Counted in `mail_failed`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// The server is down, silent or busy, or TLS fails. All mail waits for up to five minutes.
    Unreachable,
    /// The server refuses the node's login or its sender. All mail waits for an hour: correct
    /// `sign_in.mail`, and restart the node.
    Refused,
    /// The server cannot take one user's message now. It is tried again within five minutes.
    Deferred,
    /// The server rejects one user's address or message permanently. It is tried again after a day.
    Rejected,
    /// The server did not confirm a message, which may have arrived. It is tried again after five
    /// minutes.
    Unconfirmed,
}

impl FailureKind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Unreachable => "unreachable",
            Self::Refused => "refused",
            Self::Deferred => "deferred",
            Self::Rejected => "rejected",
            Self::Unconfirmed => "unconfirmed",
        }
    }

    pub fn concerns_all_users(self) -> bool {
        matches!(self, Self::Unreachable | Self::Refused)
    }
}

#[derive(Debug)]
pub struct Failure {
    pub kind: FailureKind,
    cause: String,
}

impl Failure {
    pub fn new(kind: FailureKind, cause: impl fmt::Display) -> Self {
        Self { kind, cause: cause.to_string() }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let consequence = match self.kind {
            FailureKind::Unreachable | FailureKind::Deferred => "it is tried again",
            FailureKind::Refused => "all mail waits for an hour; correct sign_in.mail, and restart",
            FailureKind::Rejected => {
                "it is tried again in a day, or when the user saves an address"
            }
            FailureKind::Unconfirmed => "it may have arrived, and is tried again in five minutes",
        };
        write!(f, "{}; {consequence}", self.cause)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Connection,
    Login,
    Sender,
    Recipient,
    Message,
}

impl Step {
    async fn run<T>(
        self,
        work: impl Future<Output = Result<T, smtp::Error>>,
    ) -> Result<T, Failure> {
        let name = self.name();
        let limit = if self == Self::Message { CONFIRMATION_TIMEOUT } else { TIMEOUT };
        let Ok(outcome) = timeout(limit, work).await else {
            let cause = format!("{name}: the server did not answer in {} s", limit.as_secs());
            return Err(Failure::new(self.failure(None), cause));
        };
        outcome
            .map_err(|error| Failure::new(self.failure(Some(&error)), format!("{name}: {error}")))
    }

    fn name(self) -> &'static str {
        match self {
            Self::Connection => "the connection",
            Self::Login => "the login",
            Self::Sender => "the sender",
            Self::Recipient => "the recipient",
            Self::Message => "the message",
        }
    }

    /// Once the recipient is named, a failure is that user's. So no user can pause the others' mail.
    fn failure(self, error: Option<&smtp::Error>) -> FailureKind {
        let is_permanent = error.is_some_and(smtp::Error::is_permanent);
        let is_transient = error.is_some_and(smtp::Error::is_transient);
        match self {
            Self::Login | Self::Sender if is_permanent => FailureKind::Refused,
            Self::Connection | Self::Login | Self::Sender => FailureKind::Unreachable,
            Self::Recipient | Self::Message if is_permanent => FailureKind::Rejected,
            Self::Message if !is_transient => FailureKind::Unconfirmed,
            Self::Recipient | Self::Message => FailureKind::Deferred,
        }
    }
}

pub struct Server {
    host: String,
    port: u16,
    security: MailSecurity,
    tls: TlsParameters,
    credentials: Option<Credentials>,
    own_name: ClientId,
}

impl Server {
    pub fn new(settings: &Mail, own_domain: &str) -> io::Result<Self> {
        let tls = tls_parameters(settings)
            .map_err(|error| io::Error::other(format!("sign_in.mail.ca: {error}")))?;
        let login = settings.login.clone();
        Ok(Self {
            host: settings.host.clone(),
            port: settings.port,
            security: settings.security,
            tls,
            credentials: login.map(|login| Credentials::new(login.user, login.password)),
            own_name: ClientId::Domain(own_domain.into()),
        })
    }

    pub async fn deliver(&self, message: &Message) -> Result<(), Failure> {
        let mut connection = Step::Connection.run(self.connect()).await?;
        let outcome = self.send(&mut connection, message).await;

        // The outcome does not depend on the server's last answer.
        let _ended = timeout(TIMEOUT, connection.abort()).await;
        outcome
    }

    async fn connect(&self) -> Result<Connection, smtp::Error> {
        let address = (self.host.as_str(), self.port);
        let tls = (self.security == MailSecurity::Tls).then(|| self.tls.clone());
        let mut connection =
            Connection::connect_tokio1(address, None, &self.own_name, tls, None).await?;
        if self.security == MailSecurity::StartTls {
            connection.starttls(self.tls.clone(), &self.own_name).await?;
        }
        Ok(connection)
    }

    async fn send(&self, connection: &mut Connection, message: &Message) -> Result<(), Failure> {
        if let Some(credentials) = &self.credentials {
            Step::Login.run(connection.auth(DEFAULT_MECHANISMS, credentials)).await?;
        }

        let envelope = message.envelope();
        let bytes = message.formatted();
        let mut parameters = Vec::new();
        // Only the part of an address before its `@` has no form in ASCII.
        if !bytes.is_ascii() {
            if !connection.server_info().supports_feature(Extension::SmtpUtfEight) {
                let cause = "the server takes only addresses in ASCII";
                return Err(Failure::new(FailureKind::Rejected, cause));
            }
            parameters.push(MailParameter::SmtpUtfEight);
        }
        let sender = commands::Mail::new(envelope.from().cloned(), parameters);
        Step::Sender.run(connection.command(sender)).await?;

        for address in envelope.to() {
            let recipient = commands::Rcpt::new(address.clone(), Vec::new());
            Step::Recipient.run(connection.command(recipient)).await?;
        }
        Step::Recipient.run(connection.command(commands::Data)).await?;
        Step::Message.run(connection.message(&bytes)).await?;
        Ok(())
    }
}

fn tls_parameters(settings: &Mail) -> Result<TlsParameters, smtp::Error> {
    let mut parameters = TlsParameters::builder(settings.host.clone());
    for der in &settings.authorities {
        parameters = parameters.add_root_certificate(Certificate::from_der(der.clone())?);
    }
    parameters.build()
}

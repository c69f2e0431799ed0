//! Mail that tells users how much waits for them. It has counts and a link. Mail servers can read
//! it, so it has no text of any record or type.

mod store;
mod subscription;

use std::{collections::BTreeMap, io, path::Path, thread, time::Duration};

use lettre::{
    Message, SmtpTransport, Transport as _,
    message::{
        Mailbox,
        header::{ContentType, HeaderName, HeaderValue},
    },
    transport::smtp::{
        self,
        authentication::Credentials,
        client::{Certificate, Tls, TlsParameters},
        extension::ClientId,
    },
};
use minidlt_config::{Mail, MailSecurity};
use minidlt_protocol::types::Identity;
use minidlt_services::clock::now;
use minidlt_wire::{Inbox, step_verbs::step_verb};
use tokio::sync::oneshot;

use self::store::SubscriptionStore;
pub use self::subscription::{Subscription, day, fingerprint};

/// Limit: how long an SMTP server may be silent. Then the message is tried again later.
const TIMEOUT: Duration = Duration::from_secs(20);

pub struct Mailer {
    pub(crate) subscriptions: SubscriptionStore,
    transport: SmtpTransport,
    from: Mailbox,
    /// The URL of the console.
    url: String,
}

impl Mailer {
    /// Reads the subscriptions. The server is not asked yet.
    pub fn open(settings: Mail, data_dir: &Path) -> io::Result<Self> {
        let from: Mailbox = settings
            .from
            .parse()
            .map_err(|error| io::Error::other(format!("sign_in.mail.from: {error}")))?;
        let transport = transport(&settings, &from)
            .map_err(|error| io::Error::other(format!("sign_in.mail: {error}")))?;
        Ok(Self {
            subscriptions: SubscriptionStore::open(data_dir)?,
            transport,
            from,
            url: settings.url,
        })
    }

    pub(crate) async fn send(
        &self,
        user: &Identity,
        address: &str,
        inbox: &Inbox,
    ) -> io::Result<()> {
        let message = self.message(user, address, inbox)?;
        let transport = self.transport.clone();
        let (sender, outcome) = oneshot::channel();
        // A thread of the pool would delay the node's stop.
        thread::Builder::new()
            .name("mail".into())
            .spawn(move || drop(sender.send(transport.send(&message))))?;
        outcome.await.map_err(io::Error::other)?.map(drop).map_err(io::Error::other)
    }

    fn message(&self, user: &Identity, address: &str, inbox: &Inbox) -> io::Result<Message> {
        let least = if inbox.more { "At least " } else { "" };
        let items = if inbox.count == 1 { "item is" } else { "items are" };
        let summary = match inbox.count {
            0 => "Items may be waiting".into(),
            count => format!("{least}{count} {items} waiting"),
        };
        let body = format!(
            "{summary} for {user}:\n\n{}\n{}/#/inbox\n\n\
             You can change or stop these messages on that page.\n",
            tasks(inbox),
            self.url
        );
        let message = Message::builder()
            .from(self.from.clone())
            .to(Mailbox::new(None, address.parse().map_err(io::Error::other)?))
            .subject(format!("{summary} for you"))
            .message_id(Some(format!("<{}.{}@{}>", now(), user.name, self.from.email.domain())))
            // Against out-of-office replies.
            .raw_header(HeaderValue::new(
                HeaderName::new_from_ascii_str("Auto-Submitted"),
                "auto-generated".into(),
            ))
            .header(ContentType::TEXT_PLAIN);
        message.body(body).map_err(io::Error::other)
    }
}

/// Returns a line for each kind of task, such as `3 to approve or reject`.
fn tasks(inbox: &Inbox) -> String {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for step in &inbox.steps {
        let verbs: Option<Vec<_>> = step.next.iter().map(|state| step_verb(state)).collect();
        let task = verbs.map_or("update".into(), |verbs| verbs.join(" or "));
        *counts.entry(task).or_default() += 1;
    }
    if !inbox.proposals.is_empty() {
        counts.insert("read and sign".into(), inbox.proposals.len());
    }

    let mut lines = String::new();
    for (task, count) in counts {
        lines += &format!("  {count} to {task}\n");
    }
    lines
}

fn transport(settings: &Mail, from: &Mailbox) -> Result<SmtpTransport, smtp::Error> {
    let mut parameters = TlsParameters::builder(settings.host.clone());
    for der in &settings.authorities {
        parameters = parameters.add_root_certificate(Certificate::from_der(der.clone())?);
    }
    let tls = match settings.security {
        MailSecurity::Tls => Tls::Wrapper(parameters.build()?),
        MailSecurity::StartTls => Tls::Required(parameters.build()?),
        MailSecurity::Loopback => Tls::None,
    };
    let mut builder = SmtpTransport::builder_dangerous(&settings.host)
        .port(settings.port)
        .tls(tls)
        .timeout(Some(TIMEOUT))
        .hello_name(ClientId::Domain(from.email.domain().into()));
    if let Some(login) = &settings.login {
        builder = builder.credentials(Credentials::new(login.user.clone(), login.password.clone()));
    }
    Ok(builder.build())
}

//! The headers and the text of a message.

use std::{collections::BTreeMap, io};

use lettre::{
    Message,
    message::{
        Mailbox,
        header::{ContentType, HeaderName, HeaderValue},
    },
};
use minidlt_config::Mail;
use minidlt_protocol::types::Identity;
use minidlt_services::clock::now;
use minidlt_wire::{Inbox, step_verbs::step_verb};

use super::{
    address::{parse_address, parse_mailbox},
    smtp::{Failure, FailureKind},
};

pub struct Sender {
    from: Mailbox,
    inbox_url: String,
}

impl Sender {
    pub fn new(settings: &Mail) -> io::Result<Self> {
        let Some(from) = parse_mailbox(&settings.from) else {
            return Err(io::Error::other(
                "sign_in.mail.from: write one sender, such as Ledger <ledger@example.com>",
            ));
        };
        Ok(Self { from, inbox_url: format!("{}/#/inbox", settings.url) })
    }

    pub fn domain(&self) -> &str {
        self.from.email.domain()
    }

    pub fn message(
        &self,
        user: &Identity,
        address: &str,
        inbox: &Inbox,
    ) -> Result<Message, Failure> {
        let recipient = parse_address(address)
            .ok_or_else(|| Failure::new(FailureKind::Rejected, "the address is not valid"))?;

        let summary = summary(inbox);
        let body = format!(
            "{summary} for {user}:\n\n{}\n{}\n\nYou can change or stop these messages on that page.\n",
            tasks(inbox),
            self.inbox_url
        );

        let message = Message::builder()
            .from(self.from.clone())
            .to(Mailbox::new(None, recipient))
            .subject(format!("{summary} for you"))
            .message_id(Some(format!("<{}.{}@{}>", now(), user.name, self.domain())))
            // This prevents out-of-office replies.
            .raw_header(header("Auto-Submitted", "auto-generated".into()))
            .raw_header(header("List-Unsubscribe", format!("<{}>", self.inbox_url)))
            .header(ContentType::TEXT_PLAIN);
        message.body(body).map_err(|error| Failure::new(FailureKind::Rejected, error))
    }
}

fn header(name: &'static str, value: String) -> HeaderValue {
    HeaderValue::new(HeaderName::new_from_ascii_str(name), value)
}

fn summary(inbox: &Inbox) -> String {
    let least = if inbox.more { "At least " } else { "" };
    match inbox.count {
        0 => "Items may be waiting".into(),
        1 => format!("{least}1 item is waiting"),
        count => format!("{least}{count} items are waiting"),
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

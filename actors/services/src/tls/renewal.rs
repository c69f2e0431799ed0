//! Uses a renewed certificate while the node runs, and warns before a certificate expires.
//!
//! The node looks at the files every [`LOOK_EVERY`], and when the operator asks for it (SIGHUP). If
//! the certificate or the key is invalid, the node logs why, and continues to use the old pair.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use minidlt_config::{
    Problem,
    authority::Refusal,
    tls::{ExpiryNotice, NODE, TlsFault, TlsFiles, Validity},
};
use tokio::{sync::Notify, time::timeout};

use super::{Certificates, Credentials, Live, RenewCommand, issuer};

/// Limit: how often the node looks at the files of its certificate, besides on SIGHUP.
///
/// inotify does not work for files behind links, in mounts of containers or on network file
/// systems.
pub const LOOK_EVERY: Duration = Duration::from_secs(2);
/// How often the warning about an expiring or expired certificate is repeated.
const SAY_AGAIN: Duration = Duration::from_secs(24 * 3_600);

/// What was found in the files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RenewalOutcome {
    /// The certificate that is in use.
    Same,
    Renewed,
    /// An unusable certificate or key, with the reason.
    Refused(String),
}

/// Renews this node's certificate, and warns about certificates that expire.
pub struct Renewal {
    files: TlsFiles,
    live: Arc<Live>,
    command: Option<RenewCommand>,
    /// Why the pair in the files is not used. Each reason is logged once.
    refused: Option<String>,
    /// The last warning about each certificate: whether it had expired by then, and when this was
    /// logged.
    said: BTreeMap<&'static str, (bool, Instant)>,
}

impl Renewal {
    pub fn new(files: TlsFiles, live: Arc<Live>) -> Self {
        Self { files, live, command: None, refused: None, said: BTreeMap::new() }
    }

    pub fn with_command(self, command: Option<RenewCommand>) -> Self {
        Self { command, ..self }
    }

    /// Runs until the node ends. `asked` is notified when the operator wants the files to be
    /// checked now.
    pub async fn run(mut self, asked: Arc<Notify>) {
        let mut is_asked = false;
        loop {
            let looking = actix_rt::task::spawn_blocking(move || {
                self.look(is_asked);
                self.say(Instant::now());
                self
            });
            // The task does not panic, so it fails only if the runtime stops, at the end of the
            // node.
            let Ok(looked) = looking.await else { return };
            self = looked;

            if let Some(command) = &mut self.command {
                command.tick(is_asked).await;
            }
            is_asked = timeout(LOOK_EVERY, asked.notified()).await.is_ok();
        }
    }

    /// Uses the pair in the files, if it is new and valid. If the operator asked, the result is
    /// logged in any case.
    pub fn look(&mut self, is_asked: bool) -> RenewalOutcome {
        let looked = self.take_up().unwrap_or_else(RenewalOutcome::Refused);

        match &looked {
            RenewalOutcome::Same if is_asked => {
                log::info!(
                    path:% = self.files.certificate.display();
                    "{} holds the certificate in use", self.files.certificate.display()
                )
            }
            RenewalOutcome::Same => {}
            RenewalOutcome::Renewed => {
                let until = self
                    .live
                    .now()
                    .certificate()
                    .map(|own| own.not_after().to_string())
                    .unwrap_or_default();
                log::info!(
                    path:% = self.files.certificate.display();
                    "the certificate in {} is in use now, until {until}",
                    self.files.certificate.display()
                );
            }
            RenewalOutcome::Refused(why) if is_asked || self.refused.as_ref() != Some(why) => {
                log::warn!(
                    error:% = why; "the certificate in the files is not used, the one before stays \
                                    in use: {why}"
                );
            }
            RenewalOutcome::Refused(_) => {}
        }

        self.refused = match &looked {
            RenewalOutcome::Refused(why) => Some(why.clone()),
            RenewalOutcome::Same | RenewalOutcome::Renewed => None,
        };
        looked
    }

    /// Reads the certificate and key, and switches to them if they are new and acceptable. The
    /// error says why they are not used.
    fn take_up(&self) -> Result<RenewalOutcome, String> {
        let found = self.files.read().map_err(text)?;
        let current = self.live.now();
        if current.chain() == Some(found.chain()) {
            return Ok(RenewalOutcome::Same);
        }

        if let Some(revoked) = self.live.revocation(&found.chain()) {
            return Err(revoked.to_string());
        }
        match found.check(&current.authority, NODE) {
            // Accept a certificate that this node cannot verify if the current one is refused
            // anyway, here or by the other nodes. They may trust a new CA that is not on this
            // node's ledger yet. This node can learn of that CA only if it connects with the new
            // certificate.
            Err(TlsFault { problem: Problem::Certificate { .. }, .. })
                if current.refusal().is_some() || self.live.is_turned_away() => {}
            Err(TlsFault { problem: Problem::Expired { path, when, .. }, .. }) => {
                let renewal = issuer::renewal(&self.files, &current.authority);
                return Err(format!("{} expired on {when}; renew it: {renewal}", path.display()));
            }
            checked => checked.map_err(text)?,
        }

        self.live.renew(Credentials::from(&found)).map_err(|error| error.to_string())?;
        Ok(RenewalOutcome::Renewed)
    }

    /// Logs which certificates expire soon or have expired, and repeats each warning once a day.
    /// Returns the names of the certificates logged by this call.
    pub fn say(&mut self, now: Instant) -> Vec<&'static str> {
        let lapses = self.lapses();
        let mut said_now = Vec::new();
        self.said.retain(|which, _| lapses.iter().any(|(other, _)| which == other));

        for (which, lapse) in lapses {
            let is_over = matches!(lapse, ExpiryNotice::Over(_));
            let said = self.said.get(which);
            if said
                .is_some_and(|(over, at)| *over == is_over && now.duration_since(*at) < SAY_AGAIN)
            {
                continue;
            }

            match lapse {
                ExpiryNotice::Soon(text) => log::warn!("{text}"),
                ExpiryNotice::Over(text) => log::error!("{text}"),
            }
            self.said.insert(which, (is_over, now));
            said_now.push(which);
        }

        said_now
    }

    /// The warnings that hold now, each with the name of its certificate.
    pub fn lapses(&self) -> Vec<(&'static str, ExpiryNotice)> {
        let Certificates { own, ca, former_ca } = self.live.certificates();
        let own = own
            .filter(|own| if self.command.is_some() { own.is_urgent() } else { !own.is_routine() });

        let lapse =
            |which, validity: Option<Validity>, words: &dyn Fn(Option<String>) -> String| {
                Some((which, validity?.lapse(words)?))
            };
        let renewal = || issuer::renewal(&self.files, &self.live.now().authority);
        let path = self.files.certificate.display();
        let organisation = &self.files.identity.organisation;

        let mut lapses = vec![
            lapse("own", own, &|left| match left {
                Some(left) => {
                    format!("the certificate in {path} runs out in {left}; renew it: {}", renewal())
                }
                None => format!(
                    "the certificate in {path} has run out: no node and no client connects with \
                     this one until it is renewed, without a restart: {}",
                    renewal()
                ),
            }),
            lapse("ca", ca, &|left| {
                let what = "the certificates it issued are not trusted after that; replace it on \
                            the ledger";
                match left {
                    Some(left) => format!("the CA of {organisation} runs out in {left}: {what}"),
                    None => format!("the CA of {organisation} has run out: {what}"),
                }
            }),
            lapse("former_ca", former_ca, &|left| {
                let what = "certificates it issued must be reissued by the new one";
                match left {
                    Some(left) => {
                        format!("the former CA of {organisation} runs out in {left}: {what}")
                    }
                    None => format!("the former CA of {organisation} has run out: {what}"),
                }
            }),
        ];

        lapses.push(self.distrust());
        lapses.into_iter().flatten().collect()
    }

    /// The warning if the CAs on the ledger do not vouch for this node's certificate, whatever its
    /// dates.
    fn distrust(&self) -> Option<(&'static str, ExpiryNotice)> {
        let current = self.live.now();
        let own = &current.chain()?;
        if let Some(revoked) = self.live.revocation(own) {
            return Some((
                "revocation",
                ExpiryNotice::Over(format!("no node connects with this one: {revoked}")),
            ));
        }

        let refusal =
            NODE.iter().find_map(|purpose| current.authority.check_undated(own, *purpose).err())?;
        if let Refusal::UnknownOrganisation(organisation) = &refusal {
            // Usually this is the first start of a node that joins the network, and has no ledger
            // yet.
            let text = format!(
                "{organisation} is not on the ledger as this node has it: no node and no client \
                 connects with this one unless {organisation} has joined since"
            );
            return Some(("issuer", ExpiryNotice::Soon(text)));
        }

        let renewal = issuer::renewal(&self.files, &current.authority);
        let path = self.files.certificate.display();
        if !self.live.is_turned_away() {
            let text = format!(
                "{path}: {refusal}, by the ledger as this node has it. If the certificate is from \
                 a newer CA, leave it: the node learns of that CA with the blocks. If not, have a \
                 new one issued: {renewal}"
            );
            return Some(("issuer", ExpiryNotice::Soon(text)));
        }

        let text = format!(
            "{path}: {refusal}: no node and no client connects with this one; have a new one \
             issued: {renewal}"
        );
        Some(("issuer", ExpiryNotice::Over(text)))
    }
}

fn text(fault: TlsFault) -> String {
    fault.to_string()
}

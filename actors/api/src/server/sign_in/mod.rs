//! Who somebody without a certificate is.
//!
//! ```text
//! cookie → session ─┐                ┌─ passkey ─┐
//!                   ├→ what is held ─┼─ account ─┴→ login → user and key ─┬→ registry: active, and has that key?
//! bearer → token ───┘                └─ link ─────────────→ user and key ─┘
//! ```
//!
//! Each request goes this whole way. So a suspension, a new key or an enrolment counts at once, and
//! a login that was only asked for is worth nothing.

pub mod certificate;
pub mod challenges;
mod claims;
pub mod expiry;
mod jws;
pub mod passkey;
pub mod provider;
pub mod sessions;

use std::sync::{Arc, Mutex, PoisonError};

use actix::Recipient;
use actix_web::{HttpRequest, HttpResponse, ResponseError as _, http::header};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use minidlt_protocol::{
    crypto::{Domain, PublicKey, Signature, Statement},
    registry::Registry,
    types::{Hash, Identity, Name, Timestamp},
};
use minidlt_services::{
    clock,
    log_limit::LogLimit,
    logins::{Credential, LoginError, LoginStore, UserName},
    messages::signer::SignFrame,
};
use minidlt_wire::{self as wire, CONFIRMATION_HEADER, ProblemKind, SessionState};
use openssl::{rand::rand_bytes, sha::sha256};

use self::{
    challenges::Challenges,
    provider::Provider,
    sessions::{Holder, Session, Sessions},
};
use crate::server::{help, membership::roles, problem::Problem};

pub struct SignIn {
    pub settings: minidlt_config::SignIn,
    pub organisation: Name,
    pub challenges: Challenges,
    pub logins: Arc<LoginStore>,
    pub signer: Recipient<SignFrame>,
    pub sessions: Sessions,
    pub provider: Option<Provider>,
    log: Mutex<LogLimit>,
}

/// By what a request without a certificate names its sender.
#[derive(Clone)]
pub enum Ticket {
    /// The digest of its cookie.
    Cookie(Hash),
    /// What a verified token says.
    Bearer(Box<Session>),
}

impl SignIn {
    pub fn new(
        settings: minidlt_config::SignIn,
        organisation: Name,
        logins: Arc<LoginStore>,
        signer: Recipient<SignFrame>,
    ) -> Self {
        Self {
            challenges: Challenges::new(random()),
            logins,
            signer,
            sessions: Sessions::default(),
            provider: settings
                .provider
                .clone()
                .map(|provider| Provider::new(provider, &settings.url)),
            log: Mutex::default(),
            settings,
            organisation,
        }
    }

    pub fn identity(&self, user: &UserName) -> Identity {
        user.identity(&self.organisation)
    }

    pub fn name_of(&self, user: &Identity) -> UserName {
        UserName::new(user, &self.organisation)
    }

    /// The people of hosted members have no account at the host's provider.
    pub fn needs_provider(&self, user: &UserName) -> bool {
        self.provider.is_some() && !user.is_hosted()
    }

    /// The key that the ledger has for a user.
    pub fn key_of(&self, user: &UserName, registry: &Registry) -> Option<PublicKey> {
        registry.users.get(&self.identity(user)).map(|user| user.public_key)
    }

    pub async fn ticket(&self, request: &HttpRequest) -> Result<Option<Ticket>, Problem> {
        let said = request
            .headers()
            .get(header::AUTHORIZATION)
            .and_then(|value| value.to_str().ok()?.split_once(' '));
        // A proxy may add a header of another scheme.
        let Some((_, token)) = said.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
        else {
            return Ok(self
                .cookie(request, SESSION_COOKIE)
                .map(|token| Ticket::Cookie(digest(token))));
        };
        let provider = self.provider.as_ref();
        let provider =
            provider.ok_or_else(|| required("this node has no provider, so it takes no tokens"))?;
        Ok(Some(Ticket::Bearer(provider.bearer(token.trim()).await?.into())))
    }

    /// `None` if it has ended.
    pub fn session(&self, ticket: &Ticket) -> Option<Session> {
        let session = match ticket {
            Ticket::Cookie(id) => self.sessions.get(id),
            Ticket::Bearer(session) => Some(Session::clone(session)),
        };
        session.filter(|session| clock::now() < session.expires)
    }

    /// Who holds this, by the ledger as it is now.
    pub fn person(&self, holder: &Holder, registry: &Registry) -> wire::Session {
        let passkey = match holder {
            Holder::Credential(credential) => credential.passkey().map(str::to_owned),
            Holder::Link { .. } => None,
        };
        let nobody = wire::Session {
            state: SessionState::Unknown,
            user: None,
            public_key: None,
            passkey,
            fingerprint: None,
            detail: None,
        };

        let Some((user, keys)) = self.user_and_keys(holder, registry) else {
            let admin = format!("an administrator of {}", self.organisation);
            let subject = subject_of(holder)
                .map(|subject| format!(" (subject {subject:?})"))
                .unwrap_or_default();
            let detail = format!(
                "this node knows no user by this sign-in{subject}; ask {admin} for an invitation"
            );
            return wire::Session { detail: Some(detail), ..nobody };
        };
        let identity = self.identity(&user);
        let on_ledger = self.key_of(&user, registry);

        let logins = self.logins.now();
        let accepted = logins
            .invitation(&user, on_ledger)
            .filter(|one| one.public_key.is_some_and(|key| keys.contains(&key)));
        let awaited = accepted.and_then(|one| one.public_key);
        let fingerprint = accepted.and_then(|one| Some(one.join.as_ref()?.request.fingerprint()));
        let admin = format!(
            "an administrator of {}",
            accepted.map_or(&identity, |one| &one.invited_by).organisation
        );
        let (state, detail) = match roles(&identity, &self.organisation, registry) {
            _ if awaited.is_some() => {
                (SessionState::Unconfirmed, Some(format!("{admin} has yet to confirm it")))
            }
            Err(refusal) => (SessionState::Refused, Some(refusal.to_string())),
            Ok(_) if !registry.tenants(&self.organisation).contains(&identity.organisation) => (
                SessionState::Refused,
                Some(format!("{} is not hosted here any more", identity.organisation)),
            ),
            Ok(_) if on_ledger.is_some_and(|key| keys.contains(&key)) => {
                (SessionState::Active, None)
            }
            Ok(_) => {
                let detail = format!(
                    "{identity} has another signing key now; ask {admin} for a new invitation"
                );
                (SessionState::Refused, Some(detail))
            }
        };
        wire::Session {
            state,
            user: Some(identity),
            public_key: awaited.or(on_ledger),
            fingerprint,
            detail,
            ..nobody
        }
    }

    /// A user, and the signing keys of which the ledger must have one.
    fn user_and_keys(
        &self,
        holder: &Holder,
        registry: &Registry,
    ) -> Option<(UserName, Vec<PublicKey>)> {
        let credential = match holder {
            Holder::Link { user, keys } => return Some((user.clone(), keys.clone())),
            Holder::Credential(credential) => credential,
        };
        if let Some(user) = self.listed(credential) {
            return Some((user.clone(), self.key_of(&user, registry).into_iter().collect()));
        }
        let logins = self.logins.now();
        let user = logins.with(credential).next()?.user.clone();
        Some((user, logins.with(credential).map(|login| login.public_key).collect()))
    }

    /// The user whom the settings name for this account.
    pub fn listed(&self, credential: &Credential) -> Option<UserName> {
        let Credential::Account { subject, .. } = credential else { return None };
        self.settings.provider.as_ref()?.users.get(subject).cloned().map(UserName::from)
    }

    /// The user of a ticket, if it may use the API now.
    pub fn user(&self, ticket: &Ticket, registry: &Registry) -> Result<Identity, Problem> {
        let session =
            self.session(ticket).ok_or_else(|| required("the session has ended; sign in again"))?;
        let person = self.person(&session.holder, registry);
        if person.state == SessionState::Unknown
            && let Some(subject) = subject_of(&session.holder)
            && let Some(more) = self.log.lock().unwrap_or_else(PoisonError::into_inner).allow()
        {
            let advice = "invite the person, or list it in sign_in.provider.users";
            log::info!(
                subject, held_back = more;
                "sign-in: no user has the subject {subject:?}; {advice}{more}"
            );
        }
        match person {
            wire::Session { state: SessionState::Active, user: Some(user), .. } => Ok(user),
            wire::Session { state: SessionState::Refused, detail, .. } => {
                Err(Problem::forbidden(detail.unwrap_or_default()))
            }
            wire::Session { detail, .. } => Err(required(detail.unwrap_or_default())),
        }
    }

    /// Checks that this key has signed the request.
    pub fn confirm(
        &self,
        request: &HttpRequest,
        network: &Hash,
        user: &Identity,
        key: &PublicKey,
    ) -> Result<(), Problem> {
        let missing = || {
            let detail = format!(
                "signing in only lets {user} read; the signing key must confirm this request"
            );
            Problem::new(ProblemKind::ConfirmationRequired, detail)
        };
        let is_signed = |(challenge, signature): &(&str, &str)| {
            let text = format!("{user}\n{challenge}\n{} {}", request.method(), request.path());
            let statement = Statement::new(Domain::Request, network, [text.as_bytes()]);
            let signature =
                Signature::normalise(key.kind(), &decode(signature).unwrap_or_default());
            signature.is_ok_and(|signature| key.verify(&statement, &signature).is_ok())
        };
        // Two, where a new key confirms it beside the old one.
        let said = request
            .headers()
            .get(CONFIRMATION_HEADER)
            .and_then(|value| value.to_str().ok())
            .unwrap_or_default();
        let mut said = said.splitn(2, ',').filter_map(|one| one.trim().split_once('.'));
        let (challenge, _) = said.find(is_signed).ok_or_else(missing)?;
        let spent = self.challenges.spend(challenge, &self.name_of(user).to_string());
        spent.map_err(|why| Problem::new(ProblemKind::ConfirmationRequired, why))
    }

    pub fn cookie<'a>(&self, request: &'a HttpRequest, name: &str) -> Option<&'a str> {
        let name = self.cookie_name(name);
        let lines = request.headers().get_all(header::COOKIE);
        let pairs = lines
            .filter_map(|line| std::str::from_utf8(line.as_bytes()).ok())
            .flat_map(|line| line.split(';'));
        pairs
            .filter_map(|pair| pair.trim().split_once('='))
            .find(|(one, _)| *one == name)
            .map(|(_, value)| value)
    }

    /// The header that sets a cookie until the browser ends, or removes it.
    pub fn set_cookie(&self, name: &str, value: Option<&str>) -> (header::HeaderName, String) {
        let secure = if self.is_https() { "; Secure" } else { "" };
        let end = if value.is_none() { "; Max-Age=0" } else { "" };
        let name = self.cookie_name(name);
        let value = value.unwrap_or_default();
        (header::SET_COOKIE, format!("{name}={value}; Path=/; HttpOnly; SameSite=Lax{secure}{end}"))
    }

    /// Browsers do not keep the ports of a host apart. With the prefix, no other host of the domain
    /// can set it.
    fn cookie_name(&self, name: &str) -> String {
        let prefix = if self.is_https() { "__Host-" } else { "" };
        format!("{prefix}minidlt-{name}-{}", self.settings.address.port())
    }

    fn is_https(&self) -> bool {
        self.settings.url.starts_with("https:")
    }

    /// The host and the port that people open.
    pub fn authority(&self) -> &str {
        self.settings.url.split_once("://").map_or("", |(_, authority)| authority)
    }
}

/// The subject of an account, for messages. A valid one has at most 255 characters.
fn subject_of(holder: &Holder) -> Option<String> {
    let Holder::Credential(Credential::Account { subject, .. }) = holder else { return None };
    Some(format!("{subject:.255}"))
}

pub const SESSION_COOKIE: &str = "session";

pub fn required(detail: impl Into<String>) -> Problem {
    Problem::new(ProblemKind::SignInRequired, detail)
}

pub fn refused(detail: impl Into<String>) -> Problem {
    Problem::new(ProblemKind::SignInRefused, detail)
}

impl From<LoginError> for Problem {
    fn from(error: LoginError) -> Self {
        match error {
            LoginError::Taken(_) => refused(error.to_string()),
            LoginError::TooManyLogins | LoginError::TooManyInvitations => {
                Self::too_many_requests(error.to_string())
            }
            LoginError::Unwritten => Self::internal(error.to_string()),
        }
    }
}

fn random() -> [u8; 32] {
    let mut bytes = [0; 32];
    rand_bytes(&mut bytes).expect("the system has random numbers");
    bytes
}

/// A secret for a cookie or a link. The node keeps only its [`digest`].
pub fn token() -> String {
    encode(&random())
}

pub fn digest(token: &str) -> Hash {
    Hash::from_bytes(sha256(token.as_bytes()))
}

pub fn after(time: std::time::Duration) -> Timestamp {
    clock::now().plus_millis(time.as_secs() * 1_000)
}

fn encode(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn decode(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text).ok()
}

/// A refusal as a page if a person will see it, and else as it is.
pub fn shown(request: &HttpRequest, sign_in: &SignIn, problem: &Problem) -> HttpResponse {
    let accepted = request.headers().get(header::ACCEPT).and_then(|value| value.to_str().ok());
    if accepted.is_some_and(|accepted| accepted.contains("text/html")) {
        help::refusal(problem, &sign_in.settings.url)
    } else {
        problem.error_response()
    }
}

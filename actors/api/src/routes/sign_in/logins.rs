//! A person's own ways to sign in.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::crypto::PublicKey;
use minidlt_services::{
    clock,
    logins::{Credential, Login, Logins, UserName},
};
use minidlt_wire::{self as wire, NewLogin, NewPasskey};

use super::{at_home, change, end_sessions};
use crate::{
    State,
    server::{
        audit,
        auth::{By, Proof},
        body,
        problem::Problem,
        sign_in::{SignIn, Ticket, passkey, refused, sessions::Holder, token},
    },
};

/// Limit: the longest id or key of a passkey, sealed key, or name of a device, in bytes. Beyond
/// it: 400.
const LOGIN_FIELD_BYTES: usize = 1_400;

pub fn check_size(member: &str, text: Option<&str>) -> Result<(), Problem> {
    if text.is_some_and(|text| text.len() > LOGIN_FIELD_BYTES) {
        Err(Problem::bad_request(format!("{member}: it has more than {LOGIN_FIELD_BYTES} bytes")))
    } else {
        Ok(())
    }
}

/// The logins that a request asks for: for the credential of its session, a new passkey, and a
/// known one that seals the key.
pub struct Additions {
    held: Option<Login>,
    passkey: Option<Login>,
    sealing: Option<Login>,
}

impl Additions {
    /// `current` is the user's key on the ledger, if it has confirmed the request.
    pub fn new(
        sign_in: &SignIn,
        user: &UserName,
        current: Option<PublicKey>,
        held: Option<Credential>,
        new: NewLogin,
    ) -> Result<Self, Problem> {
        let NewLogin { public_key, passkey, mut sealed_key, sealed_by, device } = new;
        check_size("sealed_key", sealed_key.as_deref())?;
        check_size("device", Some(&device))?;
        if let Some(NewPasskey { id, public_key }) = &passkey {
            check_size("passkey.id", Some(id))?;
            check_size("passkey.public_key", Some(public_key))?;
            let kinds = "passkey.public_key: it is not an ES256, EdDSA or RS256 key";
            passkey::public_key(public_key).ok_or_else(|| Problem::bad_request(kinds))?;
        }
        let listed = held.as_ref().and_then(|held| sign_in.listed(held));
        if let Some(other) = listed.as_ref().filter(|listed| *listed != user) {
            return Err(refused(format!("this sign-in is that of the user {other}; use another")));
        }
        // Its line in the settings is its login, so that removing the line ends it.
        let held = held.clone().filter(|_| listed.is_none());
        if sealed_by.is_some() && (sealed_key.is_none() || passkey.is_some()) {
            return Err(Problem::bad_request(
                "sealed_by: send it with sealed_key, and without passkey",
            ));
        }
        let all = sign_in.logins.now();
        let own_passkey = |id: String| {
            let mut own = all
                .logins
                .iter()
                .filter(|login| login.user == *user && Some(login.public_key) == current);
            let found = own
                .find(|login| login.credential.passkey() == Some(&id))
                .map(|login| login.credential.clone());
            found.ok_or_else(|| {
                Problem::bad_request("sealed_by: name one of the passkeys that /v1/logins lists")
            })
        };
        let sealing = sealed_by.map(own_passkey).transpose()?;
        let mut login = |credential| Login {
            id: token(),
            credential,
            user: user.clone(),
            public_key,
            sealed_key: sealed_key.take(),
            device: device.clone(),
            created: clock::now(),
        };
        let passkey = passkey
            .map(|NewPasskey { id, public_key }| login(Credential::Passkey { id, public_key }));
        Ok(Self { passkey, sealing: sealing.map(&mut login), held: held.map(login) })
    }

    pub fn passkey(&self) -> Option<Credential> {
        self.passkey.as_ref().map(|login| login.credential.clone())
    }

    pub fn add_to(self, logins: &mut Logins) -> Result<(), Problem> {
        // Nothing shows that the caller holds a passkey that it names. So it must not name
        // another's.
        if self
            .passkey()
            .as_ref()
            .and_then(Credential::passkey)
            .is_some_and(|id| logins.with_passkey(id).is_some())
        {
            return Err(refused("this node has this passkey already; make a new one"));
        }
        let is_known = |new: &Login| {
            logins
                .with(&new.credential)
                .any(|login| (&login.user, login.public_key) == (&new.user, new.public_key))
        };
        let held = self.held.filter(|held| held.sealed_key.is_some() || !is_known(held));
        held.into_iter()
            .chain(self.passkey)
            .chain(self.sealing)
            .try_for_each(|login| Ok(logins.add(login)?))
    }
}

pub async fn list(state: web::Data<State>, By(caller): By) -> Result<HttpResponse, Problem> {
    let (sign_in, user) = &at_home(&state, &caller)?;
    let all = sign_in.logins.now();
    let key = sign_in.key_of(user, &state.api.members.registry());
    let own =
        all.logins.iter().filter(|login| login.user == *user && Some(login.public_key) == key);
    let shown = |Login { id, credential, sealed_key, device, created, .. }: Login| {
        let passkey = credential.passkey().map(str::to_owned);
        wire::Login { id, passkey, sealed_key, device, created }
    };
    Ok(HttpResponse::Ok().json(wire::Logins { logins: own.cloned().map(shown).collect() }))
}

pub async fn add(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let (sign_in, user) = at_home(&state, &caller)?;
    let new: NewLogin = body::json(&state, &caller.identity, &request, payload).await?;
    // A passkey outlasts the CA that a stolen certificate is from.
    let Proof::Ticket(ticket @ Ticket::Cookie(session)) = &caller.proof else {
        return Err(Problem::forbidden(format!(
            "only who has signed in at {} adds a login",
            sign_in.settings.url
        )));
    };
    caller.confirms(&state, &request)?;
    let held = match sign_in.session(ticket).map(|session| session.holder) {
        Some(Holder::Credential(credential)) => Some(credential),
        _ => None,
    };
    let on_ledger = sign_in.key_of(&user, &state.api.members.registry());
    let key = new.public_key;
    // Otherwise a thief of the old key could name the one that is about to replace it.
    if on_ledger != Some(key) {
        sign_in.confirm(&request, &state.network, &caller.identity, &key)?;
    }
    let is_by_link = held.is_none();
    let additions = Additions::new(sign_in, &user, on_ledger, held, new)?;
    // From now on it signs the person in, so a later key must be carried over to it.
    let passkey =
        additions.passkey().filter(|_| !sign_in.needs_provider(&user) && on_ledger == Some(key));
    change(&state, |logins| additions.add_to(logins)).await?;
    if is_by_link {
        let link = Holder::Link { user, keys: on_ledger.into_iter().chain([key]).collect() };
        sign_in.sessions.set_holder(session, passkey.map_or(link, Holder::Credential));
    }
    audit::note(&caller.identity, format_args!("has added a login"));
    Ok(HttpResponse::NoContent().finish())
}

pub async fn remove(
    state: web::Data<State>,
    By(caller): By,
    id: web::Path<String>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let (sign_in, user) = at_home(&state, &caller)?;
    caller.confirms(&state, &request)?;
    let who = caller.identity.clone();
    let name = user.clone();
    change(&state, move |all| {
        let own = all.logins.iter().find(|login| login.id == *id && login.user == name);
        let credential = own
            .ok_or_else(|| Problem::not_found(format!("{who} has no such login")))?
            .credential
            .clone();
        all.logins.retain(|login| login.credential != credential);
        Ok(())
    })
    .await?;
    let own = if let Proof::Ticket(Ticket::Cookie(own)) = &caller.proof { Some(own) } else { None };
    end_sessions(&state, sign_in, &user, own);
    audit::note(&caller.identity, format_args!("has removed a login"));
    Ok(HttpResponse::NoContent().finish())
}

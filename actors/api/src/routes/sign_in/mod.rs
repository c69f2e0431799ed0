//! Signing in and out. These routes are open to anybody, but only at the node's sign-in address.
//!
//! A person signs in with a passkey, with a single-use link, or through the *provider*, the
//! company's OpenID Connect service. A *login* ties a passkey or a provider's account to a user.

pub mod invitations;
pub mod logins;

use std::{
    future::{Ready, ready},
    sync::Arc,
};

use actix_web::{
    FromRequest, HttpRequest, HttpResponse, HttpResponseBuilder, dev::Payload, http::header, web,
};
use minidlt_protocol::{registry::MemberStatus, types::Hash};
use minidlt_services::{
    logins::{Credential, Login, Logins, UserName},
    messages::sync::Progress,
};
use minidlt_wire::{
    self as wire, Assertion, Link, LinkToken, NewLink, OpenedLink, SessionState,
    limits::SIGN_IN_BYTES,
};
use serde::{Deserialize, de::DeserializeOwned};
use tokio::time::timeout;

use super::catch_up::is_up_to_date;
use crate::{
    State, blocking,
    server::{
        audit,
        auth::{By, Caller, Proof},
        body,
        parameters::{self, Query},
        problem::Problem,
        sign_in::{
            SESSION_COOKIE, SignIn, Ticket, after, digest, passkey,
            provider::{Provider, error_text},
            refused,
            sessions::{Holder, SESSION_TIME, Session},
            shown,
        },
    },
};

/// Ties the return from the provider to the browser that went there.
const STATE_COOKIE: &str = "state";

/// A request to the address for signing in.
pub struct SignInRequest {
    state: web::Data<State>,
    sign_in: web::Data<SignIn>,
    request: HttpRequest,
}

impl FromRequest for SignInRequest {
    type Error = Problem;
    type Future = Ready<Result<Self, Problem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        let state = request.app_data().cloned();
        let sign_in = request.app_data().cloned();
        let visit = state.zip(sign_in).map(|(state, sign_in)| Self {
            state,
            sign_in,
            request: request.clone(),
        });
        ready(visit.ok_or_else(|| {
            Problem::not_found("people sign in at the url that /v1/sign-in names, not here")
        }))
    }
}

impl SignInRequest {
    async fn body<T: DeserializeOwned>(&self, payload: web::Payload) -> Result<T, Problem> {
        let read =
            timeout(self.state.api.limits.head_time, payload.to_bytes_limited(SIGN_IN_BYTES)).await;
        let read =
            read.map_err(|_| Problem::request_timeout("the body did not come in time; try again"))?;
        let read = read.map_err(|_| Problem::body_too_large(SIGN_IN_BYTES))?;
        let body =
            read.map_err(|error| Problem::bad_request(format!("the body broke off: {error}")))?;
        Ok(parameters::json(&body)?)
    }

    fn ticket(&self) -> Option<Ticket> {
        self.sign_in
            .cookie(&self.request, SESSION_COOKIE)
            .map(|token| Ticket::Cookie(digest(token)))
    }

    fn session(&self) -> Option<Session> {
        self.sign_in.session(&self.ticket()?)
    }

    fn person(&self, session: &Session) -> wire::Session {
        self.sign_in.person(&session.holder, &self.state.api.members.registry())
    }

    /// Opens a session in place of the one that the browser has.
    fn open(
        &self,
        session: Session,
        response: &mut HttpResponseBuilder,
    ) -> Result<wire::Session, Problem> {
        let person = self.person(&session);
        let token = self
            .sign_in
            .sessions
            .open(session, person.user.as_ref().map(|user| self.sign_in.name_of(user)))?;
        self.end();
        response.append_header(self.sign_in.set_cookie(SESSION_COOKIE, Some(&token)));
        if let Some(user) = person.user.as_ref().filter(|_| person.state == SessionState::Active) {
            log::info!(caller:% = user; "{user} has signed in");
        }
        Ok(person)
    }

    fn end(&self) {
        if let Some(Ticket::Cookie(id)) = self.ticket()
            && self.sign_in.sessions.end(&id)
        {
            self.state.signed_out.send_replace(());
        }
    }

    fn provider(&self) -> Result<&Provider, Problem> {
        self.sign_in
            .provider
            .as_ref()
            .ok_or_else(|| Problem::not_found("this node has no provider; use your passkey"))
    }

    fn shown(&self, answer: Result<HttpResponse, Problem>) -> HttpResponse {
        answer.unwrap_or_else(|problem| shown(&self.request, &self.sign_in, &problem))
    }
}

/// Describes how to sign in at this node, and the browser's session if it has one.
pub async fn get(state: web::Data<State>, visit: Option<SignInRequest>) -> HttpResponse {
    let sign_in = state.sign_in.as_deref();
    let sign_out_url = visit.as_ref().and_then(|visit| visit.session()?.sign_out_url);
    let session = visit.and_then(|visit| Some(visit.person(&visit.session()?)));
    let own = &state.api.me.organisation;
    let is_hosted =
        session.iter().flat_map(|session| &session.user).any(|user| user.organisation != *own);

    HttpResponse::Ok().json(wire::SignIn {
        hosts: state.api.members.registry().tenants(own).hosted().next().is_some(),
        url: sign_in.map(|sign_in| sign_in.settings.url.clone()),
        organisation: state.api.me.organisation.clone(),
        network: state.network,
        provider: sign_in
            .filter(|_| !is_hosted)
            .and_then(|sign_in| Some(sign_in.settings.provider.as_ref()?.issuer.clone())),
        challenge: sign_in.map(|sign_in| sign_in.challenges.issue()).unwrap_or_default(),
        // Omit a session whose passkey was removed.
        session: session.filter(|session| session.user.is_some() || session.passkey.is_none()),
        sign_out_url,
    })
}

/// Verifies a passkey's response to a challenge, and opens a session.
pub async fn by_passkey(
    visit: SignInRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let assertion: Assertion = visit.body(payload).await?;
    let sign_in = &visit.sign_in;
    let logins = sign_in.logins.now();

    // With a provider, only users of hosted organisations may sign in by passkey. Otherwise someone
    // who has left the company would still get in.
    if sign_in.provider.is_some()
        && logins.with_passkey(&assertion.id).is_none_or(|login| !login.user.is_hosted())
    {
        return Err(refused("here, everybody signs in with the company's account"));
    }

    let Some(Login {
        user, credential: credential @ Credential::Passkey { public_key, .. }, ..
    }) = logins.with_passkey(&assertion.id)
    else {
        let organisation = &sign_in.organisation;
        let advice =
            format!("choose another, or ask an administrator of {organisation} for an invitation");
        return Err(refused(format!("this node does not know this passkey; {advice}")));
    };

    let challenge = passkey::verify(&assertion, public_key, &sign_in.settings.url);
    let challenge = challenge
        .ok_or_else(|| refused("the passkey has not verified you for this page; try again"))?;
    sign_in.challenges.spend(&challenge, &user.to_string()).map_err(refused)?;

    let mut response = HttpResponse::Ok();
    let person = visit.open(Session::of(credential.clone()), &mut response)?;
    Ok(response.json(person))
}

pub async fn by_link(visit: SignInRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let LinkToken { token } = visit.body(payload).await?;
    let used = || {
        refused(
            "this link was used before, or is too old; make a new one in Your key, or with minidlt \
             console",
        )
    };
    let (session, sealed_key) = visit.sign_in.sessions.follow(&token).ok_or_else(used)?;

    let mut response = HttpResponse::Ok();
    let session = visit.open(session, &mut response)?;
    Ok(response.json(OpenedLink { session, sealed_key }))
}

pub async fn to_provider(visit: SignInRequest) -> HttpResponse {
    let answer = async {
        let state = visit.sign_in.challenges.issue();
        let address = visit.provider()?.address(&state, &visit.sign_in.challenges).await?;
        let cookie = visit.sign_in.set_cookie(STATE_COOKIE, Some(&state));
        Ok(HttpResponse::SeeOther()
            .insert_header((header::LOCATION, address))
            .append_header(cookie)
            .finish())
    };
    visit.shown(answer.await)
}

/// The query with which the provider sends the browser back. Unknown parameters are allowed,
/// because providers add their own.
#[derive(Deserialize)]
pub struct Callback {
    code: Option<String>,
    state: Option<String>,
    error: Option<String>,
    error_description: Option<String>,
}

/// Completes a sign-in at the provider: checks `state`, redeems the code, and opens a session.
pub async fn from_provider(visit: SignInRequest, Query(callback): Query<Callback>) -> HttpResponse {
    let Callback { code, state, error, error_description } = callback;
    let sign_in = &visit.sign_in;
    let challenges = &visit.sign_in.challenges;

    let answer = async {
        let provider = visit.provider()?;
        let own = sign_in.cookie(&visit.request, STATE_COOKIE);
        let state = state.filter(|state| Some(state.as_str()) == own && challenges.is_open(state));
        let stale = "this sign-in was used before, took too long, or began in another browser; \
                     sign in again";
        let state = state.ok_or_else(|| refused(stale))?;

        let said = error_text(&error.unwrap_or_default(), error_description.as_deref());
        let denied = format!(
            "the provider has not signed you in ({said}); try again, or ask those who run it"
        );
        let session =
            provider.redeem(code.ok_or_else(|| refused(denied))?, &state, challenges).await?;
        challenges
            .spend(&state, session.account.as_deref().unwrap_or_default())
            .map_err(refused)?;

        let mut response = HttpResponse::SeeOther();
        visit.open(session, &mut response)?;
        Ok(response
            .insert_header((header::LOCATION, "/"))
            .append_header(sign_in.set_cookie(STATE_COOKIE, None))
            .finish())
    };

    visit.shown(answer.await)
}

pub async fn end(visit: SignInRequest) -> HttpResponse {
    visit.end();
    HttpResponse::NoContent().append_header(visit.sign_in.set_cookie(SESSION_COOKIE, None)).finish()
}

/// Creates a single-use link that opens a session as the caller.
pub async fn make_link(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let (sign_in, user) = at_home(&state, &caller)?;
    let NewLink { sealed_key } = body::json(&state, &caller.identity, &request, payload).await?;
    logins::check_size("sealed_key", sealed_key.as_deref())?;
    caller.confirms(&state, &request)?;

    // No session outlasts the one that it came from, or links would be a way around the provider.
    let expires = match &caller.proof {
        Proof::Certificate(_) => after(SESSION_TIME),
        Proof::Ticket(ticket) => {
            sign_in.session(ticket).map(|session| session.expires).unwrap_or_default()
        }
    };
    let keys = sign_in.key_of(&user, &state.api.members.registry()).into_iter().collect();
    let session = Session {
        holder: Holder::Link { user: user.clone(), keys },
        expires,
        account: None,
        sign_out_url: None,
    };
    let (token, expires) = sign_in.sessions.link(session, user, sealed_key)?;

    // A revocation may have come while the body was read.
    caller.why_dismissed(&state).map_or(Ok(()), |why| Err(Problem::forbidden(why)))?;

    audit::note(&caller.identity, format_args!("has made a link to sign in"));
    Ok(HttpResponse::Ok()
        .json(Link { url: format!("{}/#/link/{token}", sign_in.settings.url), expires }))
}

/// Returns the node's sign-in service and the caller's name in it. Fails unless the caller is a
/// user of an organisation that this node serves.
fn at_home<'a>(state: &'a State, caller: &Caller) -> Result<(&'a SignIn, UserName), Problem> {
    let none = "nobody signs in at this node; its operator can give it the setting sign_in";
    let sign_in = state.sign_in.as_deref().ok_or_else(|| Problem::not_found(none))?;

    let who = &caller.identity;
    if !state.api.serves(&who.organisation) || !state.api.members.registry().users.contains_key(who)
    {
        let detail = format!(
            "only users of {} sign in here; ask a node of {}",
            sign_in.organisation, who.organisation
        );
        return Err(Problem::forbidden(detail));
    }

    Ok((sign_in, sign_in.name_of(who)))
}

/// Changes the logins. A node that is behind refuses, because it would prune the logins of users
/// that it does not know yet.
async fn change<T: Send + 'static>(
    state: &State,
    change: impl FnOnce(&mut Logins) -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    is_up_to_date(state).await?;
    let sign_in: Arc<SignIn> =
        state.sign_in.clone().ok_or_else(|| Problem::internal("nobody signs in here"))?;

    // Prune only when caught up: the organisation's other nodes also forget the pruned logins.
    let members = state.api.members.clone();
    let is_current = *state.api.progress.borrow() == Progress::CaughtUp;
    let changed = blocking(move || {
        let key_of = |user: &UserName| {
            let registry = members.registry();
            let user = sign_in.identity(user);
            let listed =
                registry.users.get(&user).filter(|user| user.standing != MemberStatus::Revoked);
            listed
                .or_else(|| registry.reader_at(&user, &sign_in.organisation))
                .map(|user| user.public_key)
        };

        sign_in.logins.change(|logins| {
            if is_current {
                logins.prune(key_of);
            }
            change(logins)
        })
    });
    changed.await
}

/// Ends a user's links and sessions, except the session `but`. A lost device may hold any of them.
fn end_sessions(state: &State, sign_in: &SignIn, user: &UserName, but: Option<&Hash>) {
    sign_in.sessions.end_of(user, but);
    state.signed_out.send_replace(());
}

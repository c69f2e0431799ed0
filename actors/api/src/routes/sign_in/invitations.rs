//! Invitations. Accepting one creates a login, but grants nothing: the login takes effect only once
//! an authorised user has put its key on the ledger.

use std::collections::BTreeSet;

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    crypto::PublicKey,
    display_names::DisplayName,
    governance::{self, Change, Join, JoinRefusal, check_new_name},
    registry::{MemberStatus, Registry, Role},
    transaction::Refusal,
    types::{Identity, Name},
};
use minidlt_services::logins::{Credential, INVITATION_TIME, Invitation, Logins, UserName};
use minidlt_wire::{self as wire, Acceptance, Invitations, Link, LinkToken, NewInvitation};

use super::{SignInRequest, at_home, change, end_sessions, logins::Additions};
use crate::{
    State,
    server::{
        audit,
        auth::{By, Caller},
        body,
        parameters::part,
        problem::Problem,
        sign_in::{
            SignIn, after, digest, refused,
            sessions::{Holder, Session},
            token,
        },
    },
};

/// Returns the node's sign-in service, if the caller may invite users here.
fn inviting<'a>(state: &'a State, caller: &Caller) -> Result<&'a SignIn, Problem> {
    let (sign_in, _) = at_home(state, caller)?;
    caller.require(Role::UserInvoker).or_else(|_| caller.require(Role::Admin))?;
    Ok(sign_in)
}

/// As on the ledger, only an admin manages a user who has a privileged role, is invited with one,
/// or is to get one.
fn may_manage(
    caller: &Caller,
    (user, name): (&Identity, &UserName),
    roles: &BTreeSet<Role>,
    registry: &Registry,
    logins: &Logins,
) -> Result<(), Problem> {
    let held = registry.users.get(user).map(|user| &user.roles);
    let offered = logins.invitations.get(name).map(|invitation| &invitation.roles);
    match held.into_iter().chain(offered).flatten().chain(roles).find(|role| role.is_privileged()) {
        Some(role) if !caller.roles.contains(&Role::Admin) => Err(Problem::forbidden(format!(
            "{user} has or would get the role '{role}', so only an admin can make or withdraw this \
             invitation; ask one"
        ))),
        _ => Ok(()),
    }
}

/// Checks the invitation of an organisation: a new one, or a hosted one that moves here or needs a
/// new admin.
fn may_host(
    sign_in: &SignIn,
    caller: &Caller,
    organisation: &Name,
    registry: &Registry,
) -> Result<(), Problem> {
    if caller.identity.organisation != sign_in.organisation {
        return Err(Problem::forbidden(format!(
            "only admins of {} invite organisations here",
            sign_in.organisation
        )));
    }

    let checked = match registry.host_of(organisation) {
        _ if !registry.rules.has_join_requests() => Err(JoinRefusal::Rules(registry.rules).into()),
        host if host == organisation => check_new_name(organisation, registry),
        _ => Ok(()),
    };
    checked.map_err(|refused| Problem::refused(&Refusal::from(refused)))
}

/// Checks that an organisation's request is the one that it was invited to make, and that the
/// ledger would take it.
fn check_join(
    state: &State,
    join: Option<&Join>,
    admin: &Identity,
    key: PublicKey,
) -> Result<(), Problem> {
    let fits = |Join { request, .. }: &&Join| {
        (request.network, &request.admin(), request.admin_key, request.votes)
            == (state.network, admin, key, false)
            && request.host.as_ref() == Some(&state.api.me.organisation)
    };
    let join = join.filter(fits).ok_or_else(|| {
        Problem::bad_request("join: it is missing, or does not match the invitation")
    })?;

    let change = Change::Join(join.clone().into());
    let members = &state.api.members;
    let entries = governance::entries(&change, &members.registry(), members.ledger_clock().now);
    entries.map(drop).map_err(|refused| Problem::refused(&Refusal::from(refused)))
}

/// Returns the invitations that are open or await confirmation.
fn open(sign_in: &SignIn, registry: &Registry) -> Vec<(UserName, Invitation)> {
    let logins = sign_in.logins.now();
    let open = |user: &UserName| {
        Some((user.clone(), logins.invitation(user, sign_in.key_of(user, registry))?.clone()))
    };
    logins.invitations.keys().filter_map(open).collect()
}

fn shown(
    sign_in: &SignIn,
    registry: &Registry,
    (user, invitation): (UserName, Invitation),
) -> wire::Invitation {
    let Invitation { roles, display_name, invited_by, expires, public_key, account, join, .. } =
        invitation;
    let user = sign_in.identity(&user);
    let moves = user.organisation != invited_by.organisation
        && registry.organisations.contains_key(&user.organisation);
    wire::Invitation {
        user,
        join,
        moves,
        roles,
        display_name,
        invited_by,
        expires,
        public_key,
        account,
    }
}

pub async fn list(state: web::Data<State>, By(caller): By) -> Result<HttpResponse, Problem> {
    let sign_in = inviting(&state, &caller)?;
    let registry = state.api.members.registry();
    let mut all = open(sign_in, &registry);
    all.retain(|(_, invitation)| {
        invitation.invited_by.organisation == caller.identity.organisation
    });
    all.sort_by_key(|(_, invitation)| invitation.expires);
    Ok(HttpResponse::Ok().json(Invitations {
        invitations: all.into_iter().map(|one| shown(sign_in, &registry, one)).collect(),
    }))
}

/// Invites a user, or the admin of an organisation to be hosted, and returns the link to send them.
pub async fn invite(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let sign_in = inviting(&state, &caller)?;
    let NewInvitation { user, organisation, mut roles, display_name } =
        body::json(&state, &caller.identity, &request, payload).await?;
    let name = display_name.as_deref().map(str::parse::<DisplayName>).transpose();
    name.map_err(|error| Problem::bad_request(format!("display_name: {error}")))?;

    let identity =
        Identity::new(user, organisation.unwrap_or_else(|| caller.identity.organisation.clone()));
    let registry = state.api.members.registry();
    let user = sign_in.name_of(&identity);
    if identity.organisation != caller.identity.organisation {
        may_host(sign_in, &caller, &identity.organisation, &registry)?;
        roles = [Role::Admin].into();
    }

    let is_revoked =
        registry.users.get(&identity).is_some_and(|user| user.standing == MemberStatus::Revoked);
    if (is_revoked && identity.organisation == caller.identity.organisation)
        || registry.nodes.contains_key(&identity)
    {
        return Err(Problem::bad_request(format!(
            "user: {identity} is a node or a revoked user; choose another name"
        )));
    }
    caller.confirms(&state, &request)?;

    let token = token();
    let expires = after(INVITATION_TIME);
    let invitation = Invitation {
        token: Some(digest(&token)),
        replaces: sign_in.key_of(&user, &registry),
        roles,
        display_name,
        invited_by: caller.identity.clone(),
        expires,
        public_key: None,
        account: None,
        join: None,
    };

    let by = caller.clone();
    let invited = identity.clone();
    change(&state, move |logins| {
        may_manage(&by, (&invited, &user), &invitation.roles, &registry, logins)?;
        Ok(logins.invite(user, invitation)?)
    })
    .await?;

    audit::note(&caller.identity, format_args!("has invited {identity}"));
    Ok(HttpResponse::Ok()
        .json(Link { url: format!("{}/#/invitation/{token}", sign_in.settings.url), expires }))
}

/// Withdraws an invitation that the caller's organisation made.
pub async fn withdraw(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let sign_in = inviting(&state, &caller)?;
    let own = caller.identity.organisation.clone();
    let identity = if path.contains('@') {
        part("user", &path)?
    } else {
        Identity::new(part("user", &path)?, own.clone())
    };
    caller.confirms(&state, &request)?;

    let user = sign_in.name_of(&identity);
    let none = Problem::not_found(format!("{identity} has no open invitation"));
    let by = caller.clone();
    let invited = identity.clone();
    let registry = state.api.members.registry();
    change(&state, move |logins| {
        if logins.invitations.get(&user).is_some_and(|one| one.invited_by.organisation != own) {
            return Err(none);
        }
        may_manage(&by, (&invited, &user), &BTreeSet::new(), &registry, logins)?;
        logins.withdraw(&user).then_some(()).ok_or(none)
    })
    .await?;

    audit::note(&caller.identity, format_args!("has withdrawn the invitation of {identity}"));
    Ok(HttpResponse::NoContent().finish())
}

fn used(sign_in: &SignIn) -> Problem {
    refused(format!(
        "this invitation was used, was withdrawn, or is too old; if you have used it, sign in; \
         else ask an administrator of {} for a new one",
        sign_in.organisation
    ))
}

fn with_token(visit: &SignInRequest, token: &str) -> Result<(UserName, Invitation), Problem> {
    let all = open(&visit.sign_in, &visit.state.api.members.registry());
    let token = Some(digest(token));
    all.into_iter()
        .find(|(_, invitation)| invitation.token == token)
        .ok_or_else(|| used(&visit.sign_in))
}

pub async fn read(visit: SignInRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let LinkToken { token } = visit.body(payload).await?;
    Ok(HttpResponse::Ok().json(shown(
        &visit.sign_in,
        &visit.state.api.members.registry(),
        with_token(&visit, &token)?,
    )))
}

/// Accepts an invitation: uses up its token, stores the new login, and opens a session.
pub async fn accept(visit: SignInRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let Acceptance { token, login, join } = visit.body(payload).await?;
    let (user, Invitation { token, invited_by, .. }) = with_token(&visit, &token)?;
    let sign_in = &visit.sign_in;
    let identity = sign_in.identity(&user);
    let public_key = login.public_key;

    // The caller must prove that it has the key. Otherwise it could name the key that the user
    // already has on the ledger, and the login would take effect at once.
    sign_in.confirm(&visit.request, &visit.state.network, &identity, &public_key)?;

    let is_of_organisation = invited_by.organisation != identity.organisation;
    let needs_provider = sign_in.needs_provider(&user);
    if is_of_organisation {
        check_join(&visit.state, join.as_ref(), &identity, public_key)?;
    }

    let at_provider = visit.session().filter(|_| needs_provider).and_then(|session| match session
        .holder
        .clone()
    {
        Holder::Credential(account @ Credential::Account { .. }) => Some((account, session)),
        _ => None,
    });
    let (account, session) = at_provider.unzip();
    let additions = Additions::new(sign_in, &user, None, account, login)?;
    let session = if needs_provider {
        session.ok_or_else(|| refused("sign in with the company's account first"))?
    } else {
        Session::of(
            additions.passkey().ok_or_else(|| Problem::bad_request("passkey: it is missing"))?,
        )
    };

    let account = session.account.clone();
    let used = used(sign_in);
    change(&visit.state, move |logins| {
        // Check the token again, because two requests may accept the invitation at once.
        let invitation = logins
            .invitations
            .get_mut(&user)
            .filter(|invitation| invitation.token == token)
            .ok_or(used)?;
        invitation.token = None;
        invitation.public_key = Some(public_key);
        invitation.account = account;
        invitation.join = join.filter(|_| is_of_organisation);
        additions.add_to(logins)
    })
    .await?;

    // The login of a provider's account continues with the new key. Its old sessions must not.
    if needs_provider {
        end_sessions(&visit.state, sign_in, &sign_in.name_of(&identity), None);
    }

    audit::note(&identity, format_args!("has accepted an invitation"));
    let mut response = HttpResponse::Ok();
    let person = visit.open(session, &mut response)?;
    Ok(response.json(person))
}

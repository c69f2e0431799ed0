//! Display names: listed for all members, and set at a node of the user's organisation.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    display_names::{DisplayName, Naming},
    registry::Role,
    types::Identity,
};
use minidlt_services::messages::display_names::SetDisplayName;
use minidlt_wire::{DisplayNames, NamedUser, NewDisplayName};

use super::catch_up::is_up_to_date;
use crate::{
    State,
    server::{audit, auth::By, body, parameters::part, problem::Problem},
};

pub async fn list(state: web::Data<State>) -> HttpResponse {
    let named = |Naming { user, name, .. }: &Naming| {
        Some(NamedUser { user: user.clone(), display_name: name.clone()? })
    };
    let display_names =
        state.api.display_names.store.now().all().filter_map(|one| named(&one.naming)).collect();
    HttpResponse::Ok().json(DisplayNames { display_names })
}

pub async fn put(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let user: Identity = part("user", &path)?;
    let own = &caller.identity;
    let organisation = &user.organisation;
    let is_admin = own.organisation == *organisation && caller.require(Role::Admin).is_ok();
    if *own != user && !is_admin {
        return Err(Problem::forbidden(format!(
            "only {user} and admins of {organisation} can set this name"
        )));
    }
    if !state.api.serves(organisation) {
        return Err(Problem::forbidden(format!(
            "only a node of {organisation} can set this name for all: ask that"
        )));
    }
    let new: NewDisplayName = body::json(&state, own, &request, payload).await?;
    let name =
        (!new.display_name.is_empty()).then(|| new.display_name.parse::<DisplayName>()).transpose();
    let name = name.map_err(|error| Problem::bad_request(format!("display_name: {error}")))?;
    caller.confirms(&state, &request)?;
    is_up_to_date(&state).await?;
    let registry = state.api.members.registry();
    if !registry.users.contains_key(&user) {
        return Err(Problem::not_found(format!("the ledger has no user {user}")));
    }
    let not_set = |error: &dyn std::error::Error| {
        Problem::not_ready(format!("the display name is not changed: {error}"))
    };
    let set = state.api.display_names.set.send(SetDisplayName { user: user.clone(), name }).await;
    set.map_err(|error| not_set(&error))?.map_err(|error| not_set(&error))?;
    if *own != user {
        audit::note(own, format_args!("has changed the display name of {user}"));
    }
    Ok(HttpResponse::Ok().json(new))
}

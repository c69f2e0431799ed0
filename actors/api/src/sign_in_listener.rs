//! The address for signing in. It serves the same routes as the API, with threads and connections
//! of its own, so what happens here leaves room for those who have a certificate.

use std::{any::Any, io, net::TcpListener, sync::Arc};

use actix_tls::accept::openssl::TlsStream;
use actix_web::{
    App, Error, HttpMessage as _, HttpServer,
    body::{BoxBody, MessageBody},
    dev::{Extensions, Server, ServiceRequest, ServiceResponse},
    http::header,
    middleware::{Next, from_fn},
    rt::net::TcpStream,
    web,
};
use minidlt_protocol::types::Identity;
use minidlt_services::quota::{Quotas, Source, quota_of};
use minidlt_storage::panics;
use minidlt_wire::{SIGN_IN, limits::SIGN_IN_CONNECTIONS};

use crate::{
    State, routes,
    server::{
        auth::{Caller, Proof},
        connections, cors,
        membership::roles,
        middleware,
        problem::Problem,
        quota,
        sign_in::{SignIn, certificate, expiry, required, shown},
    },
    tuned,
};

pub fn serve(
    state: web::Data<State>,
    sign_in: Arc<SignIn>,
    listener: TcpListener,
) -> io::Result<Server> {
    let limits = state.api.limits;
    let files = sign_in.settings.certificate.clone();
    let acceptor = files.map(|files| certificate::acceptor(files, state.api.metrics.clone()));
    actix_web::rt::spawn(expiry::follow(state.clone(), sign_in.clone()));
    actix_web::rt::spawn(expiry::follow_logins(state.clone(), sign_in.clone()));

    let connected = state.clone();
    let sources = Quotas::new(quota_of(SIGN_IN_CONNECTIONS));
    let server = HttpServer::new(move || {
        panics::contain_thread();
        App::new()
            .app_data(state.clone())
            .app_data(web::Data::from(sign_in.clone()))
            .wrap(from_fn(guard))
            .configure(routes::configure)
            .configure(|config| state.console.configure(config))
    });
    let server = tuned!(server, limits)
        .workers(1)
        .max_connections(SIGN_IN_CONNECTIONS)
        .on_connect(move |connection, data| admit(&connected, &sources, connection, data));
    Ok(match acceptor {
        Some(acceptor) => server.listen_openssl(listener, acceptor?)?.run(),
        None => server.listen(listener)?.run(),
    })
}

fn admit(
    state: &State,
    sources: &Arc<Quotas<Source>>,
    connection: &dyn Any,
    data: &mut Extensions,
) {
    // Without TLS, all come from this machine, or through its proxy.
    if let Some(stream) = connection.downcast_ref::<TcpStream>() {
        connections::limit_writing(state, stream);
    } else if let Some(stream) =
        connection.downcast_ref::<TlsStream<TcpStream>>().map(|stream| stream.get_ref())
    {
        connections::limit_writing(state, stream);
        connections::admit_source(state, sources, stream, data);
    }
}

async fn guard(
    state: web::Data<State>,
    sign_in: web::Data<SignIn>,
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    middleware::take_head_as_get(&mut request);
    let response = match sender(&state, &sign_in, &request).await {
        Ok(Some(sender)) => quota::within_share(&state, &sender, request, next).await?,
        // These take nothing but their connection: their bodies are small, and the large answers
        // are constants.
        Ok(None) => next.call(request).await?.map_into_boxed_body(),
        Err(problem) => {
            let refusal = shown(request.request(), &sign_in, &problem);
            request.into_response(refusal)
        }
    };
    Ok(middleware::finish(&state, response))
}

/// Who sends a request. `None` for the console's files and the routes for signing in, which are for
/// everybody.
async fn sender(
    state: &State,
    sign_in: &SignIn,
    request: &ServiceRequest,
) -> Result<Option<Identity>, Problem> {
    let url = &sign_in.settings.url;
    // Without TLS, nothing else stops a page whose own name resolves to this machine (DNS
    // rebinding).
    let host = request.headers().get(header::HOST).map(|host| host.as_bytes()).unwrap_or_default();
    if !host.eq_ignore_ascii_case(sign_in.authority().as_bytes()) {
        return Err(Problem::forbidden(format!(
            "open {url} in place of this; a proxy must pass on the header Host"
        )));
    }
    let foreign =
        |_| Problem::forbidden(format!("a page of another site asks for this; open {url} itself"));
    cors::check_origin(request, &[]).map_err(foreign)?;
    cors::check_type(request)?;
    let path = request.path();
    let signs_in =
        path.strip_prefix(SIGN_IN).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    if signs_in || path == "/" || path.starts_with("/console/") {
        return Ok(None);
    }
    let ticket = sign_in.ticket(request.request()).await?;
    let ticket = ticket
        .ok_or_else(|| required(format!("sign in at {url}, or send a token of its provider")))?;
    let registry = state.api.members.registry();
    let identity = sign_in.user(&ticket, &registry)?;
    let roles = roles(&identity, &sign_in.organisation, &registry)
        .map_err(|refusal| Problem::forbidden(refusal.to_string()))?;
    request.extensions_mut().insert(Arc::new(Caller {
        identity: identity.clone(),
        roles,
        proof: Proof::Ticket(ticket),
    }));
    Ok(Some(identity))
}

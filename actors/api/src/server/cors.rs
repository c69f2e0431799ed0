//! Protection against cross-site requests (CSRF).
//!
//! A browser presents its user's certificate with every request to this node, also if a page of
//! another site caused the request. So requests that come from pages of other sites are refused.
//!
//! The browser tells where a request comes from, and no page can change that: in `Sec-Fetch-Site`
//! (W3C, Fetch Metadata), or, if the browser is older or opens a websocket, only in `Origin` (RFC
//! 6454). A page is this node's own if its address is the one in `Host`, so other names and
//! forwarded ports work. DNS rebinding does not help an attacker: the browser would require a
//! certificate for the attacker's name.
//!
//! Programs other than browsers send neither header, or an `Origin` of their own making.
//!
//! The operator may name web applications whose pages may use the API all the same (`api_origins`).
//! What they need of a node's answers is the protocol CORS (WHATWG, Fetch).

use actix_cors::Cors;
use actix_web::{
    HttpMessage,
    dev::ServiceRequest,
    http::{Method, header},
};

use super::problem::Problem;

/// The content types that are accepted from browsers: no HTML form can send them. Other programs
/// may send other types, since curl by default declares every body to be a form.
const TYPES: [&str; 4] =
    ["application/json", "application/cbor", "application/cbor-seq", "application/octet-stream"];

/// How long a browser may remember that a page may use the API, in seconds.
const REMEMBERED_SECONDS: usize = 3_600;

/// Tells browsers that the pages of these origins may send requests, with their user's certificate,
/// and read the answers.
pub fn cross_origin(origins: &[String]) -> Cors {
    let cors = Cors::default()
        .allowed_methods([Method::GET, Method::HEAD, Method::POST, Method::PUT])
        .allowed_headers([header::ACCEPT, header::CONTENT_TYPE, header::IF_NONE_MATCH])
        .expose_headers([
            header::CONTENT_DISPOSITION,
            header::ETAG,
            header::LOCATION,
            header::RETRY_AFTER,
        ])
        .expose_headers([minidlt_wire::STALE_HEADER, minidlt_wire::SUPERSEDED_HEADER])
        .supports_credentials()
        .block_on_origin_mismatch(false)
        .max_age(REMEMBERED_SECONDS);
    origins.iter().fold(cors, |cors, origin| cors.allowed_origin(origin))
}

/// Refuses requests that were caused by pages of other sites.
pub fn check_origin(request: &ServiceRequest, origins: &[String]) -> Result<(), Problem> {
    let said = |name: &str| request.headers().get(name).and_then(|value| value.to_str().ok());
    let host = said(header::HOST.as_str()).unwrap_or_default();
    let is_own = match (said("sec-fetch-site"), said(header::ORIGIN.as_str())) {
        (None, None) => true,
        (_, Some(origin)) if origins.iter().any(|one| one == origin) => true,
        // `none`: the user typed the address or opened a bookmark.
        (Some(site), _) => {
            matches!(site, "same-origin" | "none") || is_link(request.method(), &said)
        }
        (None, Some(origin)) => !is_of_another(origin, host),
    };
    let what = "a browser asks this for a page of another site, which this node's setting \
                api_origins does not name; a program leaves out the header Origin, or gives this \
                node's address";
    if is_own { Ok(()) } else { Err(Problem::forbidden(what)) }
}

/// Refuses what a form could send.
pub fn check_type(request: &ServiceRequest) -> Result<(), Problem> {
    let is_from_browser =
        ["sec-fetch-site", "origin"].iter().any(|name| request.headers().contains_key(*name));
    let kind = request.content_type().to_ascii_lowercase();
    if !is_from_browser || kind.is_empty() || TYPES.contains(&kind.as_str()) {
        Ok(())
    } else {
        Err(Problem::unsupported_media_type(&kind, &TYPES.join(", ")))
    }
}

/// Whether the request follows a link. The answer then replaces the page, so the page cannot read
/// it.
fn is_link<'a>(method: &Method, said: &impl Fn(&str) -> Option<&'a str>) -> bool {
    method.is_safe()
        && said("sec-fetch-mode") == Some("navigate")
        && said("sec-fetch-dest") == Some("document")
}

/// Whether a browser sent this `Origin` for a page that is not from `host`. An address with a path
/// is not from a browser: some websocket libraries send it. Others write http although they use
/// TLS, so the scheme is ignored.
fn is_of_another(origin: &str, host: &str) -> bool {
    match origin.split_once("://") {
        Some((_, place)) => !place.contains('/') && !place.eq_ignore_ascii_case(host),
        None => origin == "null",
    }
}

#[cfg(test)]
mod tests {
    use actix_web::{ResponseError as _, test::TestRequest};

    use super::*;

    type Case<'a> = (&'a str, Method, &'a [(&'a str, &'a str)], u16);

    /// The status of the refusal, or 0.
    fn asked(method: Method, headers: &[(&str, &str)]) -> u16 {
        let request =
            TestRequest::default().method(method).insert_header(("host", "node0.example:3401"));
        let request =
            headers.iter().fold(request, |request, header| request.append_header(*header));
        let request = request.to_srv_request();
        let app = "https://app.example".to_owned();
        check_origin(&request, &[app])
            .and_then(|()| check_type(&request))
            .err()
            .map_or(0, |problem| problem.status_code().as_u16())
    }

    #[test]
    fn cross_site_requests_of_browsers_are_refused() {
        let [own, other] = ["https://node0.example:3401", "https://other.example"]
            .map(|origin| ("origin", origin));
        let form = ("content-type", "application/x-www-form-urlencoded");
        let json = ("content-type", "application/json");
        let link = [
            ("sec-fetch-site", "cross-site"),
            ("sec-fetch-mode", "navigate"),
            ("sec-fetch-dest", "document"),
        ];
        let frame = [link[0], link[1], ("sec-fetch-dest", "iframe")];
        let app = [("origin", "https://app.example"), ("sec-fetch-site", "cross-site")];
        let cases: [Case<'_>; 21] = [
            ("curl", Method::POST, &[form], 0),
            ("a form", Method::POST, &[link[0], other, form], 403),
            ("an older browser's form", Method::POST, &[other, form], 403),
            ("a form in a sandbox", Method::POST, &[("origin", "null"), form], 403),
            (
                "another port of this host",
                Method::GET,
                &[("origin", "https://node0.example:8443")],
                403,
            ),
            ("a page of the same site", Method::GET, &[("sec-fetch-site", "same-site")], 403),
            ("an image", Method::GET, &[link[0], ("sec-fetch-mode", "no-cors")], 403),
            ("a link", Method::GET, &link, 0),
            ("a frame", Method::GET, &frame, 403),
            ("a form that leads here", Method::POST, &link, 403),
            ("an address typed", Method::GET, &[("sec-fetch-site", "none")], 0),
            ("the node's own page", Method::POST, &[("sec-fetch-site", "same-origin"), own], 0),
            ("its websocket", Method::GET, &[own], 0),
            (
                "its JSON",
                Method::POST,
                &[own, ("content-type", "application/json; charset=utf-8")],
                0,
            ),
            ("its form", Method::POST, &[own, form], 415),
            ("an application that the operator named", Method::POST, &[app[0], app[1], json], 0),
            ("its websocket", Method::GET, &[app[0]], 0),
            ("its form", Method::POST, &[app[0], app[1], form], 415),
            (
                "Tyrus, and websocket-client 1.2 of Python",
                Method::GET,
                &[("origin", "http://node0.example:3401")],
                0,
            ),
            ("x/net/websocket of Go", Method::GET, &[("origin", "http://localhost/")], 0),
            ("Tyrus 1.13", Method::GET, &[("origin", "node0.example:3401")], 0),
        ];
        for (what, method, headers, status) in cases {
            assert_eq!(asked(method, headers), status, "{what}");
        }
    }
}

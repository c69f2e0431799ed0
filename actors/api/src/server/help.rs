//! Pages for those who do not get in. They need no certificate, so they say nothing about the
//! ledger.

use actix_web::{
    HttpResponse, ResponseError as _,
    http::header::{self, HeaderValue},
};

use super::problem::Problem;

const PAGE: &str = include_str!("help.html");

/// The page at `/` for a caller whose certificate was refused for this reason, or who showed none.
pub fn page(reason: Option<String>, sign_in: Option<&str>) -> HttpResponse {
    let other = sign_in
        .map(|url| format!(" Without one, sign in at {}.", link(url, url)))
        .unwrap_or_default();
    with_page(
        HttpResponse::Ok().force_close().finish(),
        PAGE.replace("{reason}", &(told(reason) + &other)),
    )
}

/// A problem for somebody who was signing in at `url`.
pub fn refusal(problem: &Problem, url: &str) -> HttpResponse {
    let (head, _) = PAGE.split_once("<h1>").expect("a heading");
    let detail = escaped(&problem.body.detail);
    let back = link(url, "Back to the sign-in");
    let body = format!(
        "<main><h1>You are not signed in</h1><p class=\"why\">{detail}.</p><p>{back}</p></main>"
    );
    with_page(problem.error_response(), [head, &body].concat())
}

fn with_page(mut response: HttpResponse, page: String) -> HttpResponse {
    for (name, value) in [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, "default-src 'none'; style-src 'unsafe-inline'"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response.set_body(page).map_into_boxed_body()
}

fn link(url: &str, text: &str) -> String {
    format!("<a href=\"{}\">{}</a>", escaped(url), escaped(text))
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;")
}

fn told(reason: Option<String>) -> String {
    let Some(reason) = reason else {
        return "The node knows them by the certificate in their browser, and yours showed none."
            .into();
    };
    // Somebody else may have chosen what a certificate says.
    let reason = escaped(&reason);
    format!(
        "Your browser showed a certificate, but the node refused it: <strong>{reason}</strong>. \
         Ask an administrator of your organisation whether you are still enrolled. If you have a \
         newer certificate, import it."
    )
}

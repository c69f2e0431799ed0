//! The page at `/` for those who are no members: what this is, and how a browser gets in. It is the only one that needs no
//! certificate, so it says nothing about the ledger.

use actix_web::{HttpResponse, http::header};

const PAGE: &str = include_str!("help.html");

/// The page for a caller whose certificate was refused for this reason, or who showed none.
pub fn page(reason: Option<String>) -> HttpResponse {
    HttpResponse::Ok()
        .force_close()
        .content_type("text/html; charset=utf-8")
        .insert_header((header::CONTENT_SECURITY_POLICY, "default-src 'none'; style-src 'unsafe-inline'"))
        .insert_header((header::REFERRER_POLICY, "no-referrer"))
        .insert_header((header::X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .body(PAGE.replace("{reason}", &told(reason)))
}

fn told(reason: Option<String>) -> String {
    let Some(reason) = reason else {
        return "The node knows them by the certificate in their browser, and yours showed none.".into();
    };
    // Somebody else may have chosen what a certificate says.
    let reason = reason.replace('&', "&amp;").replace('<', "&lt;");
    format!(
        "Your browser showed a certificate, but the node refused it: <strong>{reason}</strong>. Ask an administrator of \
         your organisation whether you are still enrolled. If you have a newer certificate, import it."
    )
}

//! The console, a web application for members, at `/`, and the page for auditors. `node/console` and `node/clients/wasm`
//! build their files, and this program holds them.

use std::{io::Read as _, sync::LazyLock};

use actix_web::{
    HttpRequest, HttpResponse,
    http::header::{self, HeaderName, HeaderValue},
    web,
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use flate2::{Compression, bufread::GzEncoder};

use super::{
    blocking,
    server::{cache, format::takes_gzip, problem::Problem},
};

/// The console may load only what this node serves, and no text can become code.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; img-src 'self' data:; \
                      connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
                      require-trusted-types-for 'script'; trusted-types 'none'";

const HTML: &str = "text/html; charset=utf-8";

/// Each with its path, type and content.
const FILES: [(&str, &str, &[u8]); 4] = [
    ("/", HTML, include_bytes!("index.html")),
    ("/console/app.css", "text/css; charset=utf-8", include_bytes!("app.css")),
    ("/console/app.js", "text/javascript; charset=utf-8", include_bytes!("app.js")),
    // Of what others wrote and the console contains.
    ("/console/licences.txt", "text/plain; charset=utf-8", include_bytes!("licences.txt")),
];

/// Bytes that are made when they are first asked for, which takes too long for a thread of the server.
type Lazy = LazyLock<Vec<u8>>;

static VERIFIER: &[u8] = include_bytes!("../../../../node/clients/wasm/verifier.wasm");
static READER: &[u8] = include_bytes!("../../../../node/clients/wasm/reader.wasm");
static VERIFIER_GZIP: Lazy = Lazy::new(|| gzip(VERIFIER));
static READER_GZIP: Lazy = Lazy::new(|| gzip(READER));
static AUDITORS_PAGE: Lazy =
    Lazy::new(|| include_str!("verify.html").replacen("{verifier}", &STANDARD.encode(&*VERIFIER_GZIP), 1).into());

pub fn configure(config: &mut web::ServiceConfig) {
    for (path, kind, content) in FILES {
        config.route(path, web::get().to(move |request| async move { file(&request, kind, content, &[]) }));
    }
    config
        .route("/console/verifier.wasm", web::get().to(|request| module(request, VERIFIER, &VERIFIER_GZIP)))
        .route("/console/reader.wasm", web::get().to(|request| module(request, READER, &READER_GZIP)))
        .route("/console/verify.html", web::get().to(auditors_page));
}

async fn module(request: HttpRequest, plain: &'static [u8], gzip: &'static Lazy) -> Result<HttpResponse, Problem> {
    const WASM: &str = "application/wasm";
    let vary = (header::VARY, "accept-encoding");
    Ok(match takes_gzip(&request) {
        true => file(&request, WASM, force(gzip).await?, &[vary, (header::CONTENT_ENCODING, "gzip")]),
        false => file(&request, WASM, plain, &[vary]),
    })
}

/// Browsers save it instead of showing it. So it needs no other policy than the one that it has in itself.
async fn auditors_page(request: HttpRequest) -> Result<HttpResponse, Problem> {
    let save = (header::CONTENT_DISPOSITION, "attachment; filename=\"verify.html\"");
    Ok(file(&request, HTML, force(&AUDITORS_PAGE).await?, &[save]))
}

fn file(
    request: &HttpRequest,
    kind: &'static str,
    content: &'static [u8],
    headers: &[(HeaderName, &'static str)],
) -> HttpResponse {
    let mut response = cache::until_it_changes(request, kind, content);
    let always = [
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    for (name, value) in always.iter().chain(headers) {
        response.headers_mut().insert(name.clone(), HeaderValue::from_static(value));
    }
    response
}

async fn force(lazy: &'static Lazy) -> Result<&'static [u8], Problem> {
    blocking(move || Ok(lazy.as_slice())).await
}

fn gzip(content: &[u8]) -> Vec<u8> {
    let mut compressed = Vec::new();
    GzEncoder::new(content, Compression::best()).read_to_end(&mut compressed).expect("memory can be read");
    compressed
}

//! The console, a web application for members, at `/`, and the page for auditors. The program
//! supplies the files.

use std::{
    io::Read as _,
    sync::{Arc, LazyLock},
};

use actix_web::{
    HttpRequest, HttpResponse,
    http::header::{self, HeaderName, HeaderValue},
    web::{self, Bytes, get},
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use flate2::{Compression, bufread::GzEncoder};

use super::{
    blocking,
    server::{cache, format::takes_gzip, problem::Problem},
};

/// The console may load only what this node serves, and no text can become code.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; \
                      img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action \
                      'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; \
                      trusted-types 'none'";

const HTML: &str = "text/html; charset=utf-8";

/// The console's files, as they were built.
#[derive(Clone, Copy)]
pub struct ConsoleFiles {
    pub page: &'static [u8],
    pub styles: &'static [u8],
    pub script: &'static [u8],
    pub licences: &'static [u8],
    pub verifier: &'static [u8],
    pub reader: &'static [u8],
    /// With `{verifier}` where that module belongs.
    pub auditors_page: &'static str,
}

/// Bytes that are made when they are first asked for, which takes too long for a thread of the
/// server.
type Lazy = Arc<LazyLock<Bytes, Box<dyn FnOnce() -> Bytes + Send>>>;

/// The files, and what is made from them.
#[derive(Clone)]
pub struct Console {
    files: ConsoleFiles,
    verifier_gzip: Lazy,
    reader_gzip: Lazy,
    auditors_page: Lazy,
}

impl Console {
    pub fn new(files: ConsoleFiles) -> Self {
        let page = move || {
            files
                .auditors_page
                .replacen("{verifier}", &STANDARD.encode(gzip(files.verifier)), 1)
                .into()
        };
        Self {
            files,
            verifier_gzip: Arc::new(LazyLock::new(Box::new(move || gzip(files.verifier)))),
            reader_gzip: Arc::new(LazyLock::new(Box::new(move || gzip(files.reader)))),
            auditors_page: Arc::new(LazyLock::new(Box::new(page))),
        }
    }

    pub fn configure(&self, config: &mut web::ServiceConfig) {
        let Self { files, verifier_gzip, reader_gzip, auditors_page: page } = self.clone();
        for (path, kind, content) in [
            ("/", HTML, files.page),
            ("/console/app.css", "text/css; charset=utf-8", files.styles),
            ("/console/app.js", "text/javascript; charset=utf-8", files.script),
            ("/console/licences.txt", "text/plain; charset=utf-8", files.licences),
        ] {
            config.route(
                path,
                get().to(move |request| async move { file(&request, kind, content.into(), &[]) }),
            );
        }
        config
            .route(
                "/console/verifier.wasm",
                get().to(move |request| module(request, files.verifier, verifier_gzip.clone())),
            )
            .route(
                "/console/reader.wasm",
                get().to(move |request| module(request, files.reader, reader_gzip.clone())),
            )
            .route(
                "/console/verify.html",
                get().to(move |request| auditors_page(request, page.clone())),
            );
    }
}

async fn module(
    request: HttpRequest,
    plain: &'static [u8],
    gzip: Lazy,
) -> Result<HttpResponse, Problem> {
    const WASM: &str = "application/wasm";
    let vary = (header::VARY, "accept-encoding");
    Ok(if takes_gzip(&request) {
        file(&request, WASM, force(gzip).await?, &[vary, (header::CONTENT_ENCODING, "gzip")])
    } else {
        file(&request, WASM, plain.into(), &[vary])
    })
}

/// Browsers save it instead of showing it. So it needs no other policy than the one that it has in
/// itself.
async fn auditors_page(request: HttpRequest, page: Lazy) -> Result<HttpResponse, Problem> {
    let save = (header::CONTENT_DISPOSITION, "attachment; filename=\"verify.html\"");
    Ok(file(&request, HTML, force(page).await?, &[save]))
}

fn file(
    request: &HttpRequest,
    kind: &'static str,
    content: Bytes,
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

async fn force(lazy: Lazy) -> Result<Bytes, Problem> {
    blocking(move || Ok(Bytes::clone(&lazy))).await
}

fn gzip(content: &[u8]) -> Bytes {
    let mut compressed = Vec::new();
    GzEncoder::new(content, Compression::best())
        .read_to_end(&mut compressed)
        .expect("memory can be read");
    compressed.into()
}

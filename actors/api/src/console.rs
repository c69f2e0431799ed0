//! The console: a web application for members, at `/`. Its files are built by `node/console`, and this program holds them.

use std::{io::Read as _, sync::OnceLock};

use actix_web::{
    HttpRequest, HttpResponse,
    http::header::{self, HeaderValue},
    web,
};
use flate2::read::GzDecoder;

use super::{blocking, form::takes_gzip, kept, problem::Problem};

/// The page may load only what this node serves, and no text can become code.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; img-src 'self' data:; \
                      connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
                      require-trusted-types-for 'script'; trusted-types 'none'";

#[derive(Clone, Copy)]
struct File {
    path: &'static str,
    kind: &'static str,
    content: &'static [u8],
    is_packed: bool,
}

const FILES: [File; 6] = [
    File {
        path: "/",
        kind: "text/html; charset=utf-8",
        content: include_bytes!("console/index.html"),
        is_packed: false,
    },
    File {
        path: "/console/app.css",
        kind: "text/css; charset=utf-8",
        content: include_bytes!("console/app.css"),
        is_packed: false,
    },
    File {
        path: "/console/app.js",
        kind: "text/javascript; charset=utf-8",
        content: include_bytes!("console/app.js"),
        is_packed: false,
    },
    // Of what others wrote and the page contains.
    File {
        path: "/console/licences.txt",
        kind: "text/plain; charset=utf-8",
        content: include_bytes!("console/licences.txt"),
        is_packed: false,
    },
    // What checks proofs, as in the client libraries.
    File {
        path: "/console/verifier.wasm",
        kind: "application/wasm",
        content: include_bytes!("console/verifier.wasm.gz"),
        is_packed: true,
    },
    // What reads files of records, as `minidlt submit` does.
    File {
        path: "/console/reader.wasm",
        kind: "application/wasm",
        content: include_bytes!("console/reader.wasm.gz"),
        is_packed: true,
    },
];

/// The packed files for callers that do not take gzip, each from the first time that one asks for it.
static UNPACKED: [OnceLock<Vec<u8>>; FILES.len()] = [const { OnceLock::new() }; FILES.len()];

pub fn configure(config: &mut web::ServiceConfig) {
    for (file, unpacked) in FILES.into_iter().zip(&UNPACKED) {
        config.route(file.path, web::get().to(move |request| answer(request, file, unpacked)));
    }
}

async fn answer(
    request: HttpRequest,
    file: File,
    unpacked: &'static OnceLock<Vec<u8>>,
) -> Result<HttpResponse, Problem> {
    let stays_packed = file.is_packed && takes_gzip(&request);
    let content = match file.is_packed && !stays_packed {
        true => blocking(move || Ok(unpacked.get_or_init(|| unpack(file.content)).as_slice())).await?,
        false => file.content,
    };
    let mut response = kept::until_it_changes(&request, file.kind, content);
    let headers = response.headers_mut();
    let mut add = |name, value| drop(headers.insert(name, HeaderValue::from_static(value)));
    add(header::CONTENT_SECURITY_POLICY, POLICY);
    add(header::REFERRER_POLICY, "no-referrer");
    add(header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    if file.is_packed {
        add(header::VARY, "accept-encoding");
    }
    if stays_packed {
        add(header::CONTENT_ENCODING, "gzip");
    }
    Ok(response)
}

fn unpack(packed: &[u8]) -> Vec<u8> {
    let mut content = Vec::new();
    GzDecoder::new(packed).read_to_end(&mut content).expect("the console's build has packed it");
    content
}

//! What callers may keep of an answer, and for how long (RFC 9111). A caller that has kept one
//! names its tag, and gets 304 without a body if the answer is still the same. All answers that are
//! not made here must not be stored: they change, and may have private contents, which can be
//! destroyed later.

use actix_web::{
    HttpRequest, HttpResponse,
    body::MessageBody,
    http::header::{
        self, CacheControl, CacheDirective, ETag, EntityTag, Header as _, HeaderMap, HeaderValue,
        IfNoneMatch,
    },
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use openssl::sha::sha256;

/// One day. A later version of a node may tell more in its answers.
const LONG_SECONDS: u32 = 24 * 3_600;

/// An answer that never changes.
pub fn for_long(request: &HttpRequest, json: String) -> HttpResponse {
    let immutable = CacheDirective::Extension("immutable".into(), None);
    tagged(
        request,
        "application/json",
        json,
        vec![CacheDirective::Private, CacheDirective::MaxAge(LONG_SECONDS), immutable],
    )
}

/// An answer that a caller may keep, but must ask about before it uses it again.
pub fn until_it_changes<T>(request: &HttpRequest, kind: &'static str, content: T) -> HttpResponse
where
    T: AsRef<[u8]> + MessageBody + 'static,
{
    tagged(request, kind, content, vec![CacheDirective::Private, CacheDirective::NoCache])
}

/// Forbids to store an answer that does not say otherwise.
pub fn nowhere_by_default(headers: &mut HeaderMap) {
    if !headers.contains_key(header::CACHE_CONTROL) {
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    }
}

fn tagged<T>(
    request: &HttpRequest,
    kind: &'static str,
    content: T,
    directives: Vec<CacheDirective>,
) -> HttpResponse
where
    T: AsRef<[u8]> + MessageBody + 'static,
{
    // Weak, since the same answer may be sent compressed.
    let tag = EntityTag::new_weak(URL_SAFE_NO_PAD.encode(&sha256(content.as_ref())[..16]));
    let is_known = match IfNoneMatch::parse(request) {
        Ok(IfNoneMatch::Any) => true,
        Ok(IfNoneMatch::Items(known)) => known.iter().any(|one| one.weak_eq(&tag)),
        Err(_) => false,
    };
    let mut response = if is_known { HttpResponse::NotModified() } else { HttpResponse::Ok() };
    response.insert_header(ETag(tag)).insert_header(CacheControl(directives));
    if is_known {
        response.insert_header((header::VARY, "accept-encoding")).finish()
    } else {
        response.content_type(kind).body(content)
    }
}

//! URIs by RFC 3986. They are only names here: nothing is fetched, and no host is normalised.

/// The components of a URI or of a relative reference (section 3). Any text can be split into them.
#[derive(Clone, Copy)]
pub struct Uri<'a> {
    pub scheme: Option<&'a str>,
    pub authority: Option<&'a str>,
    pub path: &'a str,
    pub query: Option<&'a str>,
    pub fragment: Option<&'a str>,
}

impl<'a> Uri<'a> {
    pub fn split(text: &'a str) -> Self {
        let tail = |text: &'a str, mark| {
            text.split_once(mark).map_or((text, None), |(head, tail)| (head, Some(tail)))
        };
        let (rest, fragment) = tail(text, '#');
        let (rest, query) = tail(rest, '?');
        let (scheme, rest) = match rest.split_once(':') {
            Some((scheme, rest)) if !scheme.is_empty() && !scheme.contains('/') => {
                (Some(scheme), rest)
            }
            _ => (None, rest),
        };
        let (authority, path) = match rest
            .strip_prefix("//")
            .map(|rest| rest.split_at(rest.find('/').unwrap_or(rest.len())))
        {
            Some((authority, path)) => (Some(authority), path),
            None => (None, rest),
        };
        Self { scheme, authority, path, query, fragment }
    }
}

/// Resolves a reference against a base (section 5.2). Returns the URI without its fragment, and the
/// fragment.
pub fn resolve<'a>(base: &str, reference: &'a str) -> (String, &'a str) {
    let base = Uri::split(base);
    let own = Uri::split(reference);
    let (authority, path, query) = if own.scheme.is_some() || own.authority.is_some() {
        (own.authority, without_dots(own.path), own.query)
    } else if own.path.is_empty() {
        (base.authority, base.path.to_owned(), own.query.or(base.query))
    } else {
        let folder = match base.path.rfind('/') {
            _ if own.path.starts_with('/') => "",
            Some(last) => &base.path[..=last],
            None if base.authority.is_some() => "/",
            None => "",
        };
        (base.authority, without_dots(&format!("{folder}{}", own.path)), own.query)
    };
    let scheme = own.scheme.or(base.scheme).map(|scheme| format!("{scheme}:")).unwrap_or_default();
    let authority = authority.map(|authority| format!("//{authority}")).unwrap_or_default();
    let query = query.map(|query| format!("?{query}")).unwrap_or_default();
    (scheme + &authority + &path + &query, own.fragment.unwrap_or_default())
}

fn without_dots(path: &str) -> String {
    let (root, rest) = path.strip_prefix('/').map_or(("", path), |rest| ("/", rest));
    let mut kept = Vec::new();
    for segment in rest.split('/') {
        match segment {
            "." => {}
            ".." => drop(kept.pop()),
            name => kept.push(name),
        }
    }
    if matches!(rest.rsplit('/').next(), Some("." | "..")) {
        kept.push("");
    }
    root.to_owned() + &kept.join("/")
}

/// Replaces each `%XX` by its byte. `None` if one is incomplete.
pub fn decode(text: &str) -> Option<Vec<u8>> {
    let mut bytes = text.bytes();
    let mut decoded = Vec::with_capacity(text.len());
    while let Some(byte) = bytes.next() {
        let mut digit = || char::from(bytes.next()?).to_digit(16);
        decoded.push(if byte == b'%' { (16 * digit()? + digit()?) as u8 } else { byte });
    }
    Some(decoded)
}

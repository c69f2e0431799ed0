//! The web applications whose pages may use a node's API from a browser.

use url::{Host, Url};

use crate::{
    error::Problem,
    raw::{MAX_ORIGINS, RawOrigins, items_of},
};

impl RawOrigins {
    pub(crate) fn check(self) -> Result<Vec<String>, Problem> {
        let origins = match self {
            Self::Origins(origins) => origins,
            Self::Text(text) => items_of(&text),
        };
        if origins.len() > MAX_ORIGINS {
            return Err(Problem::Bound {
                value: origins.len() as u64,
                least: 0,
                most: MAX_ORIGINS as u64,
            });
        }
        origins
            .into_iter()
            .map(|origin| as_browsers_write_it(&origin).ok_or(Problem::WebOrigin(origin)))
            .collect()
    }
}

/// The origin as browsers write it in the header `Origin`: in lower case, without the scheme's
/// usual port.
pub(crate) fn as_browsers_write_it(text: &str) -> Option<String> {
    let url = Url::parse(text).ok().filter(is_protected)?;
    let origin = url.origin().ascii_serialization();
    // Nothing but the origin itself: neither a path nor a user's name.
    (url.as_str() == format!("{origin}/")).then_some(origin)
}

/// Whoever is on the way can read and change what comes over http, so only what is on the same
/// machine may.
pub fn is_protected(url: &Url) -> bool {
    let is_local = url.host().is_some_and(|host| match host {
        Host::Domain(name) => name == "localhost",
        Host::Ipv4(address) => address.is_loopback(),
        Host::Ipv6(address) => address.is_loopback(),
    });
    url.scheme() == "https" || url.scheme() == "http" && is_local
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origins_are_written_as_browsers_send_them() {
        let origins = |text: &str| RawOrigins::Text(text.into()).check();
        assert!(origins("").unwrap().is_empty());
        let expected = ["https://app.example", "https://b.example:8443", "http://localhost:5173"];
        assert_eq!(
            origins("https://App.example:443/, https://b.example:8443, http://localhost:5173")
                .unwrap(),
            expected
        );
        for bad in [
            "*",
            "null",
            "app.example",
            "http://app.example",
            "https://app.example/page",
            "https://a@app.example",
            "https://app.example?x",
            "file:///page.html",
            "https://a.example,",
        ] {
            assert!(matches!(origins(bad), Err(Problem::WebOrigin(_))), "{bad}");
        }
        let many = vec!["https://a.example".to_owned(); MAX_ORIGINS + 1];
        assert!(matches!(RawOrigins::Origins(many).check(), Err(Problem::Bound { .. })));
    }
}

//! Reaches servers through the proxy that `HTTPS_PROXY` names, by `CONNECT` (RFC 9110, 9.3.6). TLS
//! runs through the tunnel, so the proxy sees only the server's address.

use std::{
    collections::BTreeMap,
    env, io,
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use percent_encoding::percent_decode_str;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};
use url::Url;

/// Limit for connecting to the proxy, and for its answer.
pub const TUNNEL_TIMEOUT: Duration = Duration::from_secs(10);
/// Limit for the status line and the headers of that answer.
const MAX_HEAD_BYTES: usize = 16 << 10;
/// For so long, a refused password is not sent again. Directories lock an account after a few
/// failures in a row.
const REFUSAL_LIFETIME: Duration = Duration::from_secs(600);

/// The recent refusals of a password. They are kept by server, because a proxy may also forbid just
/// one in this way.
fn refusals() -> MutexGuard<'static, BTreeMap<Proxy, Refusal>> {
    static REFUSALS: Mutex<BTreeMap<Proxy, Refusal>> = Mutex::new(BTreeMap::new());
    let mut refusals = REFUSALS.lock().unwrap_or_else(PoisonError::into_inner);
    refusals.retain(|_, refusal| refusal.time.elapsed() < REFUSAL_LIFETIME);
    refusals
}

#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("it requires a user and a password, or refused those given (status {status})")]
struct Refusal {
    status: u16,
    time: Instant,
}

/// The variable's value is not shown: it may have a password.
#[derive(Debug, thiserror::Error)]
#[error(
    "{variable} is not a proxy's address with http://; write http://HOST:PORT or \
     http://USER:PASSWORD@HOST:PORT, with special characters as %XX, or name the server's host in \
     NO_PROXY"
)]
pub struct InvalidProxy {
    variable: &'static str,
}

/// The way to one server. Not `Debug`, because it has a password.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Proxy {
    /// `HOST:PORT` of the proxy, and of the server.
    address: String,
    server: String,
    /// For the header `Proxy-Authorization`, in base64.
    credentials: Option<String>,
}

impl Proxy {
    /// The proxy that the environment names for this server, if any. An IPv6 address is in
    /// brackets.
    pub fn of(host: &str, port: u16) -> Result<Option<Self>, InvalidProxy> {
        Self::by(host, port, |name| env::var(name).ok())
    }

    fn by(
        host: &str,
        port: u16,
        environment: impl Fn(&str) -> Option<String>,
    ) -> Result<Option<Self>, InvalidProxy> {
        let variable = |names: [&'static str; 2]| {
            names
                .into_iter()
                .find_map(|name| Some((name, environment(name).filter(|value| !value.is_empty())?)))
        };
        let Some((name, proxy)) = variable(["https_proxy", "HTTPS_PROXY"]) else { return Ok(None) };
        let (_, exceptions) = variable(["no_proxy", "NO_PROXY"]).unwrap_or_default();
        if is_direct(host, port, &exceptions) {
            return Ok(None);
        }
        Self::parse(&proxy, format!("{host}:{port}"))
            .map(Some)
            .ok_or(InvalidProxy { variable: name })
    }

    fn parse(text: &str, server: String) -> Option<Self> {
        let url =
            Url::parse(&if text.contains("://") { text.into() } else { format!("http://{text}") })
                .ok()?;
        // With a `/`, `?` or `#` in the password, its beginning would pass for the port.
        if url.scheme() != "http"
            || url.path() != "/"
            || url.query().is_some()
            || url.fragment().is_some()
        {
            return None;
        }
        let credentials = format!("{}:{}", url.username(), url.password().unwrap_or_default());
        let encoded = || STANDARD.encode(percent_decode_str(&credentials).collect::<Vec<u8>>());
        let address = format!("{}:{}", url.host_str()?, url.port_or_known_default()?);
        Some(Self { address, server, credentials: (credentials != ":").then(encoded) })
    }

    /// Opens a connection that leads to the server.
    pub async fn tunnel(&self) -> io::Result<TcpStream> {
        let late = || io::Error::other(format!("no answer within {} s", TUNNEL_TIMEOUT.as_secs()));
        let opened = timeout(TUNNEL_TIMEOUT, self.connect()).await.unwrap_or_else(|_| Err(late()));
        opened.map_err(|error| {
            io::Error::other(format!("the proxy {} (HTTPS_PROXY): {error}", self.address))
        })
    }

    async fn connect(&self) -> io::Result<TcpStream> {
        let Self { address, server, credentials } = self;
        if let Some(refusal) = refusals().get(self) {
            let minutes = REFUSAL_LIFETIME.as_secs() / 60;
            return Err(io::Error::other(format!(
                "{refusal}; they are tried only every {minutes} minutes"
            )));
        }
        let mut stream = TcpStream::connect(address).await?;
        let authorisation =
            credentials.as_ref().map(|basic| format!("Proxy-Authorization: Basic {basic}\r\n"));
        let request = format!(
            "CONNECT {server} HTTP/1.1\r\nHost: {server}\r\n{}\r\n",
            authorisation.unwrap_or_default()
        );
        stream.write_all(request.as_bytes()).await?;
        // Nothing else of its answer is shown: it may repeat the request.
        match status(&mut stream).await? {
            200..300 => Ok(stream),
            // Tinyproxy answers a wrong password with 401.
            status @ (401 | 407) => {
                let refusal = Refusal { status, time: Instant::now() };
                if credentials.is_some() {
                    refusals().insert(self.clone(), refusal);
                }
                Err(io::Error::other(refusal))
            }
            status => Err(io::Error::other(format!(
                "it does not connect to the server (status {status}); to bypass it, add the \
                 server's host to NO_PROXY"
            ))),
        }
    }
}

/// Reads the head of an answer, and no byte of what follows it.
async fn status(stream: &mut TcpStream) -> io::Result<u16> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") && !head.ends_with(b"\n\n") {
        if head.len() == MAX_HEAD_BYTES {
            return Err(io::Error::other(format!(
                "its answer has more than {MAX_HEAD_BYTES} bytes of headers"
            )));
        }
        head.push(stream.read_u8().await?);
    }
    let head = String::from_utf8_lossy(&head);
    let status =
        head.strip_prefix("HTTP/1.").and_then(|rest| rest.split_whitespace().nth(1)?.parse().ok());
    status.ok_or_else(|| io::Error::other("its answer is not HTTP"))
}

/// Whether a host is this machine, or one of `exceptions`: `*`, names, domains, addresses and
/// ranges, each with or without a port.
fn is_direct(host: &str, port: u16, exceptions: &str) -> bool {
    let plain = |host: &str| host.trim_matches(['[', ']', '.']).to_ascii_lowercase();
    let host = plain(host);
    let address = host.parse::<IpAddr>().ok();
    let is_meant = |name: &str| match (address, plain(name.strip_prefix("*.").unwrap_or(name))) {
        (_, name) if name == "*" => true,
        (Some(address), range) => is_in(address, &range) || is_in(address.to_canonical(), &range),
        (None, name) => host == name || host.ends_with(&format!(".{name}")),
    };
    let is_exception = |exception: &str| match exception.rsplit_once(':') {
        // An IPv6 address has a port only if it is in brackets.
        Some((name, only)) if !name.contains(':') || name.ends_with(']') => {
            only.parse() == Ok(port) && is_meant(name)
        }
        _ => is_meant(exception),
    };
    let exceptions = exceptions.split(',').flat_map(str::split_whitespace);
    ["localhost", "127.0.0.0/8", "::1"].into_iter().chain(exceptions).any(is_exception)
}

/// Whether an address is in a range, `ADDRESS/BITS`, or is this `ADDRESS`.
fn is_in(address: IpAddr, range: &str) -> bool {
    let (first, bits) =
        range.split_once('/').map_or((range, None), |(first, bits)| (first, Some(bits)));
    let (common, all) = match (address, first.parse::<IpAddr>()) {
        (IpAddr::V4(one), Ok(IpAddr::V4(other))) => {
            ((one.to_bits() ^ other.to_bits()).leading_zeros(), u32::BITS)
        }
        (IpAddr::V6(one), Ok(IpAddr::V6(other))) => {
            ((one.to_bits() ^ other.to_bits()).leading_zeros(), u128::BITS)
        }
        _ => return false,
    };
    bits.map_or(Ok(all), str::parse::<u32>).is_ok_and(|bits| common >= bits)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proxy(environment: &[(&str, &str)]) -> Result<Option<Proxy>, InvalidProxy> {
        let value = |name: &str| {
            environment.iter().find(|(one, _)| *one == name).map(|(_, value)| (*value).to_owned())
        };
        Proxy::by("node.example", 3401, value)
    }

    #[test]
    fn proxy_is_left_out_for_this_machine_and_for_exceptions() {
        #[derive(serde::Deserialize)]
        struct Case {
            no_proxy: Vec<String>,
            direct: Vec<String>,
            proxied: Vec<String>,
        }
        let cases: Vec<Case> = serde_json::from_str(include_str!("../proxy-cases.json")).unwrap();
        for Case { no_proxy, direct, proxied } in cases {
            for exceptions in no_proxy {
                let mut found = [direct.clone(), proxied.clone()].concat();
                found.retain(|host| is_direct(host, 3401, &exceptions));
                assert_eq!(found, direct, "with {exceptions:?}");
            }
        }
    }

    #[test]
    fn proxy_variables_count_in_both_cases() {
        let address = |environment: &[_]| proxy(environment).unwrap().map(|proxy| proxy.address);
        assert_eq!(address(&[]), None);
        assert_eq!(
            address(&[("HTTPS_PROXY", "upper:3128"), ("https_proxy", "")]).unwrap(),
            "upper:3128"
        );
        assert_eq!(
            address(&[("HTTPS_PROXY", "upper:3128"), ("https_proxy", "http://lower/")]).unwrap(),
            "lower:80"
        );
        for name in ["no_proxy", "NO_PROXY"] {
            assert_eq!(
                address(&[("HTTPS_PROXY", "socks5://not.even.read"), (name, "example")]),
                None
            );
        }
    }

    #[test]
    fn proxy_gets_a_refused_password_only_once() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            tokio::spawn(async move {
                let mut open = Vec::new();
                for status in [407, 200] {
                    let (mut stream, _) = listener.accept().await.unwrap();
                    stream
                        .write_all(format!("HTTP/1.1 {status} -\r\n\r\n").as_bytes())
                        .await
                        .unwrap();
                    open.push(stream);
                }
                std::future::pending::<()>().await;
            });
            let with = |password| {
                proxy(&[("HTTPS_PROXY", &format!("ann:{password}@{address}"))]).unwrap().unwrap()
            };
            for _ in 0..3 {
                assert!(
                    with("wrong").tunnel().await.unwrap_err().to_string().contains("status 407")
                );
            }
            with("right").tunnel().await.unwrap();
        });
    }

    #[test]
    fn proxy_password_is_decoded_and_never_shown() {
        let found = proxy(&[("HTTPS_PROXY", "http://ann:s%40cret@[::1]:3128")]).unwrap().unwrap();
        assert_eq!(
            (found.address.as_str(), found.credentials),
            ("[::1]:3128", Some(STANDARD.encode("ann:s@cret")))
        );
        for wrong in [
            "socks5://ann:4711@p:1",
            "https://ann:4711@p",
            "http://ann:4711/x@p",
            "ann:4711#x@p",
            "ann:4711@",
        ] {
            let said = proxy(&[("HTTPS_PROXY", wrong)]).err().expect(wrong).to_string();
            assert!(
                said.starts_with("HTTPS_PROXY is not a proxy's address") && !said.contains("4711"),
                "{said}"
            );
        }
    }
}

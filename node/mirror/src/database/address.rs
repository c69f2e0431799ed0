//! How to reach PostgreSQL, read as `psql` reads it: from a URL, then from the variables `PG…`,
//! then from `~/.pgpass`. The driver reads neither the variables nor that file, and cannot verify a
//! server by itself. Unlike `psql`, the mirror verifies every server that is not on this machine.
//! No error repeats a value, because it may be part of a password.

use std::{
    collections::BTreeMap,
    error::Error as _,
    fs,
    hash::{BuildHasher as _, RandomState},
    net::IpAddr,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use openssl::{
    error::ErrorStack,
    ssl::{SslConnector, SslFiletype, SslMethod, SslVerifyMode, SslVersion},
    x509::store::X509StoreBuilder,
};
use percent_encoding::percent_decode_str;
use postgres_openssl::MakeTlsConnector;
use tokio_postgres::{Config, config::LoadBalanceHosts};

const VARIABLES: [(&str, &str); 18] = [
    ("host", "PGHOST"),
    ("hostaddr", "PGHOSTADDR"),
    ("port", "PGPORT"),
    ("dbname", "PGDATABASE"),
    ("user", "PGUSER"),
    ("password", "PGPASSWORD"),
    ("passfile", "PGPASSFILE"),
    ("options", "PGOPTIONS"),
    ("application_name", "PGAPPNAME"),
    ("connect_timeout", "PGCONNECT_TIMEOUT"),
    ("channel_binding", "PGCHANNELBINDING"),
    ("target_session_attrs", "PGTARGETSESSIONATTRS"),
    ("load_balance_hosts", "PGLOADBALANCEHOSTS"),
    ("sslmode", "PGSSLMODE"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("sslcert", "PGSSLCERT"),
    ("sslkey", "PGSSLKEY"),
    ("sslnegotiation", "PGSSLNEGOTIATION"),
];
/// Settings of libpq that restrict connections and that the driver lacks, each with the values that
/// ask for nothing.
const UNSUPPORTED: [(&str, &str, &[&str]); 11] = [
    ("gssencmode", "PGGSSENCMODE", &["disable", "prefer"]),
    ("min_protocol_version", "PGMINPROTOCOLVERSION", &["3.0"]),
    ("require_auth", "PGREQUIREAUTH", &[]),
    ("requirepeer", "PGREQUIREPEER", &[]),
    ("requiressl", "PGREQUIRESSL", &["0"]),
    ("ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION", &["TLSv1.3"]),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION", &["TLSv1.2"]),
    ("sslcertmode", "PGSSLCERTMODE", &["allow"]),
    ("sslcrl", "PGSSLCRL", &[]),
    ("sslcrldir", "PGSSLCRLDIR", &[]),
    ("sslsni", "PGSSLSNI", &["1"]),
];
/// A server that is gone without a word is noticed within a minute. `tcp_user_timeout` is in
/// milliseconds.
const DEFAULTS: [(&str, &str); 6] = [
    ("port", PORT),
    ("application_name", "minidlt mirror"),
    ("connect_timeout", "10"),
    ("keepalives_idle", "30"),
    ("keepalives_interval", "10"),
    ("tcp_user_timeout", "60000"),
];
const PORT: &str = "5432";
/// Where Debian's server has its socket.
const SOCKETS: &str = "/var/run/postgresql";

type Parameters = BTreeMap<String, String>;

#[derive(Clone)]
pub struct Address {
    /// The database and its servers, as messages show them.
    pub name: String,
    servers: Vec<Server>,
    /// All servers are tried for the first role, then all for the next.
    roles: &'static [Role],
}

/// The part of `target_session_attrs` that the driver does not check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Any,
    Primary,
    Standby,
}

/// One host of an address. Each has its own line in `~/.pgpass`.
#[derive(Clone)]
pub struct Server {
    pub config: Config,
    pub tls: MakeTlsConnector,
}

impl Address {
    /// Parses a URL without its scheme. `variable` looks up an environment variable.
    pub fn parse(url: &str, variable: impl Fn(&str) -> Option<String>) -> Result<Self, String> {
        let mut all = parameters(url)
            .ok_or("this is not a PostgreSQL URL; write / ? @ in a password as %2F %3F %40")?;

        let variable = |name: &str| variable(name).filter(|value| !value.is_empty());
        if variable("PGSERVICE").is_some() {
            return Err("PGSERVICE is set, but service files are not supported; unset it".into());
        }
        for (key, name, harmless) in UNSUPPORTED {
            let (source, value) =
                all.remove(key).map_or_else(|| (name, variable(name)), |value| (key, Some(value)));
            if value.is_some_and(|value| !harmless.contains(&value.as_str())) {
                return Err(format!(
                    "{source} is set, and the mirror cannot enforce it; remove it, and rely on \
                     sslmode=verify-full"
                ));
            }
        }

        translate(&mut all);
        let mut add = |key: &str, value: Option<String>| {
            value.map(|value| all.entry(key.into()).or_insert(value).clone())
        };
        VARIABLES.iter().for_each(|(key, name)| drop(add(key, variable(name))));
        DEFAULTS.iter().for_each(|(key, value)| drop(add(key, Some((*value).into()))));
        add("user", variable("USER").or_else(|| variable("LOGNAME")));
        let home = PathBuf::from(variable("HOME").unwrap_or_else(|| "/nonexistent".into()));

        let roles: &[Role] = match all.get("target_session_attrs").map(String::as_str) {
            Some("primary") => &[Role::Primary],
            Some("standby") => &[Role::Standby],
            Some("prefer-standby") => &[Role::Standby, Role::Any],
            _ => &[Role::Any],
        };
        if roles != [Role::Any] {
            all.remove("target_session_attrs");
        }

        let hosts = by_host(&all)?;
        let places = hosts
            .iter()
            .map(|one| format!("{}:{}", one["host"], one["port"]))
            .collect::<Vec<_>>()
            .join(",");
        let database = all.get("dbname").or(all.get("user")).map_or("", String::as_str);
        let servers = hosts
            .into_iter()
            .map(|one| Server::new(one, database, &home))
            .collect::<Result<_, _>>()?;
        Ok(Self { name: format!("database {database} at {places}"), servers, roles })
    }

    /// The servers in the order in which to try them, each with the role that it must have.
    pub fn attempts(&self) -> Vec<(&Server, Role)> {
        let mut servers: Vec<_> = self.servers.iter().collect();
        if servers
            .iter()
            .any(|server| server.config.get_load_balance_hosts() == LoadBalanceHosts::Random)
        {
            servers.sort_by_cached_key(|_| RandomState::new().hash_one(0));
        }
        self.roles.iter().flat_map(|role| servers.iter().map(|server| (*server, *role))).collect()
    }
}

impl Server {
    fn new(mut all: Parameters, database: &str, home: &Path) -> Result<Self, String> {
        let passwords = all.remove("passfile").map_or_else(|| home.join(".pgpass"), Into::into);
        if !all.contains_key("password") {
            let host = if all["host"] == SOCKETS { "localhost" } else { &all["host"] };
            let found = password(
                &passwords,
                [host, &all["port"], database, all.get("user").map_or("", String::as_str)],
            )?;
            all.extend(found.map(|found| ("password".into(), found)));
        }

        let tls = tls(&mut all, &home.join(".postgresql"))?;
        let quoted = |(key, value): (&String, &String)| {
            format!("{key}='{}' ", value.replace('\\', r"\\").replace('\'', r"\'"))
        };
        let config = all.iter().map(quoted).collect::<String>().parse::<Config>();
        let config = config.map_err(|error| {
            error.source().map_or_else(|| error.to_string(), ToString::to_string)
        })?;
        Ok(Self { config, tls })
    }
}

/// Replaces the parameters of libpq that the driver knows by another name, or does not need.
fn translate(all: &mut Parameters) {
    for (key, value) in std::mem::take(all) {
        match (key.as_str(), value.as_str()) {
            ("client_encoding" | "fallback_application_name" | "sslcompression", _) => None,
            ("keepalives_count", _) => all.insert("keepalives_retries".into(), value),
            // An explicit `sslmode` sorts later, and replaces this.
            ("ssl", "true") => all.insert("sslmode".into(), "require".into()),
            _ => all.insert(key, value),
        };
    }
}

/// The parameters for each item of the lists `host`, `hostaddr` and `port`. An empty item means the
/// default.
fn by_host(all: &Parameters) -> Result<Vec<Parameters>, String> {
    let [hosts, addresses, ports] = ["host", "hostaddr", "port"]
        .map(|key| all.get(key).into_iter().flat_map(|list| list.split(',')).collect::<Vec<_>>());
    let count = hosts.len().max(addresses.len()).max(1);
    let ports = if ports.len() == 1 { ports.repeat(count) } else { ports };
    if [&hosts, &addresses, &ports].iter().any(|list| !list.is_empty() && list.len() != count) {
        return Err("host, hostaddr and port list different numbers of servers; give one of each \
                    for every server"
            .into());
    }

    let of_host = |at: usize| {
        let [host, address, port] = [&hosts, &addresses, &ports]
            .map(|list| list.get(at).copied().filter(|item| !item.is_empty()));
        let mut one = all.clone();
        one.remove("hostaddr");
        one.extend(address.map(|address| ("hostaddr".into(), address.into())));
        one.insert("host".into(), host.or(address).unwrap_or(SOCKETS).into());
        one.insert("port".into(), port.unwrap_or(PORT).into());
        one
    };
    Ok((0..count).map(of_host).collect())
}

/// Parses `USER:PASSWORD@HOST:PORT,…/DATABASE?KEY=VALUE&…`, where every part is optional.
fn parameters(url: &str) -> Option<Parameters> {
    fn split(text: &str, at: char) -> (&str, &str) {
        text.split_once(at).unwrap_or((text, ""))
    }

    let (rest, query) = split(url, '?');
    let (authority, database) = split(rest, '/');
    let (login, servers) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (user, password) = split(login, ':');

    let servers = servers.split(',').map(|server| match server.strip_prefix('[') {
        Some(server) => (split(server, ']').0, split(split(server, ']').1, ':').1),
        None => split(server, ':'),
    });
    let (hosts, ports): (Vec<&str>, Vec<&str>) = servers.unzip();
    let hosts = hosts.join(",");
    let ports = if ports.concat().is_empty() { String::new() } else { ports.join(",") };

    let named = query.split('&').filter(|pair| !pair.is_empty()).map(|pair| pair.split_once('='));
    let named: Vec<(&str, &str)> = named.collect::<Option<_>>()?;
    let is_key = |key: &str| key.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
    let is_port = ports.bytes().all(|byte| byte.is_ascii_digit() || byte == b',');
    (is_port && !database.contains('@') && named.iter().all(|(key, _)| is_key(key)))
        .then_some(())?;

    let all = [
        ("user", user),
        ("password", password),
        ("host", &hosts),
        ("port", &ports),
        ("dbname", database),
    ];
    let all = all.into_iter().chain(named).filter(|(_, value)| !value.is_empty());
    all.map(|(key, value)| Some((key.into(), percent_decode_str(value).decode_utf8().ok()?.into())))
        .collect()
}

/// Looks up a password in a file such as `~/.pgpass`. Its lines are
/// `HOST:PORT:DATABASE:USER:PASSWORD`, where `*` matches anything, and a backslash escapes the next
/// character.
fn password(file: &Path, wanted: [&str; 4]) -> Result<Option<String>, String> {
    let Ok(text) = fs::read_to_string(file) else { return Ok(None) };
    if fs::metadata(file).is_ok_and(|about| about.permissions().mode() & 0o077 != 0) {
        return Err(format!(
            "others may read the passwords in {}; run chmod 600 on it",
            file.display()
        ));
    }

    let fields = |line: &str| {
        let mut fields = Vec::new();
        let mut field = String::new();
        let mut letters = line.chars();
        while let Some(letter) = letters.next() {
            match letter {
                ':' => fields.push(std::mem::take(&mut field)),
                '\\' => field.extend(letters.next()),
                _ => field.push(letter),
            }
        }
        [fields, vec![field]].concat()
    };

    let fits = |fields: &Vec<String>| {
        fields.iter().zip(wanted).all(|(field, wanted)| field == "*" || field == wanted)
    };
    Ok(text.lines().map(fields).filter(fits).find_map(|fields| fields.get(wanted.len()).cloned()))
}

/// Whether a server is reached through a socket file or over loopback. With `hostaddr`, `host` only
/// names the certificate.
fn is_local(all: &Parameters) -> bool {
    let host = all.get("hostaddr").unwrap_or(&all["host"]);
    host.starts_with('/')
        || host == "localhost"
        || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

/// Builds the TLS connector. Removes the TLS parameters from `all`, and leaves an `sslmode` that
/// the driver knows. `usual` is the directory of the default certificate files.
fn tls(all: &mut Parameters, usual: &Path) -> Result<MakeTlsConnector, String> {
    let mut file = |key: &str, name: &str| {
        all.remove(key).map(PathBuf::from).or(Some(usual.join(name)).filter(|file| file.exists()))
    };
    let roots = file("sslrootcert", "root.crt");
    let certificate = file("sslcert", "postgresql.crt");
    let key = file("sslkey", "postgresql.key");

    let is_local = is_local(all);
    let asks_for_system = roots.as_deref() == Some(Path::new("system"));
    let default = if is_local && !asks_for_system { "prefer" } else { "verify-full" };
    let mode = all.remove("sslmode").unwrap_or_else(|| default.into());
    let must_verify = !is_local || mode.starts_with("verify-");
    let of_system = asks_for_system || must_verify && roots.is_none();

    let known = match mode.as_str() {
        _ if is_local && all["host"].starts_with('/') => "disable",
        "disable" | "allow" | "prefer" if !is_local => {
            return Err(format!(
                "sslmode={mode} is only for a server on this machine; write sslmode=verify-full, \
                 and name a private CA in sslrootcert"
            ));
        }
        "disable" => "disable",
        "allow" | "prefer" => "prefer",
        "require" | "verify-ca" | "verify-full" => "require",
        _ => {
            return Err(
                "sslmode is one of disable, allow, prefer, require, verify-ca and verify-full"
                    .into(),
            );
        }
    };
    if known != "disable" && roots.is_some() && !of_system && usual.join("root.crl").exists() {
        return Err(
            "the mirror cannot enforce the revocation list ~/.postgresql/root.crl; run it without \
             that file"
                .into(),
        );
    }
    all.insert("sslmode".into(), known.into());

    let unread = |key: &'static str| {
        move |error: ErrorStack| {
            format!(
                "{key} cannot be used: {}",
                error.errors().first().and_then(|one| one.reason()).unwrap_or("look at its file")
            )
        }
    };
    let mut builder = SslConnector::builder(SslMethod::tls_client()).map_err(unread("TLS"))?;
    builder.set_min_proto_version(Some(SslVersion::TLS1_2)).map_err(unread("TLS"))?;
    match roots {
        _ if of_system => {}
        None => builder.set_verify(SslVerifyMode::NONE),
        Some(roots) => {
            builder.set_cert_store(X509StoreBuilder::new().map_err(unread("TLS"))?.build());
            builder.set_ca_file(roots).map_err(unread("sslrootcert"))?;
        }
    }

    if let Some(certificate) = certificate {
        builder.set_certificate_chain_file(&certificate).map_err(unread("sslcert"))?;
        builder
            .set_private_key_file(key.unwrap_or(certificate), SslFiletype::PEM)
            .map_err(unread("sslkey"))?;
    }

    let mut connector = MakeTlsConnector::new(builder.build());
    connector.set_callback(move |connection, _| {
        connection.set_verify_hostname(of_system || mode == "verify-full");
        Ok(())
    });
    Ok(connector)
}

#[cfg(test)]
mod tests {
    use tokio_postgres::config::SslMode;

    use super::*;

    fn parse(url: &str, variables: &[(&str, &str)]) -> Result<Address, String> {
        Address::parse(url, |name| {
            variables.iter().find(|(one, _)| *one == name).map(|(_, value)| (*value).into())
        })
    }

    #[test]
    fn url_comes_before_variables_and_these_before_the_file_of_passwords() {
        let variables = [
            ("PGHOST", "other"),
            ("PGPORT", "6000"),
            ("PGUSER", "bi"),
            ("PGPASSWORD", "of variable"),
        ];
        let address =
            parse("ann:a%2F'b%5C@db/books?options=-csearch_path%3Dx", &variables).unwrap();
        assert_eq!(address.name, "database books at db:6000");
        let config = &address.servers[0].config;
        assert_eq!((config.get_user(), config.get_password()), (Some("ann"), Some(&b"a/'b\\"[..])));
        assert_eq!(config.get_options(), Some("-csearch_path=x"));
        assert_eq!(parse("[::1]:1,db", &variables).unwrap().name, "database bi at ::1:1,db:5432");

        let home = tempfile::tempdir().unwrap();
        let file = home.path().join(".pgpass");
        let variables = [("HOME", home.path().to_str().unwrap()), ("USER", "bi")];
        fs::write(&file, "db:*:other:bi:wrong\nlocalhost:5432:*:bi:a\\:b\n").unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).unwrap();
        assert!(parse("/books", &variables).is_err_and(|said| said.contains("chmod 600")));
        fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
        assert_eq!(
            parse("/books", &variables).unwrap().servers[0].config.get_password(),
            Some(&b"a:b"[..])
        );
        let servers = parse("db,localhost,third/other", &variables).unwrap().servers;
        let passwords: Vec<_> = servers.iter().map(|server| server.config.get_password()).collect();
        assert_eq!(passwords, [Some(&b"wrong"[..]), Some(b"a:b"), None]);
    }

    #[test]
    fn parameters_mean_what_they_mean_in_libpq() {
        let servers =
            parse("%2Ftmp,db?keepalives_count=4&ssl=true&gssencmode=disable", &[]).unwrap().servers;
        let modes: Vec<_> = servers.iter().map(|server| server.config.get_ssl_mode()).collect();
        assert_eq!(modes, [SslMode::Disable, SslMode::Require], "only the socket goes without TLS");
        assert_eq!(servers[1].config.get_keepalives_retries(), Some(4));
        assert_eq!(servers[1].config.get_tcp_user_timeout().map(|time| time.as_secs()), Some(60));

        let address = parse("a:1,b:2?target_session_attrs=prefer-standby", &[]).unwrap();
        let attempts = address
            .attempts()
            .into_iter()
            .map(|(server, role)| (server.config.get_ports()[0], role));
        assert_eq!(
            attempts.into_iter().collect::<Vec<_>>(),
            [(1, Role::Standby), (2, Role::Standby), (1, Role::Any), (2, Role::Any)]
        );
        for url in [
            "a,b?port=1,2,3",
            "a,b?hostaddr=127.0.0.1",
            "a?target_session_attrs=main",
            "a?gssencmode=require",
        ] {
            assert!(parse(url, &[]).is_err(), "{url}");
        }
    }

    #[test]
    fn only_a_server_on_this_machine_may_lack_tls() {
        let mode = |url: &str| Ok::<_, String>(parse(url, &[])?.servers[0].config.get_ssl_mode());
        for host in ["localhost?", "127.0.0.2?", "[::1]?", "db?hostaddr=127.0.0.1&"] {
            assert_eq!(mode(host), Ok(SslMode::Prefer), "{host}");
            assert_eq!(mode(&format!("{host}sslmode=disable")), Ok(SslMode::Disable), "{host}");
        }

        for host in
            ["db?", "192.0.2.1?", "localhost?hostaddr=192.0.2.1&", "%2Ftmp?hostaddr=192.0.2.1&"]
        {
            assert_eq!(mode(host), Ok(SslMode::Require), "{host}");
            for weak in ["disable", "allow", "prefer"] {
                let refusal = mode(&format!("{host}sslmode={weak}")).unwrap_err();
                assert!(refusal.contains("write sslmode=verify-full"), "{refusal}");
            }
        }
        assert!(parse("localhost,db", &[("PGSSLMODE", "disable")]).is_err());
    }

    #[test]
    fn restriction_that_cannot_be_enforced_is_refused() {
        for (key, name, _) in UNSUPPORTED {
            assert!(
                parse("db", &[(name, "require")]).is_err_and(|said| said.starts_with(name)),
                "{name}"
            );
            assert!(
                parse(&format!("db?{key}=require"), &[]).is_err_and(|said| said.starts_with(key)),
                "{key}"
            );
        }
        let harmless =
            [("PGGSSENCMODE", "require"), ("PGSSLCRL", ""), ("PGSSLMINPROTOCOLVERSION", "TLSv1.2")];
        assert!(parse("db?gssencmode=disable", &harmless).is_ok());

        let home = tempfile::tempdir().unwrap();
        fs::create_dir(home.path().join(".postgresql")).unwrap();
        fs::write(home.path().join(".postgresql/root.crl"), "").unwrap();
        let variables = [("HOME", home.path().to_str().unwrap())];
        assert!(
            parse("db?sslrootcert=ca.crt", &variables).is_err_and(|said| said.contains("root.crl"))
        );
        assert!(parse("db", &variables).is_ok());
    }

    #[test]
    fn refused_url_does_not_show_its_password() {
        for url in [
            "ann:12/secret@db/books",
            "ann:secret/x@db",
            "ann:1?secret@db",
            "ann:secret@db?sslmode=secret",
        ] {
            assert!(parse(url, &[]).is_err_and(|said| !said.contains("secret")), "{url}");
        }
        assert!(parse("db?colour=red", &[]).is_err_and(|said| said.contains("colour")));
    }
}

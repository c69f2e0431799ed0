//! `minidlt join`: writes the files and the request of an organisation that joins a network, or
//! leaves its host.

use std::{
    collections::BTreeMap,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use minidlt_client::{ClientError, NodeUrl, block_on};
use minidlt_config::{
    load_genesis,
    network::{DEFAULT_BASE_PORT, Network, Newcomer},
    read_file, read_key, typed,
};
use minidlt_networks::{
    interrupt::Interrupts,
    layout::{Applicant, RECOVERY_KEY_FILE, REQUEST_FILE, Seat, Stop, lay_out_applicant},
};
use minidlt_protocol::{
    crypto::KeyKind,
    governance::{JoinRequest, TypeAcceptance, check_new_name},
    types::Name,
};

use super::{init::run_until_interrupted, renew};
use crate::{certificate_request, failure::Failure, output::write_file, say};

/// Ask to join a network, or to move from your host
///
/// This creates your keys and DIR/request.json, without connecting to anything. Send that file to a
/// member, who runs `minidlt organisation admit`. It has no secrets, and is valid for 30 days. A
/// hosted member also sends DIR/request.csr, for its admin's certificate.
#[derive(Debug, clap::Args)]
pub struct Join {
    /// The network's genesis file
    #[arg(value_name = "GENESIS")]
    genesis: PathBuf,
    /// Your organisation's name
    #[arg(long, value_name = "NAME")]
    organisation: Name,
    /// The output directory, which must be empty or not exist
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Whether majorities count your organisation [default: true with your own node, false with a
    /// host]
    #[arg(
        long,
        value_name = "true|false",
        conflicts_with = "recovery_key",
        hide_possible_values = true
    )]
    vote: Option<bool>,
    /// Move a hosted member, with the key that it saved when it joined or last moved; all its users
    /// but the new admin are suspended
    #[arg(long, value_name = "FILE")]
    recovery_key: Option<PathBuf>,
    /// Accept a holder that was added to a private type, such as order:/carrier; can be repeated
    #[arg(long, value_name = "TYPE:ENTRY", value_parser = type_entry, conflicts_with = "recovery_key")]
    accept_holder: Vec<TypeEntry>,
    /// Accept a reader that was added to a private type, such as order:Regulator; can be repeated
    #[arg(long, value_name = "TYPE:NAME", value_parser = type_entry, conflicts_with = "recovery_key")]
    accept_reader: Vec<TypeEntry>,
    /// Signing key algorithm: secp256k1, ed25519 or p256 [default: ed25519 for users, secp256k1
    /// for nodes]
    #[arg(long, value_name = "KIND")]
    keys: Option<KeyKind>,
    /// Host name or IP address at which your users and other nodes reach the node
    #[arg(
        long,
        value_name = "HOST",
        required_unless_present_any = ["dial_out", "hosted_by"],
        help_heading = "Own node"
    )]
    host: Option<String>,
    /// Other nodes cannot reach the node, so it only connects to them, through HTTPS_PROXY if
    /// necessary
    ///
    /// Two such nodes cannot exchange private records, or both be validators.
    #[arg(long, help_heading = "Own node")]
    dial_out: bool,
    /// Make the node a validator once it has caught up
    #[arg(long, help_heading = "Own node")]
    validator: bool,
    /// The node's API port; the next two are its peer and health ports
    #[arg(
        long,
        value_name = "PORT",
        default_value_t = DEFAULT_BASE_PORT,
        help_heading = "Own node"
    )]
    base_port: u16,
    /// Use this member's nodes instead of your own; it can read your private records
    #[arg(
        long,
        value_name = "NAME",
        requires = "node",
        conflicts_with_all = ["host", "dial_out", "validator", "base_port"],
        help_heading = "Hosted"
    )]
    hosted_by: Option<Name>,
    /// A node of that member, https://HOST:PORT; can be repeated
    #[arg(long, value_name = "URL", requires = "hosted_by", help_heading = "Hosted")]
    node: Vec<String>,
}

/// An entry in the holders or the readers of a type.
#[derive(Debug, Clone)]
struct TypeEntry {
    record_type: Name,
    entry: String,
}

fn type_entry(text: &str) -> Result<TypeEntry, String> {
    let Some((record_type, entry)) = text.split_once(':') else {
        return Err("write the type, a colon and the entry, such as order:Regulator".into());
    };
    let record_type = record_type.parse::<Name>().map_err(|error| error.to_string())?;
    Ok(TypeEntry { record_type, entry: entry.into() })
}

impl Join {
    fn acceptances(&self) -> Result<Vec<TypeAcceptance>, Failure> {
        let mut by_type = BTreeMap::new();
        for TypeEntry { record_type, entry } in &self.accept_holder {
            let acceptance =
                by_type.entry(record_type).or_insert(TypeAcceptance::new(record_type.clone()));
            acceptance.holders.push(entry.clone());
        }

        for TypeEntry { record_type, entry } in &self.accept_reader {
            let acceptance =
                by_type.entry(record_type).or_insert(TypeAcceptance::new(record_type.clone()));
            acceptance.readers.push(entry.parse().map_err(Failure::usage)?);
        }
        Ok(by_type.into_values().collect())
    }

    pub fn run(self) -> Result<(), Failure> {
        let accepts = self.acceptances()?;
        let genesis = load_genesis(&self.genesis)?;
        let recovery_key = self.recovery_key.as_deref().map(read_key).transpose()?;
        if recovery_key.is_none() {
            check_new_name(&self.organisation, &genesis.registry())
                .map_err(|refused| ClientError::Usage(refused.to_string()))?;
        }
        self.node.iter().try_for_each(|url| url.parse::<NodeUrl>().map(drop))?;
        let network = Network::joining(Newcomer {
            network: genesis.network.clone(),
            nodes: 0,
            organisation: self.organisation,
            host: self.host.unwrap_or_else(|| "127.0.0.1".into()),
            base_port: self.base_port,
        })?;
        let votes = self.vote.unwrap_or(self.hosted_by.is_none() && recovery_key.is_none());
        let seat = match self.hosted_by {
            Some(organisation) => Seat::Host { organisation, urls: self.node },
            None => Seat::OwnNode { has_address: !self.dial_out, validator: self.validator },
        };
        let applicant = Applicant {
            network: Network { keys: self.keys, ..network },
            seat,
            votes,
            recovery_key,
            accepts,
        };
        let dir = self.dir.clone();
        let lay_out = move |stop: &Stop| lay_out_applicant(applicant, &genesis, &dir, stop);
        let request = block_on(async {
            run_until_interrupted(&mut Interrupts::listen()?, lay_out).await.map_err(Failure::from)
        })?;

        if request.host.is_some() {
            request_certificate(&self.dir, &request)?;
        }
        Ok(print_next_steps(&self.dir, &request)?)
    }
}

fn request_certificate(dir: &Path, request: &JoinRequest) -> Result<(), Failure> {
    let admin = dir.join("users").join(request.admin.as_str());
    let path = certificate_request::path_beside(&dir.join(REQUEST_FILE));
    renew::write_request(&admin, &path)?;

    let key = read_key(&admin.join("user.key"))?;
    let signed = certificate_request::sign(&read_file(&path)?, request, &key)?;
    Ok(write_file(&path, &signed)?)
}

fn print_next_steps(dir: &Path, request: &JoinRequest) -> io::Result<()> {
    let path = |name: &str| typed(&dir.join(name));
    let member = request.host.as_ref().map_or("any member", Name::as_str);
    let admin = path(&format!("users/{}", request.admin));

    let mut files = path(REQUEST_FILE);
    let mut admit = format!("minidlt organisation admit {REQUEST_FILE}");
    if !request.moves || request.first_node.as_ref().is_some_and(|node| node.validator) {
        admit += " --propose";
    }
    if request.host.is_some() {
        let beside = certificate_request::path_beside(&dir.join(REQUEST_FILE));
        files += &format!(" and {}", typed(&beside));
        admit += " --issuer ORG_DIR";
    }

    let mut out = say::lines();
    let fingerprint = request.fingerprint();
    writeln!(out, "1. send {files} to an admin of {member}, who runs: {admit}")?;
    writeln!(out, "2. tell those who approve it your fingerprint, by phone: {fingerprint}")?;
    if let Some(node) = &request.first_node {
        writeln!(
            out,
            "3. start your node, which connects once you are admitted: minidlt start {}",
            path(node.name.as_str())
        )?;
        writeln!(
            out,
            "4. keep {} apart from your node: it has the keys of your CA and your archives",
            path(&format!("organisations/{}", request.organisation))
        )?;
    } else {
        writeln!(
            out,
            "3. install the certificate that {member} sends back: minidlt renew {admin} --issued \
             FILE"
        )?;
        writeln!(
            out,
            "4. keep {} offline: only with it can you leave {member}, or replace your admin",
            path(RECOVERY_KEY_FILE)
        )?;
    }
    writeln!(out, "then work as your admin with --as {admin}")
}

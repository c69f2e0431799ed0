//! The files of an organisation that asks to join a network, and those of a member's further node.

use std::{path::Path, slice};

use minidlt_client_base::time::now;
use minidlt_config::{
    certificates::Authority,
    generate_key_of,
    network::Network,
    read_key,
    user::{USER_FILE, UserFile, UserSettings},
};
use minidlt_protocol::{
    crypto::{PublicKey, SecretKey},
    genesis::Genesis,
    governance::{FirstNode, Join, JoinRequest, TypeAcceptance},
    types::{Identity, Name},
};
use minidlt_wire::Restrictions;

use super::{
    archive_key,
    directory::{StagingDirectory, Stop},
    error::LayoutError,
    files::{CA_FILE, GENESIS_FILE, RECOVERY_KEY_FILE, bundle, genesis_file},
    members::{Members, user_file},
    network::write_members,
};

pub const REQUEST_FILE: &str = "request.json";

pub struct Applicant {
    /// Its node and its admin, as [`Network::joining`] makes them.
    pub network: Network,
    pub seat: Seat,
    pub votes: bool,
    /// The recovery key of a hosted member that moves.
    pub recovery_key: Option<SecretKey>,
    pub accepts: Vec<TypeAcceptance>,
}

/// Where an organisation's records will be.
pub enum Seat {
    OwnNode { has_address: bool, validator: bool },
    Host { organisation: Name, urls: Vec<String> },
}

/// Writes the applicant's keys, and its signed request.
pub fn lay_out_applicant(
    applicant: Applicant,
    genesis: &Genesis,
    dir: &Path,
    stop: &Stop,
) -> Result<JoinRequest, LayoutError> {
    let Applicant { network, seat, votes, recovery_key: old_key, accepts } = applicant;
    let staging = StagingDirectory::new(dir, stop.clone())?;
    let node = &network.nodes[0];
    let organisation = network.organisations[0].clone();
    let admin = network.users[0].name.clone();
    let at = format!("users/{admin}");
    let new_key = |path: &str| {
        let key = generate_key_of(network.user_keys())?;
        staging.private(path, &key.pem).map(|()| key.public_key)
    };
    let (host, first_node) = match seat {
        Seat::OwnNode { has_address, validator } => {
            let (own, keys) = write_members(&network, &network.organisations, true, &staging)?;
            staging.public(CA_FILE, &[bundle(&genesis.organisations), bundle(&own)].concat())?;
            let address = if has_address { node.at(node.peers_port()) } else { String::new() };
            let name = node.name.clone();
            let public_key = keys.nodes[0];
            let ca = own[0].ca.clone();
            (None, Some(FirstNode { name, public_key, ca, address, validator }))
        }
        Seat::Host { organisation: host, urls } => {
            let file = UserFile::new(Identity::new(admin.clone(), organisation.clone()), urls);
            staging.private_directory(&at)?;
            staging.public(
                &format!("{at}/{USER_FILE}"),
                &user_file(&UserFile { host: Some(host.clone()), ..file })?,
            )?;
            new_key(&format!("{at}/user.key"))?;
            archive_key::create(&organisation, ".", [at.clone()], &staging)?;

            (Some(host), None)
        }
    };
    let mut next_recovery_key = host.as_ref().map(|_| new_key(RECOVERY_KEY_FILE)).transpose()?;
    let recovery_key =
        old_key.as_ref().map(SecretKey::public_key).or_else(|| next_recovery_key.take());
    let key = read_key(&staging.at().join(at).join("user.key"))?;
    let network = genesis.id();
    let created = now();
    let admin_key = key.public_key();
    let moves = old_key.is_some();
    let request = JoinRequest {
        network,
        created,
        organisation,
        admin,
        admin_key,
        host,
        recovery_key,
        first_node,
        votes,
        moves,
        next_recovery_key,
        accepts,
    };
    let join = Join { signature: old_key.unwrap_or(key).try_sign(&request.statement())?, request };
    staging.public(REQUEST_FILE, format!("{:#}\n", serde_json::json!(join)).as_bytes())?;
    staging.public(GENESIS_FILE, &genesis_file(genesis)?)?;
    staging.publish()?;
    Ok(join.request)
}

/// Writes the directory of the one node of `network`. It has its own copy of the genesis, so it can
/// go to another machine.
pub fn lay_out_node(
    network: &Network,
    ca: &Authority,
    admin: &UserSettings,
    restrictions: &Restrictions,
    dir: &Path,
) -> Result<PublicKey, LayoutError> {
    let staging = StagingDirectory::new(dir, Stop::default())?.private_itself();
    let members =
        Members { network, authorities: slice::from_ref(ca), joins: false, staging: &staging };
    let key = members.write_node(&network.nodes[0], ".", GENESIS_FILE, Some(restrictions))?;
    staging.public(GENESIS_FILE, &genesis_file(&admin.genesis)?)?;
    archive_key::inherit(admin, &staging)?;
    staging.publish().map(|()| key)
}

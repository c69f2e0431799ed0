//! The directory of a new network, or of an organisation that joins one.

use std::path::Path;

use minidlt_client_base::time::now;
use minidlt_config::{certificates::Authority, generate_key_of, network::Network};
use minidlt_protocol::{crypto::PublicKey, genesis::Genesis, registry::Organisation, types::Name};

use super::{
    archive_key,
    directory::{StagingDirectory, Stop},
    error::LayoutError,
    files::{CA_FILE, GENESIS_FILE, RECOVERY_KEY_FILE, bundle, genesis_file},
    genesis, members,
};

/// The public keys of the new nodes and users, in the network's order.
pub struct Keys {
    pub nodes: Vec<PublicKey>,
    pub users: Vec<PublicKey>,
}

/// Writes `network` to `dir`, which must be empty or not exist. If `stop` is set, it leaves nothing
/// behind.
pub fn lay_out(network: &Network, dir: &Path, stop: &Stop) -> Result<Genesis, LayoutError> {
    let staging = StagingDirectory::new(dir, stop.clone())?;
    let (organisations, keys) = write_members(network, &network.organisations, false, &staging)?;
    let genesis = genesis::assemble(network, organisations, &keys.nodes, &keys.users, now())?;
    minidlt_protocol::genesis::check(&genesis)?;
    staging.public(GENESIS_FILE, &genesis_file(&genesis)?)?;
    staging.public(CA_FILE, &bundle(&genesis.organisations))?;
    staging.publish()?;
    Ok(genesis)
}

/// Writes the members of an organisation that joins a network, and a copy of the network's genesis.
pub fn lay_out_joining(
    network: &Network,
    genesis: &Genesis,
    dir: &Path,
    stop: &Stop,
) -> Result<Keys, LayoutError> {
    let staging = StagingDirectory::new(dir, stop.clone())?;
    let (own, keys) = write_members(network, &network.organisations, true, &staging)?;
    staging.public(GENESIS_FILE, &genesis_file(genesis)?)?;
    staging.public(CA_FILE, &[bundle(&genesis.organisations), bundle(&own)].concat())?;
    staging.publish()?;
    Ok(keys)
}

/// Makes the keys of these organisations, and writes all their members in this network.
/// `joins` says that the genesis is older than the organisations.
pub fn write_members(
    network: &Network,
    organisations: &[Name],
    joins: bool,
    staging: &StagingDirectory,
) -> Result<(Vec<Organisation>, Keys), LayoutError> {
    let mut entries = Vec::with_capacity(organisations.len());
    let mut authorities = Vec::new();
    for organisation in organisations {
        let at = format!("organisations/{organisation}");
        staging.private_directory(&at)?;

        if let Some(member) = network.hosted.get(organisation) {
            let key = generate_key_of(network.user_keys())?;
            staging.private(&format!("{at}/{RECOVERY_KEY_FILE}"), &key.pem)?;
            entries.push(genesis::hosted_organisation(organisation, member, key.public_key, now()));
            continue;
        }

        let authority = Authority::new(organisation)?;
        staging.public(&format!("{at}/{CA_FILE}"), &authority.certificate_pem()?)?;
        staging.private(&format!("{at}/ca.key"), &authority.key_pem()?)?;
        entries.push(genesis::organisation(&authority)?);
        authorities.push(authority);
    }

    let members = members::Members { network, authorities: &authorities, joins, staging };
    let keys = Keys { nodes: members.write_nodes()?, users: members.write_users(organisations)? };

    for organisation in organisations {
        let nodes = network.nodes.iter().filter(|node| node.organisation == *organisation);
        let users = network.users.iter().filter(|user| user.organisation == *organisation);
        let directories = nodes
            .map(|node| node.name.to_string())
            .chain(users.map(|user| format!("users/{}", user.name)));

        let at = format!("organisations/{organisation}");
        archive_key::create(organisation, &at, directories, staging)?;
    }
    Ok((entries, keys))
}

#[cfg(test)]
mod tests;

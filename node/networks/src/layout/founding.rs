//! A network that its organisations found together. Each organisation makes its own CA and keys,
//! and they exchange public files. From all these files and the same network file, everybody makes
//! the same genesis.

use std::{collections::BTreeMap, fs, path::Path};

use minidlt_client_base::time::now;
use minidlt_config::{Founder, authority::Authority, network::Network};
use minidlt_protocol::{
    crypto::PublicKey,
    genesis::Genesis,
    limits::CLOCK_WINDOW_MILLIS,
    registry::Organisation,
    types::{Identity, Name},
};

use super::{
    directory::{StagingDirectory, Stop, write_public},
    error::LayoutError,
    files::{CA_FILE, GENESIS_FILE, bundle, genesis_file},
    genesis::{assemble, hosted_organisation},
    network::write_members,
};

/// Writes the members of one organisation, and `NAME.yaml`, which it gives to the others.
pub fn lay_out_own(
    network: &Network,
    organisation: &Name,
    dir: &Path,
    stop: &Stop,
) -> Result<(), LayoutError> {
    if !network.organisations.contains(organisation) {
        return Err(LayoutError::NoOrganisation(organisation.clone()));
    }
    let staging = StagingDirectory::new(dir, stop.clone())?;
    let (own, keys) = write_members(network, std::slice::from_ref(organisation), false, &staging)?;
    let nodes = network
        .nodes
        .iter()
        .filter(|node| node.organisation == *organisation)
        .map(|node| node.name.clone());
    let users = network
        .users
        .iter()
        .filter(|user| user.organisation == *organisation)
        .map(|user| user.name.clone());
    let founder = Founder {
        organisation: organisation.clone(),
        created: now(),
        recovery_key: own.iter().find_map(|own| Some(own.hosting.as_ref()?.recovery_key)),
        ca: own.into_iter().map(|own| own.ca).collect(),
        nodes: nodes.zip(keys.nodes).collect(),
        users: users.zip(keys.users).collect(),
    };
    let head = "# Share this file with the other founders. It contains no secrets.\n";
    let text = [head, &yaml_serde::to_string(&founder)?].concat();
    staging.public(&format!("{organisation}.yaml"), text.as_bytes())?;
    staging.publish()
}

/// Writes the genesis that these files give, and the CAs of all organisations, beside the
/// organisation's own members.
pub fn found(network: &Network, founders: &[Founder], dir: &Path) -> Result<Genesis, LayoutError> {
    let genesis = unite(network, founders)?;
    let files =
        [(GENESIS_FILE, genesis_file(&genesis)?), (CA_FILE, bundle(&genesis.organisations))];
    let files = files.map(|(file, bytes)| (dir.join(file), bytes));
    // An interrupted run may be repeated.
    let missing: Vec<_> =
        files.iter().filter(|(path, bytes)| fs::read(path).ok().as_ref() != Some(bytes)).collect();
    if let Some((path, _)) = missing.iter().find(|(path, _)| path.exists()) {
        return Err(LayoutError::OtherBeginning(path.clone()));
    }
    for (path, bytes) in missing {
        write_public(path, bytes).map_err(|error| LayoutError::Io { path: path.clone(), error })?;
    }
    Ok(genesis)
}

/// Everything except keys and CAs comes from the network file. The order of the founders does not
/// matter.
fn unite(network: &Network, founders: &[Founder]) -> Result<Genesis, LayoutError> {
    let founder = |organisation: &Name| {
        let mut all = founders.iter().filter(|founder| founder.organisation == *organisation);
        all.next()
            .filter(|_| all.next().is_none())
            .ok_or_else(|| LayoutError::Founder(organisation.clone()))
    };
    if let Some(stranger) =
        founders.iter().find(|founder| !network.organisations.contains(&founder.organisation))
    {
        return Err(LayoutError::NoOrganisation(stranger.organisation.clone()));
    }
    let latest = now().plus_millis(CLOCK_WINDOW_MILLIS);
    if let Some(early) = founders.iter().find(|founder| founder.created > latest) {
        return Err(LayoutError::Ahead(early.organisation.clone()));
    }
    let mut organisations = Vec::with_capacity(founders.len());
    for name in &network.organisations {
        organisations.push(entry_of(founder(name)?, network)?);
    }
    let key = |keys: &BTreeMap<Name, PublicKey>, name: &Name, organisation: &Name| {
        let missing = || LayoutError::NoKey(Identity::new(name.clone(), organisation.clone()));
        keys.get(name).copied().ok_or_else(missing)
    };
    let nodes = network.nodes.iter();
    let nodes =
        nodes.map(|node| key(&founder(&node.organisation)?.nodes, &node.name, &node.organisation));
    let users = network.users.iter();
    let users =
        users.map(|user| key(&founder(&user.organisation)?.users, &user.name, &user.organisation));
    let nodes = nodes.collect::<Result<Vec<_>, _>>()?;
    let users = users.collect::<Result<Vec<_>, _>>()?;
    let created = founders.iter().map(|founder| founder.created).max().unwrap_or_else(now);
    let genesis = assemble(network, organisations, &nodes, &users, created)?;
    minidlt_protocol::genesis::check(&genesis)?;
    Authority::new(&genesis.organisations)?;
    Ok(genesis)
}

/// Returns a founder's entry in the genesis.
fn entry_of(founder: &Founder, network: &Network) -> Result<Organisation, LayoutError> {
    let name = &founder.organisation;
    match (network.hosted.get(name), founder.recovery_key) {
        (None, None) => Ok(Organisation::new(name.clone(), founder.ca.clone())),
        (Some(member), Some(key)) => Ok(hosted_organisation(name, member, key, founder.created)),
        _ => Err(LayoutError::OtherHosting(name.clone())),
    }
}

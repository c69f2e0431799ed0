//! The addresses of the other nodes. The registry has IP addresses or host names. Names are looked
//! up again and again in the background. So neither accepting nor dialling waits for a name server
//! that a failed network has made unreachable.

use std::{collections::BTreeMap, io, net::SocketAddr, sync::Arc, time::Duration};

use futures_util::{StreamExt, stream};
use minidlt_protocol::types::Identity;
use minidlt_services::quota::Source;
use tokio::{net::lookup_host, sync::watch, time::sleep};

/// Limit: the time until the names of other nodes are looked up again. If one is not found any
/// more, its address is kept.
const LOOK_UP_EVERY: Duration = Duration::from_secs(10);
/// Limit: most names that are looked up at a time. Each lookup holds a thread until it is answered.
const LOOK_UPS: usize = 4;

/// The addresses that are known so far.
#[derive(Default)]
pub struct AddressBook {
    /// A node whose name was not looked up yet has no entry. If its name was never found, the entry
    /// is the reason.
    nodes: BTreeMap<Identity, Result<Vec<SocketAddr>, String>>,
    /// The nodes at each source. There may be several.
    sources: BTreeMap<Source, Vec<Identity>>,
}

impl AddressBook {
    /// The enrolled nodes that may connect from this source.
    pub fn nodes_at(&self, source: &Source) -> &[Identity] {
        self.sources.get(source).map_or(&[], Vec::as_slice)
    }

    /// Takes the result of a lookup. If it failed, the addresses that were found before are kept.
    fn learn(&mut self, node: &Identity, found: io::Result<Vec<SocketAddr>>) {
        match found {
            Ok(addresses) => {
                self.sources.values_mut().for_each(|nodes| nodes.retain(|other| other != node));
                self.sources.retain(|_, nodes| !nodes.is_empty());
                for address in &addresses {
                    let nodes = self.sources.entry(address.ip().into()).or_default();
                    if !nodes.contains(node) {
                        nodes.push(node.clone());
                    }
                }
                self.nodes.insert(node.clone(), Ok(addresses));
            }
            Err(error) if !matches!(self.nodes.get(node), Some(Ok(_))) => {
                self.nodes.insert(node.clone(), Err(format!("its name: {error}")));
            }
            Err(_) => {}
        }
    }
}

/// Replaces all addresses. Returns the host names among them, for [`look_up`].
pub fn follow<'a>(
    learnt: &watch::Sender<AddressBook>,
    addresses: impl Iterator<Item = (&'a Identity, &'a str)>,
) -> Vec<(Identity, String)> {
    let mut known = AddressBook::default();
    let mut names = Vec::new();
    for (node, address) in addresses {
        match address.parse() {
            Ok(address) => known.learn(node, Ok(vec![address])),
            Err(_) => names.push((node.clone(), address.to_owned())),
        }
    }
    learnt.send_modify(|before| {
        // The addresses that were found before are used until the names are looked up again.
        for (node, _) in &names {
            if let Some(Ok(addresses)) = before.nodes.remove(node) {
                known.learn(node, Ok(addresses));
            }
        }
        *before = known;
    });
    names
}

/// Looks the names up again and again.
pub async fn look_up(names: Vec<(Identity, String)>, known: Arc<watch::Sender<AddressBook>>) {
    while !names.is_empty() {
        let look_ups = stream::iter(&names).for_each_concurrent(LOOK_UPS, |(node, name)| {
            let known = &known;
            async move {
                let found = lookup_host(name).await.map(Iterator::collect);
                known.send_modify(|known| known.learn(node, found));
            }
        });
        look_ups.await;
        sleep(LOOK_UP_EVERY).await;
    }
}

/// Returns the addresses of a node. Waits until its name has been looked up.
pub async fn of(
    node: &Identity,
    mut known: watch::Receiver<AddressBook>,
) -> io::Result<Vec<SocketAddr>> {
    // If the node is shutting down, nobody looks names up any more.
    let known = known.wait_for(|known| known.nodes.contains_key(node)).await;
    let known = known.map_err(|_| io::ErrorKind::AddrNotAvailable)?;
    match known.nodes.get(node) {
        Some(Ok(addresses)) => Ok(addresses.clone()),
        Some(Err(reason)) => Err(io::Error::other(reason.clone())),
        None => Err(io::ErrorKind::AddrNotAvailable.into()),
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use super::*;

    fn node(n: usize) -> Identity {
        format!("node{n}@Org{n}").parse().unwrap()
    }

    #[actix_rt::test]
    async fn addresses_of_host_names_are_known_after_a_lookup() {
        let nodes = [0, 1, 2].map(node);
        let addresses = ["127.0.0.2:7", "localhost:8", "no such name"];
        let known = Arc::new(watch::Sender::new(AddressBook::default()));
        let names = follow(&known, nodes.iter().zip(addresses));
        assert_eq!(names.len(), 2);
        let address = SocketAddr::from(([127, 0, 0, 2], 7));
        assert_eq!(of(&nodes[0], known.subscribe()).await.unwrap(), [address]);
        let watching = known.subscribe();
        let looking = actix_rt::spawn(look_up(names, known));
        let found = of(&nodes[1], watching.clone()).await.unwrap();
        assert!(
            found.iter().all(|address| address.ip().is_loopback() && address.port() == 8),
            "{found:?}"
        );
        let error = of(&nodes[2], watching.clone()).await.unwrap_err();
        assert!(error.to_string().starts_with("its name: "), "{error}");
        let source = Source::from(found[0].ip());
        assert_eq!(watching.borrow().nodes_at(&source), [nodes[1].clone()]);
        looking.abort();
    }

    #[test]
    fn addresses_may_be_shared_and_change_with_a_move() {
        let [here, there] = [1, 2].map(|host| IpAddr::from(Ipv4Addr::new(192, 0, 2, host)));
        let mut known = AddressBook::default();
        let at = |known: &AddressBook, ip: IpAddr| known.nodes_at(&ip.into()).to_vec();
        known.learn(&node(0), Ok(vec![(here, 1).into(), (here, 2).into()]));
        known.learn(&node(1), Ok(vec![(here, 3).into()]));
        assert_eq!(at(&known, here), [node(0), node(1)]);
        known.learn(&node(0), Ok(vec![(there, 1).into()]));
        known.learn(&node(1), Err(io::ErrorKind::NotFound.into()));
        assert_eq!((at(&known, here), at(&known, there)), (vec![node(1)], vec![node(0)]));
    }
}

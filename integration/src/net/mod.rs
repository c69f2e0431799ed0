//! A simulated network for a cluster. Each node has a network namespace with its own address, and
//! the clients share another one.
//!
//! All packets between them go through a switch in the test's process. It can drop, reject, delay,
//! lose, duplicate and slow down packets, separately for each direction between two places. Links
//! between nodes and clients stay open unless a test changes them.
//!
//! ```text
//!   namespace of node 0          the test's process           namespace of node 1
//!   minidlt ── sim0 (TUN) ──────▶ switch, links ──────▶ sim0 (TUN) ── minidlt
//! ```
//!
//! The alternative, bridges with `tc netem`, needs a kernel module that is often missing, and one
//! rule for each pair.

mod alone;
mod links;
mod namespace;
mod packet;
mod switch;

use std::net::Ipv4Addr;

pub use alone::alone;
pub use links::{Link, LinkState, Links, PacketCounts};
pub use namespace::WayIn;

use crate::random::Random;
use namespace::Namespace;
use switch::Switch;

/// Address of node 0. The range is reserved for testing networks (RFC 2544).
const FIRST_ADDRESS: [u8; 4] = [198, 18, 0, 10];

/// The network namespaces of a cluster's nodes and clients. Dropping it removes them.
pub struct Net {
    // Must be dropped first: the switch closes the devices before the namespaces end.
    _switch: Switch,
    places: Vec<Namespace>,
    links: Links,
}

impl Net {
    /// Creates a network for this number of nodes. Returns the reason if this machine does not
    /// permit that.
    pub fn new(nodes: usize) -> Result<Self, String> {
        let mut places = Vec::new();
        let mut devices = Vec::new();
        for place in 0..=nodes {
            let (namespace, device) = Namespace::new(Self::address(place))?;
            places.push(namespace);
            devices.push((Self::address(place), device));
        }
        let links = Links::new(places.len());
        let switch = Switch::start(devices, links.clone(), Random::seeded());
        Ok(Self { _switch: switch, places, links })
    }

    pub fn address(place: usize) -> Ipv4Addr {
        let [a, b, c, d] = FIRST_ADDRESS;
        Ipv4Addr::new(a, b, c, d + u8::try_from(place).expect("few places"))
    }

    pub fn links(&self) -> &Links {
        &self.links
    }

    /// First words of a command that runs a program in a node's namespace.
    pub fn words(&self, node: usize) -> Vec<String> {
        self.places[node].words()
    }

    /// First words of a command that runs a program in the clients' namespace.
    pub fn client_words(&self) -> Vec<String> {
        self.clients().words()
    }

    /// Lets a thread enter a node's namespace.
    pub fn way_in(&self, node: usize) -> WayIn {
        self.places[node].way_in()
    }

    /// Lets a thread enter the clients' namespace.
    pub fn client_way_in(&self) -> WayIn {
        self.clients().way_in()
    }

    fn clients(&self) -> &Namespace {
        self.places.last().expect("the clients' place is made with the network")
    }
}

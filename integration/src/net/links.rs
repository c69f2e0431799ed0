//! The links of a simulated network: one [`Link`] for each direction between two places. A test
//! changes them while the switch runs. A place is a node, or the clients.

use std::{
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// Whether packets pass a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LinkState {
    #[default]
    Open,
    /// Packets are dropped silently, as by a cut cable.
    Cut,
    /// Each TCP segment is answered with a reset, as by a firewall that rejects it.
    Refused,
}

/// One direction between two places. By default it passes every packet without delay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Link {
    pub passage: LinkState,
    pub delay: Duration,
    /// Largest additional delay of a packet, uniformly distributed. Packets can arrive out of
    /// order.
    pub jitter: Duration,
    pub loss_percent: u8,
    pub duplicate_percent: u8,
    pub bytes_per_second: Option<u64>,
}

impl Link {
    pub const CUT: Self = Self { passage: LinkState::Cut, ..Self::OPEN };
    pub const REFUSED: Self = Self { passage: LinkState::Refused, ..Self::OPEN };
    pub const OPEN: Self = Self {
        passage: LinkState::Open,
        delay: Duration::ZERO,
        jitter: Duration::ZERO,
        loss_percent: 0,
        duplicate_percent: 0,
        bytes_per_second: None,
    };
}

/// Numbers of packets, by what happened to them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PacketCounts {
    pub passed: u64,
    pub cut: u64,
    pub refused: u64,
    pub lost: u64,
    pub duplicated: u64,
    pub delayed: u64,
    /// Dropped because the queue of a delayed or slow link was full.
    pub overflowed: u64,
}

#[derive(Debug)]
pub(super) struct Table {
    places: usize,
    links: Vec<Link>,
    pub done: PacketCounts,
}

impl Table {
    pub fn link(&self, from: usize, to: usize) -> Link {
        self.links[from * self.places + to]
    }
}

/// All links of a network. The test sets them, and the switch applies them.
#[derive(Debug, Clone)]
pub struct Links(Arc<Mutex<Table>>);

impl Links {
    pub(super) fn new(places: usize) -> Self {
        Self(Arc::new(Mutex::new(Table {
            places,
            links: vec![Link::OPEN; places * places],
            done: PacketCounts::default(),
        })))
    }

    pub(super) fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock().expect("nobody fails while holding the links")
    }

    /// Sets the direction from each place in `from` to each place in `to`.
    pub fn set(&self, from: &[usize], to: &[usize], link: Link) {
        let mut table = self.table();
        let places = table.places;
        for (from, to) in from.iter().flat_map(|from| to.iter().map(move |to| (*from, *to))) {
            table.links[from * places + to] = link;
        }
    }

    /// Sets both directions between each place in `these` and each place in `those`.
    pub fn between(&self, these: &[usize], those: &[usize], link: Link) {
        self.set(these, those, link);
        self.set(those, these, link);
    }

    /// Opens all links again.
    pub fn heal(&self) {
        self.table().links.fill(Link::OPEN);
    }

    /// Returns the numbers of packets until now.
    pub fn done(&self) -> PacketCounts {
        self.table().done
    }
}

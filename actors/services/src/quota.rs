//! Where a limit is shared, one user, node or source may use a quarter, so that none can keep the
//! others out. A source is an IPv4 address or an IPv6 /64. Another organisation than the node's own
//! may use three quarters of what the others leave free.
//!
//! Only those that have something in use take memory. So the limit on the whole resource limits
//! this, too.

use std::{
    collections::BTreeMap,
    fmt,
    net::{IpAddr, Ipv6Addr},
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use minidlt_protocol::mempool::most_beside;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

/// A quota is the whole divided by this number.
const PARTS: usize = 4;
/// The part of an IPv6 address that names a network. A host can use all addresses of its network.
const NETWORK_BITS: u128 = u128::MAX << 64;

/// The most that one key may use of a whole: a quarter, rounded up.
pub fn quota_of(whole: usize) -> usize {
    whole.div_ceil(PARTS)
}

pub struct Quotas<K> {
    quota: usize,
    /// If there is one, every other key may use only three quarters of what the others leave free
    /// of the quota.
    host: Option<K>,
    /// No value is 0 or above the quota.
    in_use: Mutex<BTreeMap<K, usize>>,
    /// Notified when something is given back.
    given_back: Notify,
}

impl<K: Ord + Clone> Quotas<K> {
    pub fn new(quota: usize) -> Arc<Self> {
        Arc::new(Self { quota, host: None, in_use: Mutex::default(), given_back: Notify::new() })
    }

    /// Quotas of a whole of which there is always something left for one more key, as in the
    /// mempool. Only the host may use all that is free.
    pub fn leaving_room(whole: usize, host: K) -> Arc<Self> {
        Arc::new(Self {
            quota: whole,
            host: Some(host),
            in_use: Mutex::default(),
            given_back: Notify::new(),
        })
    }

    pub fn quota(&self) -> usize {
        self.quota
    }

    /// Takes `amount` for `key` until the result is dropped. Returns `None` if the key would exceed
    /// its quota.
    pub fn take(self: &Arc<Self>, key: &K, amount: usize) -> Option<QuotaUsage<K>> {
        let mut taken = QuotaUsage { of: self.clone(), key: key.clone(), amount: 0 };
        taken.grow(amount).then_some(taken)
    }
}

impl<K> Quotas<K> {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<K, usize>> {
        self.in_use.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An amount in use. It is given back when this is dropped.
pub struct QuotaUsage<K: Ord> {
    of: Arc<Quotas<K>>,
    key: K,
    amount: usize,
}

impl<K: Ord + Clone> QuotaUsage<K> {
    /// Takes `amount` more. If the key would exceed its quota, this takes nothing and returns
    /// `false`.
    pub fn grow(&mut self, amount: usize) -> bool {
        let mut in_use = self.of.lock();
        let before = in_use.get(&self.key).copied().unwrap_or_default();
        let most = match &self.of.host {
            Some(host) if *host != self.key => {
                most_beside(self.of.quota, in_use.values().sum::<usize>() - before)
            }
            _ => self.of.quota,
        };
        // What others leave free may have become less than this key uses already.
        if amount > most.saturating_sub(before) {
            return false;
        }
        if amount > 0 {
            in_use.insert(self.key.clone(), before + amount);
            self.amount += amount;
        }
        true
    }

    /// Takes `amount` more as soon as the key may have it.
    pub async fn grow_in_time(&mut self, amount: usize) {
        let of = self.of.clone();
        loop {
            let mut given_back = pin!(of.given_back.notified());
            // From now on, nothing that is given back is missed.
            given_back.as_mut().enable();
            if self.grow(amount) {
                return;
            }
            given_back.await;
        }
    }
}

impl<K: Ord> Drop for QuotaUsage<K> {
    fn drop(&mut self) {
        let mut in_use = self.of.lock();
        let Some(left) = in_use.get_mut(&self.key) else { return };
        *left -= self.amount;
        if *left == 0 {
            in_use.remove(&self.key);
        }
        self.of.given_back.notify_waiters();
    }
}

/// A limit on a whole resource, and on the quota of each key.
pub struct Budget<K> {
    pub whole: Arc<Semaphore>,
    pub most: usize,
    pub quotas: Arc<Quotas<K>>,
}

/// A part of the resource. It is given back when this is dropped.
pub struct Reservation<K: Ord> {
    _of_whole: OwnedSemaphorePermit,
    _of_quota: QuotaUsage<K>,
}

/// Which of the two limits is reached.
pub enum Full {
    Whole,
    Quota,
}

impl<K: Ord + Clone> Budget<K> {
    pub fn new(most: usize) -> Self {
        Self::with_quota(most, quota_of(most))
    }

    pub fn with_quota(most: usize, quota: usize) -> Self {
        Self { whole: Arc::new(Semaphore::new(most)), most, quotas: Quotas::new(quota) }
    }

    pub fn take(&self, key: &K, amount: usize) -> Result<Reservation<K>, Full> {
        let permits = u32::try_from(amount).map_err(|_| Full::Whole)?;
        let of_whole =
            self.whole.clone().try_acquire_many_owned(permits).map_err(|_| Full::Whole)?;
        let of_quota = self.quotas.take(key, amount).ok_or(Full::Quota)?;
        Ok(Reservation { _of_whole: of_whole, _of_quota: of_quota })
    }
}

/// Where a connection comes from: an IPv4 address, or the /64 network of an IPv6 address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source(IpAddr);

impl From<IpAddr> for Source {
    fn from(address: IpAddr) -> Self {
        match address.to_canonical() {
            IpAddr::V4(address) => Self(address.into()),
            IpAddr::V6(address) => {
                Self(Ipv6Addr::from_bits(address.to_bits() & NETWORK_BITS).into())
            }
        }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            IpAddr::V4(address) => write!(f, "{address}"),
            IpAddr::V6(address) => write!(f, "{address}/64"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quota_is_limited_for_each_key() {
        let quotas = Quotas::new(3);
        let mut first = quotas.take(&"a", 2).unwrap();
        assert!(quotas.take(&"a", 2).is_none(), "two more would be four");
        let second = quotas.take(&"a", 1).unwrap();
        assert!(!first.grow(1) && first.grow(0));
        let other = quotas.take(&"b", 3).unwrap();
        drop(second);
        assert!(first.grow(1));
        drop((first, other));
        assert!(quotas.take(&"a", 4).is_none() && quotas.take(&"a", 3).is_some());
    }

    #[test]
    fn quota_that_leaves_room_depends_on_the_others() {
        let quotas = Quotas::leaving_room(16, "host");
        let first = quotas.take(&"a", 12).unwrap();
        assert!(quotas.take(&"a", 1).is_none());
        let second = quotas.take(&"b", 3).unwrap();
        assert!(quotas.take(&"b", 1).is_none() && quotas.take(&"a", 0).is_some());
        assert!(quotas.take(&"c", 1).is_some(), "there is room for one more");
        assert!(quotas.take(&"host", 16).is_some(), "the whole is bounded by itself");
        drop((first, second));
        assert!(quotas.take(&"b", 12).is_some());
    }

    #[test]
    fn quota_without_use_takes_no_memory() {
        let quotas = Quotas::new(1);
        let nothing = quotas.take(&1, 0).unwrap();
        assert!(quotas.lock().is_empty());
        drop((quotas.take(&2, 1), quotas.take(&2, 9), nothing));
        assert!(quotas.lock().is_empty());
    }

    #[test]
    fn source_is_an_ipv4_address_or_an_ipv6_network() {
        let source = |text: &str| Source::from(text.parse::<IpAddr>().unwrap());
        assert_eq!(source("::ffff:192.0.2.7"), source("192.0.2.7"));
        assert_ne!(source("192.0.2.7"), source("192.0.2.8"));
        assert_eq!(source("2001:db8:1:2::3"), source("2001:db8:1:2:ffff:ffff:ffff:ffff"));
        assert_ne!(source("2001:db8:1:2::3"), source("2001:db8:1:3::3"));
        assert_eq!(source("2001:db8:1:2::3").to_string(), "2001:db8:1:2::/64");
        assert_eq!([1, 3, 4, 5, 1_024].map(quota_of), [1, 1, 1, 2, 256]);
    }
}

//! Merges the logins of two nodes. For each login, and each user's invitation, the later change
//! wins. A removal is kept as such a change, so a node that was away cannot bring a login back.

use std::collections::BTreeMap;

use minidlt_protocol::{
    merkle,
    types::{Hash, Timestamp},
};
use serde::{Deserialize, Serialize};

use super::{INVITATIONS, Invitation, LOGINS, Login, Logins, UserName};

/// Limit: removed logins and invitations that a node remembers. Beyond it, the oldest are
/// forgotten.
const REMOVALS: usize = 65_536;

#[derive(Clone, PartialEq, Serialize, Deserialize)]
enum Item {
    Login(Box<Login>),
    Invitation(UserName, Box<Invitation>),
}

/// Each with the time of its last change. `None` if that removed it.
type Items = BTreeMap<String, (Timestamp, Option<Item>)>;

impl Logins {
    /// A change sends only its bucket, and each fits into a message.
    pub const BUCKETS: usize = 128;

    fn items(&self) -> Items {
        let mut all =
            Items::from_iter(self.changed.iter().map(|(key, time)| (key.clone(), (*time, None))));
        for login in &self.logins {
            all.entry(format!("login {}", login.id)).or_default().1 =
                Some(Item::Login(login.clone().into()));
        }
        for (user, invitation) in self.invitations.clone() {
            let entry = all.entry(format!("invitation {user}")).or_default();
            entry.1 = Some(Item::Invitation(user, invitation.into()));
        }
        all
    }

    fn of(items: Items) -> Self {
        let mut items: Vec<_> = items.into_iter().collect();
        let mut all = Self::default();
        items.sort_by_key(|(_, (time, _))| *time);
        let mut excess =
            items.iter().filter(|(_, (_, item))| item.is_none()).count().saturating_sub(REMOVALS);
        for (key, (time, item)) in items {
            match item {
                Some(Item::Login(login)) => all.logins.push(*login),
                Some(Item::Invitation(user, invitation)) => {
                    drop(all.invitations.insert(user, *invitation))
                }
                None if excess > 0 => {
                    excess -= 1;
                    continue;
                }
                None => {}
            }
            all.changed.insert(key, time);
        }
        all.logins.sort_by_key(|login| login.created);
        all
    }

    pub(super) fn date_changes(&mut self, before: &Self, now: Timestamp) {
        let old = before.items();
        let mut new = self.items();
        old.keys().for_each(|key| _ = new.entry(key.clone()).or_default());
        for (key, (time, item)) in &mut new {
            if old.get(key).is_none_or(|(_, known)| known != item) {
                // The last change may be from a clock that was ahead.
                *time = now.max(time.plus_millis(1));
            }
        }
        *self = Self::of(new);
    }

    pub fn buckets(&self) -> Vec<Vec<u8>> {
        let mut buckets = vec![Items::new(); Self::BUCKETS];
        for (key, item) in self.items() {
            buckets[usize::from(merkle::leaf_hash(key.as_bytes()).as_bytes()[0]) % Self::BUCKETS]
                .insert(key, item);
        }
        buckets.iter().map(json).collect()
    }

    /// Those that are not empty.
    pub fn buckets_by_hash(&self) -> BTreeMap<Hash, Vec<u8>> {
        let empty = json(&Items::new());
        let filled = self.buckets().into_iter().filter(|bucket| *bucket != empty);
        filled.map(|bucket| (merkle::leaf_hash(&bucket), bucket)).collect()
    }

    /// Merges buckets of any age, in any order.
    pub fn from_buckets<E>(buckets: impl Iterator<Item = Result<Vec<u8>, E>>) -> Result<Self, E> {
        let mut all = Items::new();
        for bucket in buckets {
            merge(&mut all, &bucket?);
        }
        Ok(Self::of(all))
    }

    /// `None` if the buckets have nothing new, or more than two nodes can have.
    pub(super) fn merged(&self, buckets: &[Vec<u8>]) -> Option<Self> {
        let mut all = self.items();
        let mut is_changed = false;
        for bucket in buckets {
            is_changed |= merge(&mut all, bucket);
        }
        is_changed.then(|| Self::of(all)).filter(|all| {
            all.logins.len() <= 2 * LOGINS && all.invitations.len() <= 2 * INVITATIONS
        })
    }
}

/// Returns whether the bucket had anything new.
fn merge(all: &mut Items, bucket: &[u8]) -> bool {
    let rank = |(time, item): &(Timestamp, Option<Item>)| (*time, item.is_none(), json(item));
    let mut is_changed = false;
    for (key, theirs) in serde_json::from_slice::<Items>(bucket).unwrap_or_default() {
        if all.get(&key).is_none_or(|own| rank(own) < rank(&theirs)) {
            all.insert(key, theirs);
            is_changed = true;
        }
    }
    is_changed
}

fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("its keys are text")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As release 0.3.0 stored them.
    fn stored(ids: &[&str]) -> Logins {
        let key = minidlt_config::generate_key().unwrap().public_key;
        let login = |id| {
            serde_json::json!({
                "id": id, "credential": {
                    "passkey": {"id": id, "public_key": ""},
                }, "user": "clerk", "public_key": key,
                "sealed_key": null, "device": "", "created": 1,
            })
        };
        serde_json::from_value(serde_json::json!({
            "logins": ids.iter().map(login).collect::<Vec<_>>(),
            "invitations": {},
        }))
        .unwrap()
    }

    #[test]
    fn nodes_converge_and_a_removed_login_stays_removed() {
        let away = stored(&["lost", "kept"]);
        let mut one = away.clone();
        one.logins.remove(0);
        one.date_changes(&away, Timestamp::from_millis(0));
        let other = stored(&["new"]).merged(&away.buckets()).unwrap();
        let (one, other) =
            (one.merged(&other.buckets()).unwrap(), other.merged(&one.buckets()).unwrap());
        assert_eq!(one.logins.iter().map(|login| &login.id).collect::<Vec<_>>(), ["kept", "new"]);
        assert_eq!(one.buckets(), other.buckets());
        assert!(one.merged(&away.buckets()).is_none() && one.merged(&[b"[".to_vec()]).is_none());
    }
}

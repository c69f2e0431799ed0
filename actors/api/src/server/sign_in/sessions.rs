//! Sessions, and the links that open one. Both are in memory only: they end with the node.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use minidlt_protocol::{
    crypto::PublicKey,
    types::{Hash, Timestamp},
};
use minidlt_services::{
    clock,
    logins::{Credential, UserName},
};

use super::{after, digest, token};
use crate::server::problem::Problem;

/// Limit: how long a session lasts. Then the person signs in again.
pub const SESSION_TIME: Duration = Duration::from_secs(12 * 3_600);
/// Limit: how long a link that signs somebody in is good.
const LINK_TIME: Duration = Duration::from_secs(3_600);
/// Limit: sessions of a node. Those of people who are no users end first; then new ones get 429.
const SIGNED_IN: usize = 16_384;
/// Limit: sessions of one passkey or account, and sessions by link and open links of one user. Then
/// the oldest ends.
const SESSIONS_OF_ONE: usize = 16;

/// What somebody has shown to hold.
#[derive(Clone, PartialEq, Eq)]
pub enum Holder {
    Credential(Credential),
    /// A link of this user. It counts while the ledger has one of these keys.
    Link {
        user: UserName,
        keys: Vec<PublicKey>,
    },
}

#[derive(Clone)]
pub struct Session {
    pub holder: Holder,
    pub expires: Timestamp,
    /// What the provider calls the person.
    pub account: Option<String>,
    /// Where the browser ends the person's session at the provider.
    pub sign_out_url: Option<String>,
}

impl Session {
    pub fn of(credential: Credential) -> Self {
        Self {
            holder: Holder::Credential(credential),
            expires: after(SESSION_TIME),
            account: None,
            sign_out_url: None,
        }
    }
}

struct Entry {
    session: Session,
    ends: Timestamp,
    /// Whose it was when it began. Anybody may have an account at a provider.
    user: Option<UserName>,
    kind: Kind,
}

enum Kind {
    Open,
    Link { sealed_key: Option<String> },
}

#[derive(Default)]
pub struct Sessions(Mutex<HashMap<Hash, Entry>>);

impl Sessions {
    /// Returns the cookie's value.
    pub fn open(&self, session: Session, user: Option<UserName>) -> Result<String, Problem> {
        self.insert(Entry { ends: session.expires, session, user, kind: Kind::Open })
    }

    /// Returns the token of a link that opens this session, and until when it does.
    pub fn link(
        &self,
        session: Session,
        user: UserName,
        sealed_key: Option<String>,
    ) -> Result<(String, Timestamp), Problem> {
        let ends = after(LINK_TIME).min(session.expires);
        Ok((
            self.insert(Entry {
                session,
                ends,
                user: Some(user),
                kind: Kind::Link { sealed_key },
            })?,
            ends,
        ))
    }

    /// Uses a link up. Returns its session, which is not open yet, and its sealed key.
    pub fn follow(&self, token: &str) -> Option<(Session, Option<String>)> {
        let mut all = self.all();
        let id = digest(token);
        all.get(&id).filter(|entry| entry.is_link() && clock::now() < entry.ends)?;
        let Entry { session, kind: Kind::Link { sealed_key }, .. } = all.remove(&id)? else {
            return None;
        };
        Some((session, sealed_key))
    }

    pub fn get(&self, id: &Hash) -> Option<Session> {
        self.all().get(id).filter(|entry| !entry.is_link()).map(|entry| entry.session.clone())
    }

    pub fn set_holder(&self, id: &Hash, holder: Holder) {
        self.all().entry(*id).and_modify(|entry| entry.session.holder = holder);
    }

    /// Returns whether there was such a session.
    pub fn end(&self, id: &Hash) -> bool {
        self.all().remove(id).is_some()
    }

    /// Ends the sessions and links of a user, but for one.
    pub fn end_of(&self, user: &UserName, but: Option<&Hash>) {
        self.all().retain(|id, entry| entry.user.as_ref() != Some(user) || Some(id) == but);
    }

    /// Ends all links, and the sessions that came by one.
    pub fn end_links(&self) {
        self.all().retain(|_, entry| !matches!(entry.session.holder, Holder::Link { .. }));
    }

    fn insert(&self, new: Entry) -> Result<String, Problem> {
        let mut all = self.all();
        let now = clock::now();
        let is_full = all.len() >= SIGNED_IN;
        all.retain(|_, entry| now < entry.ends && !(is_full && entry.user.is_none()));
        let own = all.iter().filter(|(_, one)| {
            one.session.holder == new.session.holder && one.is_link() == new.is_link()
        });
        let own: Vec<_> = own.map(|(id, entry)| (entry.ends, *id)).collect();
        if let Some((_, oldest)) = own.iter().min().filter(|_| own.len() >= SESSIONS_OF_ONE) {
            all.remove(oldest);
        }
        if all.len() >= SIGNED_IN {
            return Err(Problem::too_many_requests(format!(
                "{SIGNED_IN} are signed in, the most this node serves"
            )));
        }
        let token = token();
        all.insert(digest(&token), new);
        Ok(token)
    }

    fn all(&self) -> MutexGuard<'_, HashMap<Hash, Entry>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Entry {
    fn is_link(&self) -> bool {
        matches!(self.kind, Kind::Link { .. })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(subject: &str) -> Session {
        Session::of(Credential::Account { issuer: String::new(), subject: subject.into() })
    }

    fn open(sessions: &Sessions, user: &str) -> Result<Hash, Problem> {
        sessions.open(of(user), user.parse().ok()).map(|cookie| digest(&cookie))
    }

    #[test]
    fn link_is_no_cookie_and_works_once() {
        let sessions = Sessions::default();
        let (link, _) = sessions.link(of("a"), "a".parse().unwrap(), None).unwrap();
        let cookie = sessions.open(of("a"), None).unwrap();
        assert!(sessions.get(&digest(&link)).is_none() && sessions.follow(&cookie).is_none());
        assert!(sessions.follow(&link).is_some() && sessions.follow(&link).is_none());
        assert!(sessions.get(&digest(&cookie)).is_some());
    }

    #[test]
    fn strangers_make_room_and_users_do_not() {
        for user in [None, "a".parse().ok()] {
            let sessions = Sessions::default();
            sessions.all().extend((0..SIGNED_IN).map(|at| at.to_string()).map(|at| {
                (
                    digest(&at),
                    Entry {
                        session: of(&at),
                        ends: after(SESSION_TIME),
                        user: user.clone(),
                        kind: Kind::Open,
                    },
                )
            }));
            assert_eq!(open(&sessions, "late").is_err(), user.is_some());
        }
    }

    #[test]
    fn one_person_ends_only_own_sessions() {
        let sessions = Sessions::default();
        let other = open(&sessions, "b").unwrap();
        let last = (0..100).map(|_| open(&sessions, "a").unwrap()).fold(other, |_, last| last);
        assert_eq!(sessions.all().len(), 1 + SESSIONS_OF_ONE);
        sessions.end_of(&"a".parse().unwrap(), Some(&last));
        assert!(
            sessions.all().len() == 2
                && sessions.get(&other).is_some()
                && sessions.get(&last).is_some()
        );
    }
}

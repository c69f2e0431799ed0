//! The logins and invitations of a node, in one file that each change replaces. A change is on disk before anybody
//! learns of it. The file has nothing with which one could sign in, or sign.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use minidlt_protocol::{
    crypto::PublicKey,
    registry::Role,
    types::{Hash, Identity, Name, Timestamp},
};
use minidlt_services::clock;
use minidlt_storage::atomic_file;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::refused;
use crate::server::problem::Problem;

const FILE: &str = "logins.json";
const MODE: u32 = 0o600;

/// Limit: the time to accept and to confirm an invitation. A login whose key the ledger lacks is forgotten then, too.
pub const INVITATION_TIME: Duration = Duration::from_secs(7 * 86_400);
/// Limit: invitations that are open at a node. Beyond it: 429.
const INVITATIONS: usize = 1_000;
/// Limit: logins at a node. Beyond it: 429.
const LOGINS: usize = 16_384;
/// Limit: logins of one user. Beyond it: 429.
const LOGINS_OF_ONE: usize = 32;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Credential {
    Passkey { id: String, public_key: String },
    Account { issuer: String, subject: String },
}

impl Credential {
    pub fn passkey(&self) -> Option<&str> {
        match self {
            Self::Passkey { id, .. } => Some(id),
            Self::Account { .. } => None,
        }
    }
}

/// Whoever holds the credential is this user, while the ledger has this signing key for the user.
#[derive(Clone, Serialize, Deserialize)]
pub struct Login {
    pub id: String,
    pub credential: Credential,
    pub user: Name,
    pub public_key: PublicKey,
    pub sealed_key: Option<String>,
    pub device: String,
    pub created: Timestamp,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Invitation {
    /// The digest of its token, until it is accepted.
    pub token: Option<Hash>,
    /// The user's key when it was made. It is over when the ledger has another.
    pub replaces: Option<PublicKey>,
    pub roles: BTreeSet<Role>,
    pub display_name: Option<String>,
    pub invited_by: Identity,
    pub expires: Timestamp,
    pub public_key: Option<PublicKey>,
    pub account: Option<String>,
}

impl Invitation {
    fn is_open(&self, on_ledger: Option<PublicKey>) -> bool {
        let is_confirmed = self.public_key.is_some() && self.public_key == on_ledger;
        self.replaces == on_ledger && !is_confirmed && clock::now() < self.expires
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Logins {
    pub logins: Vec<Login>,
    pub invitations: BTreeMap<Name, Invitation>,
}

impl Logins {
    /// They are all of one user.
    pub fn with<'a>(&'a self, credential: &'a Credential) -> impl Iterator<Item = &'a Login> {
        self.logins.iter().filter(move |login| login.credential == *credential)
    }

    pub fn with_passkey(&self, id: &str) -> Option<&Login> {
        self.logins.iter().find(|login| login.credential.passkey() == Some(id))
    }

    /// The user's invitation, if it is open or waits to be confirmed.
    pub fn invitation(&self, user: &Name, on_ledger: Option<PublicKey>) -> Option<&Invitation> {
        self.invitations.get(user).filter(|invitation| invitation.is_open(on_ledger))
    }

    /// It takes the place of one with the same credential and key.
    pub fn add(&mut self, login: Login) -> Result<(), Problem> {
        if let Some(other) = self.with(&login.credential).find(|other| other.user != login.user) {
            return Err(refused(format!("this sign-in is that of the user {}; use another", other.user)));
        }
        self.logins.retain(|other| (&other.credential, other.public_key) != (&login.credential, login.public_key));
        let own = self.logins.iter().filter(|other| other.user == login.user).count();
        if own >= LOGINS_OF_ONE || self.logins.len() >= LOGINS {
            let most = format!("a user has at most {LOGINS_OF_ONE} logins, and a node {LOGINS}; remove one");
            return Err(Problem::too_many_requests(most));
        }
        self.logins.push(login);
        Ok(())
    }

    pub fn invite(&mut self, user: Name, invitation: Invitation) -> Result<(), Problem> {
        self.withdraw(&user);
        if self.invitations.len() >= INVITATIONS {
            return Err(Problem::too_many_requests(format!("{INVITATIONS} invitations are open; withdraw one")));
        }
        self.invitations.insert(user, invitation);
        Ok(())
    }

    /// Removes an invitation with the logins that accepting it has made. Returns whether there was one.
    pub fn withdraw(&mut self, user: &Name) -> bool {
        let Some(invitation) = self.invitations.remove(user) else { return false };
        self.logins.retain(|login| login.user != *user || Some(login.public_key) != invitation.public_key);
        true
    }

    /// Forgets what counts no more. `key_of` tells the ledger's key of a user who is not revoked.
    fn prune(&mut self, key_of: impl Fn(&Name) -> Option<PublicKey>) {
        let old = clock::now().minus_millis(INVITATION_TIME.as_secs() * 1_000);
        self.invitations.retain(|user, invitation| invitation.is_open(key_of(user)));
        self.logins.retain(|login| old < login.created || key_of(&login.user) == Some(login.public_key));
    }
}

pub struct LoginStore {
    data_dir: PathBuf,
    logins: watch::Sender<Arc<Logins>>,
    /// Held while a change is written. Readers need not wait for the disk.
    writing: Mutex<()>,
}

impl LoginStore {
    /// Fails if the file cannot be read: no other node has what is in it.
    pub fn open(data_dir: &Path) -> io::Result<Self> {
        let path = data_dir.join(FILE);
        let logins = match fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Logins::default(),
            Err(error) => {
                let advice = "put a copy of it back, or remove it and invite everybody again";
                return Err(io::Error::other(format!("{} cannot be read: {error}; {advice}", path.display())));
            }
            Ok(logins) => logins,
        };
        Ok(Self { data_dir: data_dir.into(), logins: watch::Sender::new(logins.into()), writing: Mutex::new(()) })
    }

    pub fn now(&self) -> Arc<Logins> {
        self.logins.borrow().clone()
    }

    /// Changes all or nothing. It waits for the disk.
    pub fn change<T>(
        &self,
        key_of: impl Fn(&Name) -> Option<PublicKey>,
        change: impl FnOnce(&mut Logins) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let mut logins = Logins::clone(&self.now());
        logins.prune(key_of);
        let made = change(&mut logins)?;
        let bytes = serde_json::to_vec(&logins).map_err(io::Error::from);
        bytes.and_then(|bytes| atomic_file::write(&self.data_dir, FILE, MODE, &bytes)).map_err(|error| {
            log::error!(error:%; "{FILE} cannot be written: {error}");
            Problem::internal("nothing is changed, since the logins cannot be written; the node's log says why")
        })?;
        self.logins.send_replace(logins.into());
        Ok(made)
    }
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::crypto::SecretKey;

    use super::*;

    fn key(seed: u8) -> PublicKey {
        SecretKey::from_bytes(&[seed; 32]).unwrap().public_key()
    }

    fn login(user: &str, subject: usize) -> Login {
        let credential = Credential::Account { issuer: String::new(), subject: subject.to_string() };
        let (user, id, device) = (user.parse().unwrap(), String::new(), String::new());
        Login { id, credential, user, public_key: key(1), sealed_key: None, device, created: clock::now() }
    }

    #[test]
    fn credential_has_one_user_and_a_user_few_credentials() {
        let mut logins = Logins::default();
        let taken = (0..10 * LOGINS_OF_ONE).filter(|subject| logins.add(login("a", *subject)).is_ok()).count();
        assert_eq!(taken, LOGINS_OF_ONE);
        assert!(logins.add(login("b", 0)).is_err());
        assert!(logins.add(login("b", taken)).is_ok());
        logins.logins.resize(LOGINS, login("a", 0));
        assert!(logins.add(login("c", taken + 1)).is_err());
    }

    #[test]
    fn login_outlasts_a_restart_and_not_its_key() {
        let directory = tempfile::tempdir().unwrap();
        let open = || LoginStore::open(directory.path());
        let old = Login { created: clock::now().minus_millis(INVITATION_TIME.as_secs() * 1_000), ..login("a", 0) };
        open().unwrap().change(|_| None, |logins| logins.add(old)).unwrap();
        let left = |on_ledger| open().unwrap().change(|_| Some(on_ledger), |all| Ok(all.logins.len())).unwrap();
        assert_eq!([left(key(1)), left(key(2)), left(key(1))], [1, 0, 0]);

        fs::write(directory.path().join(FILE), "{").unwrap();
        assert!(open().err().unwrap().to_string().contains("logins.json cannot be read"));
    }
}

//! Signing keys in a smart card or HSM, through PKCS#11. A module may hang, so each call runs on a
//! thread that the caller can leave behind.

mod curves;
mod module;
mod raw_sign;
mod uri;

use std::{
    collections::{BTreeMap, btree_map::Entry},
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError, TryLockError, mpsc},
    thread,
    time::{Duration, Instant},
};

use minidlt_protocol::{
    crypto::{Domain, KeyKind, NotSigned, PublicKey, SecretKey, Statement, Token},
    types::Hash,
};

pub use self::uri::SCHEME;
use self::{module::Module, uri::Uri};
use crate::secrets::prompt;
pub use crate::token_error::TokenError;

/// Limit: the wait for a token, including a touch or its PIN pad. Until that call returns, further
/// ones fail at once.
const TOKEN_TIMEOUT: Duration = Duration::from_secs(20);
/// Limit: how long a token is left alone after it has failed. Signing fails at once meanwhile.
const TOKEN_PAUSE: Duration = Duration::from_secs(1);
/// Every token signs a message of this length. Ed25519 passes the whole message to it, ECDSA only a
/// digest.
pub const SHORT_MESSAGE_BYTES: usize = 512;

static MODULES: Mutex<BTreeMap<PathBuf, Module>> = Mutex::new(BTreeMap::new());

struct TokenKey {
    uri: Uri,
    kind: KeyKind,
    failure: Mutex<Option<(Instant, TokenError)>>,
}

/// Logs in, and finds the key. A `pin-source` is relative to `directory`.
pub fn open(uri: &str, directory: &Path) -> Result<SecretKey, TokenError> {
    let uri = Uri::parse(uri, directory)?;
    let public = with_prompt(&uri, Module::public_key)?;
    Ok(SecretKey::in_token(
        public,
        Box::new(TokenKey { uri, kind: public.kind(), failure: Mutex::default() }),
    ))
}

/// Generates the key that the URI names.
pub fn generate(uri: &str, directory: &Path, kind: KeyKind) -> Result<PublicKey, TokenError> {
    with_prompt(&Uri::parse(uri, directory)?, move |module, uri| {
        module.generate(uri, kind).and_then(|()| module.public_key(uri))
    })
}

/// Something to sign as a test, with a body of this length. It is valid in no network.
pub fn probe(bytes: usize) -> Statement<'static> {
    Statement::new(Domain::Alive, &Hash::ZERO, [vec![0; bytes]])
}

/// Logs out before the program ends. Some modules crash at the exit otherwise.
pub fn close_all() {
    if let Ok(mut modules) = MODULES.try_lock() {
        modules.values_mut().for_each(Module::reset);
    }
}

impl Token for TokenKey {
    fn sign(&self, inputs: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, NotSigned> {
        let mut failure = self.failure.lock().unwrap_or_else(PoisonError::into_inner);
        let kind = self.kind;
        let sign =
            move |module: &mut Module, uri: &Uri| sign_with_retry(module, uri, kind, &inputs);
        let signed = match &*failure {
            Some((at, error)) if at.elapsed() < TOKEN_PAUSE => Err(error.clone()),
            _ => call(&self.uri, sign).inspect_err(|error| {
                *failure = (*error != TokenError::TooLong).then(|| (Instant::now(), error.clone()));
            }),
        };
        signed.map_err(|error| NotSigned(error.to_string()))
    }
}

fn sign_with_retry(
    module: &mut Module,
    uri: &Uri,
    kind: KeyKind,
    inputs: &[Vec<u8>],
) -> Result<Vec<Vec<u8>>, TokenError> {
    match module.sign(uri, kind, inputs) {
        // Tokens end idle sessions.
        Err(TokenError::Failed(_)) => module.reset(),
        signed => return signed,
    }
    match module.sign(uri, kind, inputs) {
        // Not every token says so when the length is the cause.
        Err(TokenError::Failed(_))
            if inputs.iter().any(|input| input.len() > SHORT_MESSAGE_BYTES) =>
        {
            module.reset();
            module.sign(uri, kind, &[probe(0).message()]).and(Err(TokenError::TooLong))
        }
        signed => signed,
    }
}

fn with_prompt(
    uri: &Uri,
    action: impl Fn(&mut Module, &Uri) -> Result<PublicKey, TokenError> + Copy + Send + 'static,
) -> Result<PublicKey, TokenError> {
    match call(uri, action) {
        Err(TokenError::NoPin) if let Some(pin) = prompt("PIN of the token") => {
            call(uri, move |module, uri| {
                module.set_typed_pin(uri, pin).and_then(|()| action(module, uri))
            })
        }
        result => result,
    }
}

fn call<T: Send + 'static>(
    uri: &Uri,
    action: impl FnOnce(&mut Module, &Uri) -> Result<T, TokenError> + Send + 'static,
) -> Result<T, TokenError> {
    static CALLER: Mutex<()> = Mutex::new(());
    let _turn = CALLER.lock();
    let uri = uri.clone();
    let (answer, answered) = mpsc::sync_channel(1);
    let run = move || {
        let mut modules = match MODULES.try_lock() {
            Ok(modules) => modules,
            Err(TryLockError::Poisoned(modules)) => modules.into_inner(),
            Err(TryLockError::WouldBlock) => return Err(TokenError::Silent),
        };
        let module = match modules.entry(uri.module()) {
            Entry::Occupied(loaded) => loaded.into_mut(),
            Entry::Vacant(place) => place.insert(Module::load(&uri)?),
        };
        let result = action(module, &uri);
        if result.as_ref().is_err_and(|error| error.is_transient() || module.is_idle()) {
            module.reset();
        }
        result
    };
    thread::Builder::new()
        .spawn(move || answer.send(run()))
        .map_err(|error| TokenError::Failed(error.to_string()))?;
    answered.recv_timeout(TOKEN_TIMEOUT).unwrap_or(Err(TokenError::Silent))
}

//! The calls of a PKCS#11 module.

use std::{collections::BTreeMap, thread};

use cryptoki::{
    context::{CInitializeArgs, CInitializeFlags, Pkcs11},
    error::{Error, RvError},
    mechanism::{
        Mechanism,
        eddsa::{EddsaParams, EddsaSignatureScheme},
    },
    object::{Attribute, AttributeType, ObjectClass, ObjectHandle},
    session::{Session, SessionState, UserType},
    slot::{Slot, TokenInfo},
    types::AuthPin,
};
use minidlt_protocol::crypto::{KeyKind, PublicKey};

use super::uri::Uri;
use crate::{secrets::Secret, token_error::TokenError};

/// Limit: the sessions in which a token signs endorsements in parallel. Fewer are used if it has no more.
const MAX_TOKEN_SESSIONS: usize = 8;

pub struct Module {
    library: Pkcs11,
    is_initialised: bool,
    keys: BTreeMap<Uri, Key>,
    /// By the serial number of the token.
    pins: BTreeMap<String, Pins>,
}

struct Key {
    slot: Slot,
    /// Never empty.
    sessions: Vec<Session>,
    handle: ObjectHandle,
}

#[derive(Default)]
struct Pins {
    typed: Option<Secret>,
    refused: Vec<Option<Secret>>,
}

impl Module {
    pub fn load(uri: &Uri) -> Result<Self, TokenError> {
        let library = Pkcs11::new(uri.module()).map_err(|error| TokenError::Module(error.to_string()))?;
        Ok(Self { library, is_initialised: false, keys: BTreeMap::new(), pins: BTreeMap::new() })
    }

    /// Many modules notice only at their initialisation that a token is back.
    pub fn reset(&mut self) {
        self.keys.clear();
        if std::mem::take(&mut self.is_initialised) {
            let _gone = self.library.clone().finalize();
        }
    }

    pub fn is_idle(&self) -> bool {
        self.keys.is_empty()
    }

    pub fn set_typed_pin(&mut self, uri: &Uri, pin: Secret) -> Result<(), TokenError> {
        let (_, token) = self.token(uri)?;
        self.pins.entry(token.serial_number().into()).or_default().typed = Some(pin);
        Ok(())
    }

    pub fn public_key(&mut self, uri: &Uri) -> Result<PublicKey, TokenError> {
        let Key { sessions, handle, .. } = self.key(uri)?;
        // The labels of a pair may differ, but its ids do not.
        let mut names = sessions[0].get_attributes(*handle, &[AttributeType::Id, AttributeType::Label])?;
        names.retain(|name| *name != Attribute::Id(vec![]));
        names.truncate(1);
        let public = only(find(&sessions[0], names, ObjectClass::PUBLIC_KEY)?, "public keys")?;
        match &sessions[0].get_attributes(public, &[AttributeType::EcParams, AttributeType::EcPoint])?[..] {
            [Attribute::EcParams(curve), Attribute::EcPoint(point)] => read_point(curve, point).ok_or(TokenError::Kind),
            _ => Err(TokenError::Kind),
        }
    }

    pub fn sign(&mut self, uri: &Uri, kind: KeyKind, inputs: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, TokenError> {
        let library = self.library.clone();
        let Key { slot, sessions, handle } = self.key(uri)?;
        sessions.extend(
            (sessions.len()..inputs.len().min(MAX_TOKEN_SESSIONS)).map_while(|_| library.open_ro_session(*slot).ok()),
        );
        let sign = |(session, inputs): (&mut Session, &[Vec<u8>])| -> Result<Vec<_>, TokenError> {
            let mechanism = match kind {
                KeyKind::Ed25519 => Mechanism::Eddsa(EddsaParams::new(EddsaSignatureScheme::Pure)),
                KeyKind::Secp256k1 | KeyKind::P256 => Mechanism::Ecdsa,
            };
            inputs.iter().map(|input| Ok(session.sign(&mechanism, *handle, input)?)).collect()
        };
        let shares = inputs.chunks(inputs.len().div_ceil(sessions.len()).max(1));
        let mut shares = sessions.iter_mut().zip(shares);
        thread::scope(|scope| {
            let (first, others) = (shares.next(), Vec::from_iter(shares.map(|share| scope.spawn(move || sign(share)))));
            let others = others.into_iter().map(|thread| thread.join().unwrap_or(Err(TokenError::Silent)));
            Ok(first.map(sign).into_iter().chain(others).collect::<Result<Vec<_>, _>>()?.concat())
        })
    }

    /// Generates a key that cannot leave the token.
    pub fn generate(&mut self, uri: &Uri, kind: KeyKind) -> Result<(), TokenError> {
        let label = uri.get("object").ok_or_else(|| TokenError::Uri("names no object".into()))?;
        let names = [Attribute::Id(uri.get("id").unwrap_or(label.clone())), Attribute::Label(label)];
        let (slot, token) = self.token(uri)?;
        let session = self.library.open_rw_session(slot)?;
        self.log_in(&session, &token, uri)?;
        for name in names.chunks(1) {
            if !session.find_objects(name)?.is_empty() {
                return Err(TokenError::Exists);
            }
        }
        let public = [Attribute::Token(true), Attribute::Verify(true), Attribute::EcParams(curve(kind).into())];
        let private = [
            Attribute::Token(true),
            Attribute::Sign(true),
            Attribute::Private(true),
            Attribute::Sensitive(true),
            Attribute::Extractable(false),
        ];
        let mechanism =
            if kind == KeyKind::Ed25519 { Mechanism::EccEdwardsKeyPairGen } else { Mechanism::EccKeyPairGen };
        session.generate_key_pair(&mechanism, &[&names[..], &public].concat(), &[&names[..], &private].concat())?;
        Ok(())
    }

    fn key(&mut self, uri: &Uri) -> Result<&mut Key, TokenError> {
        if !self.keys.contains_key(uri) {
            let (slot, token) = self.token(uri)?;
            let session = self.library.open_ro_session(slot)?;
            self.log_in(&session, &token, uri)?;
            let names = uri.get("object").map(Attribute::Label).into_iter().chain(uri.get("id").map(Attribute::Id));
            let handle = only(find(&session, names.collect(), ObjectClass::PRIVATE_KEY)?, "private keys")?;
            self.keys.insert(uri.clone(), Key { slot, sessions: vec![session], handle });
        }
        self.keys.get_mut(uri).ok_or(TokenError::Absent)
    }

    /// Only one token may match, so that no other gets a wrong PIN.
    fn token(&mut self, uri: &Uri) -> Result<(Slot, TokenInfo), TokenError> {
        if !self.is_initialised {
            match self.library.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK)) {
                Ok(()) | Err(Error::Pkcs11(RvError::CryptokiAlreadyInitialized, _)) => self.is_initialised = true,
                Err(error) => return Err(error.into()),
            }
        }
        let matching = |slot: Slot| {
            let (token, reader) = (self.library.get_token_info(slot).ok()?, self.library.get_slot_info(slot).ok()?);
            let has = [
                ("token", token.label()),
                ("manufacturer", token.manufacturer_id()),
                ("model", token.model()),
                ("serial", token.serial_number()),
                ("slot-id", &slot.id().to_string()),
                ("slot-description", reader.slot_description()),
                ("slot-manufacturer", reader.manufacturer_id()),
            ];
            (token.token_initialized() && has.iter().all(|(name, value)| uri.allows(name, value)))
                .then_some((slot, token))
        };
        let found = Vec::from_iter(self.library.get_slots_with_token()?.into_iter().filter_map(matching));
        if found.is_empty() { Err(TokenError::Absent) } else { only(found, "tokens") }
    }

    fn log_in(&mut self, session: &Session, token: &TokenInfo, uri: &Uri) -> Result<(), TokenError> {
        let is_logged_in =
            matches!(session.get_session_info()?.session_state(), SessionState::RoUser | SessionState::RwUser);
        if is_logged_in || !token.login_required() {
            return Ok(());
        }
        let pins = self.pins.entry(token.serial_number().into()).or_default();
        let pin = match uri.pin()?.or(pins.typed.clone()) {
            _ if token.user_pin_locked() => return Err(TokenError::Locked),
            pin if pins.refused.contains(&pin) => return Err(TokenError::WrongPin),
            // A supervisor may restart the program again and again.
            _ if token.user_pin_final_try() => return Err(TokenError::LastAttempt),
            None if !token.protected_authentication_path() => return Err(TokenError::NoPin),
            pin => pin,
        };
        match session.login(UserType::User, pin.as_ref().map(|pin| AuthPin::from(pin.as_str())).as_ref()) {
            Err(Error::Pkcs11(RvError::PinIncorrect | RvError::PinInvalid | RvError::PinLenRange, _)) => {
                pins.refused.push(pin);
                Err(TokenError::WrongPin)
            }
            Err(Error::Pkcs11(RvError::PinLocked | RvError::PinExpired, _)) => Err(TokenError::Locked),
            other => Ok(other?),
        }
    }
}

fn find(session: &Session, mut names: Vec<Attribute>, class: ObjectClass) -> Result<Vec<ObjectHandle>, Error> {
    names.push(Attribute::Class(class));
    session.find_objects(&names)
}

fn only<T>(mut found: Vec<T>, what: &'static str) -> Result<T, TokenError> {
    let count = found.len();
    found.pop().filter(|_| count == 1).ok_or(TokenError::Matches { count, what })
}

/// The object identifier of a curve, in DER.
fn curve(kind: KeyKind) -> &'static [u8] {
    match kind {
        KeyKind::Secp256k1 => b"\x06\x05\x2b\x81\x04\x00\x0a",
        KeyKind::Ed25519 => b"\x06\x03\x2b\x65\x70",
        KeyKind::P256 => b"\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07",
    }
}

/// Some modules wrap the point in an octet string, and some name Ed25519 in words.
fn read_point(named: &[u8], point: &[u8]) -> Option<PublicKey> {
    let in_words = named.ends_with(b"edwards25519").then_some(KeyKind::Ed25519);
    let kind = in_words.or_else(|| KeyKind::ALL.into_iter().find(|kind| curve(*kind) == named))?;
    let bytes = match (kind, point.last_chunk::<64>()) {
        (KeyKind::Ed25519, _) => point.last_chunk::<32>()?.to_vec(),
        (_, Some(both)) => [&[2 + both[63] % 2], &both[..32]].concat(),
        (_, None) => point.last_chunk::<33>()?.to_vec(),
    };
    PublicKey::of_kind(kind, &bytes).ok()
}

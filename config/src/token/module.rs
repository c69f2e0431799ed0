//! Calls a PKCS#11 module: the library that drives a *token*, such as a smart card or an HSM.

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

use super::{curves, raw_sign::RawSign, uri::Uri};
use crate::{secrets::Secret, token_error::TokenError};

/// Limit: the sessions in which a token signs endorsements in parallel. Fewer are used if it has no
/// more.
const MAX_TOKEN_SESSIONS: usize = 8;

pub struct Module {
    library: Pkcs11,
    /// Loaded for the first key that needs it.
    raw_sign: Option<RawSign>,
    is_initialised: bool,
    keys: BTreeMap<Uri, Key>,
    /// The PINs of each token, by its serial number.
    pins: BTreeMap<String, Pins>,
}

struct Key {
    slot: Slot,
    /// Never empty.
    sessions: Vec<Session>,
    handle: ObjectHandle,
    /// Whether the key has `CKA_ALWAYS_AUTHENTICATE`, as the signature key of a PIV card does.
    needs_pin_each_time: bool,
}

#[derive(Default)]
struct Pins {
    typed: Option<Secret>,
    refused: Vec<Option<Secret>>,
}

impl Module {
    pub fn load(uri: &Uri) -> Result<Self, TokenError> {
        let library =
            Pkcs11::new(uri.module()).map_err(|error| TokenError::Module(error.to_string()))?;
        Ok(Self {
            library,
            raw_sign: None,
            is_initialised: false,
            keys: BTreeMap::new(),
            pins: BTreeMap::new(),
        })
    }

    /// Closes all sessions and finalises the module, because many modules notice that a token is
    /// back only when they are initialised.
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
        // The two keys of a pair may have different labels, but they share their id.
        let mut names =
            sessions[0].get_attributes(*handle, &[AttributeType::Id, AttributeType::Label])?;
        names.retain(|name| *name != Attribute::Id(vec![]));
        names.truncate(1);

        let found = find(&sessions[0], names.clone(), ObjectClass::PUBLIC_KEY)?;
        if found.is_empty() {
            return certified_key(&sessions[0], names);
        }

        let public = only(found, "public keys")?;
        match &sessions[0]
            .get_attributes(public, &[AttributeType::EcParams, AttributeType::EcPoint])?[..]
        {
            [Attribute::EcParams(curve), Attribute::EcPoint(point)] => {
                curves::read_point(curve, point).ok_or(TokenError::Kind)
            }
            _ => Err(TokenError::Kind),
        }
    }

    /// Signs each input. Several sessions sign in parallel, unless the key needs its PIN for each
    /// signature.
    pub fn sign(
        &mut self,
        uri: &Uri,
        kind: KeyKind,
        inputs: &[Vec<u8>],
    ) -> Result<Vec<Vec<u8>>, TokenError> {
        let library = self.library.clone();
        let Key { slot, sessions, handle, needs_pin_each_time } = self.key(uri)?;
        if *needs_pin_each_time {
            return inputs.iter().map(|input| self.sign_with_pin(uri, kind, input)).collect();
        }

        sessions.extend(
            (sessions.len()..inputs.len().min(MAX_TOKEN_SESSIONS))
                .map_while(|_| open_session(&library, *slot).ok()),
        );

        let sign = |(session, inputs): (&mut Session, &[Vec<u8>])| -> Result<Vec<_>, TokenError> {
            inputs.iter().map(|input| Ok(session.sign(&mechanism(kind), *handle, input)?)).collect()
        };
        let shares = inputs.chunks(inputs.len().div_ceil(sessions.len()).max(1));
        let mut shares = sessions.iter_mut().zip(shares);
        thread::scope(|scope| {
            let first = shares.next();
            let others: Vec<_> = shares.map(|share| scope.spawn(move || sign(share))).collect();
            let others =
                others.into_iter().map(|thread| thread.join().unwrap_or(Err(TokenError::Silent)));
            Ok(first.map(sign).into_iter().chain(others).collect::<Result<Vec<_>, _>>()?.concat())
        })
    }

    fn sign_with_pin(
        &mut self,
        uri: &Uri,
        kind: KeyKind,
        input: &[u8],
    ) -> Result<Vec<u8>, TokenError> {
        // The key is put back only on success. So an error closes the session, which ends the
        // signing operation that it has begun.
        let key = self.keys.remove(uri).ok_or(TokenError::Absent)?;
        let session = &key.sessions[0];
        let token = self.library.get_token_info(key.slot)?;
        session.sign_init(&mechanism(kind), key.handle)?;
        self.present_pin(session, UserType::ContextSpecific, &token, uri)?;

        let raw_sign = match &mut self.raw_sign {
            Some(loaded) => loaded,
            empty => empty.insert(RawSign::load(&uri.module())?),
        };
        let signature = raw_sign.finish(session, input)?;
        self.keys.insert(uri.clone(), key);
        Ok(signature)
    }

    /// Generates a key that cannot leave the token.
    pub fn generate(&mut self, uri: &Uri, kind: KeyKind) -> Result<(), TokenError> {
        let label = uri.get("object").ok_or_else(|| TokenError::Uri("names no object".into()))?;
        let names =
            [Attribute::Id(uri.get("id").unwrap_or(label.clone())), Attribute::Label(label)];

        let (slot, token) = self.token(uri)?;
        let session = self.library.open_rw_session(slot)?;
        self.log_in(&session, &token, uri)?;
        for name in names.chunks(1) {
            if !session.find_objects(name)?.is_empty() {
                return Err(TokenError::Exists);
            }
        }

        let private = [
            Attribute::Token(true),
            Attribute::Sign(true),
            Attribute::Private(true),
            Attribute::Sensitive(true),
            Attribute::Extractable(false),
        ];
        let mechanism = if kind == KeyKind::Ed25519 {
            Mechanism::EccEdwardsKeyPairGen
        } else {
            Mechanism::EccKeyPairGen
        };

        let mut refusal = RvError::CurveNotSupported;
        for curve in curves::names(kind) {
            let public = [
                Attribute::Token(true),
                Attribute::Verify(true),
                Attribute::EcParams(curve.to_vec()),
            ];
            match session.generate_key_pair(
                &mechanism,
                &[&names[..], &public].concat(),
                &[&names[..], &private].concat(),
            ) {
                Err(Error::Pkcs11(code, _)) if is_template_refused(code) => refusal = code,
                generated => return Ok(generated.map(drop)?),
            }
        }
        Err(TokenError::NotGenerated(format!("{refusal:?}")))
    }

    /// Returns the private key that the URI names. On first use, opens a session and logs in.
    fn key(&mut self, uri: &Uri) -> Result<&mut Key, TokenError> {
        if !self.keys.contains_key(uri) {
            let (slot, token) = self.token(uri)?;
            let session = open_session(&self.library, slot)?;
            self.log_in(&session, &token, uri)?;

            let names = uri
                .get("object")
                .map(Attribute::Label)
                .into_iter()
                .chain(uri.get("id").map(Attribute::Id));
            let handle =
                only(find(&session, names.collect(), ObjectClass::PRIVATE_KEY)?, "private keys")?;

            // Not every module knows this attribute.
            let attributes = session
                .get_attributes(handle, &[AttributeType::AlwaysAuthenticate])
                .unwrap_or_default();
            let needs_pin_each_time = attributes.contains(&Attribute::AlwaysAuthenticate(true));
            self.keys.insert(
                uri.clone(),
                Key { slot, sessions: vec![session], handle, needs_pin_each_time },
            );
        }
        self.keys.get_mut(uri).ok_or(TokenError::Absent)
    }

    /// Finds the token that the URI names. Exactly one must match, so that no other token gets a
    /// wrong PIN.
    fn token(&mut self, uri: &Uri) -> Result<(Slot, TokenInfo), TokenError> {
        if !self.is_initialised {
            match self.library.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK)) {
                Ok(()) | Err(Error::Pkcs11(RvError::CryptokiAlreadyInitialized, _)) => {
                    self.is_initialised = true
                }
                Err(error) => return Err(error.into()),
            }
        }

        let matching = |slot: Slot| {
            let token = self.library.get_token_info(slot).ok()?;
            let reader = self.library.get_slot_info(slot).ok()?;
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

        let found: Vec<_> =
            self.library.get_slots_with_token()?.into_iter().filter_map(matching).collect();
        if found.is_empty() { Err(TokenError::Absent) } else { only(found, "tokens") }
    }

    fn log_in(
        &mut self,
        session: &Session,
        token: &TokenInfo,
        uri: &Uri,
    ) -> Result<(), TokenError> {
        let is_logged_in = matches!(
            session.get_session_info()?.session_state(),
            SessionState::RoUser | SessionState::RwUser
        );
        if is_logged_in || !token.login_required() {
            return Ok(());
        }
        self.present_pin(session, UserType::User, token, uri)
    }

    /// Logs in with the URI's PIN, or else with the typed one. A refused PIN is not tried again.
    fn present_pin(
        &mut self,
        session: &Session,
        user: UserType,
        token: &TokenInfo,
        uri: &Uri,
    ) -> Result<(), TokenError> {
        let pins = self.pins.entry(token.serial_number().into()).or_default();
        let pin = match uri.pin()?.or(pins.typed.clone()) {
            _ if token.user_pin_locked() => return Err(TokenError::Locked),
            pin if pins.refused.contains(&pin) => return Err(TokenError::WrongPin),
            // Never use the last attempt: a supervisor may keep restarting the program with a wrong
            // PIN.
            _ if token.user_pin_final_try() => return Err(TokenError::LastAttempt),
            None if !token.protected_authentication_path() => return Err(TokenError::NoPin),
            pin => pin,
        };

        match session.login(user, pin.as_ref().map(|pin| AuthPin::from(pin.as_str())).as_ref()) {
            Err(Error::Pkcs11(
                RvError::PinIncorrect | RvError::PinInvalid | RvError::PinLenRange,
                _,
            )) => {
                pins.refused.push(pin);
                Err(TokenError::WrongPin)
            }
            Err(Error::Pkcs11(RvError::PinLocked | RvError::PinExpired, _)) => {
                Err(TokenError::Locked)
            }
            other => Ok(other?),
        }
    }
}

fn find(
    session: &Session,
    mut names: Vec<Attribute>,
    class: ObjectClass,
) -> Result<Vec<ObjectHandle>, Error> {
    names.push(Attribute::Class(class));
    session.find_objects(&names)
}

fn only<T>(mut found: Vec<T>, what: &'static str) -> Result<T, TokenError> {
    let count = found.len();
    found.pop().filter(|_| count == 1).ok_or(TokenError::Matches { count, what })
}

/// Opens a session of either kind. Some tokens allow only read-only sessions, and older CloudHSM
/// modules only read-write ones.
fn open_session(library: &Pkcs11, slot: Slot) -> Result<Session, Error> {
    library.open_ro_session(slot).or_else(|first| library.open_rw_session(slot).map_err(|_| first))
}

fn mechanism(kind: KeyKind) -> Mechanism<'static> {
    match kind {
        KeyKind::Ed25519 => Mechanism::Eddsa(EddsaParams::new(EddsaSignatureScheme::Pure)),
        KeyKind::Secp256k1 | KeyKind::P256 => Mechanism::Ecdsa,
    }
}

/// Reads a public key from its certificates. Cards often store a certificate instead of the public
/// key, and keep the earlier certificates after a renewal.
fn certified_key(session: &Session, names: Vec<Attribute>) -> Result<PublicKey, TokenError> {
    let mut keys = Vec::new();
    for certificate in find(session, names, ObjectClass::CERTIFICATE)? {
        if let [Attribute::Value(der)] =
            &session.get_attributes(certificate, &[AttributeType::Value])?[..]
        {
            keys.push(curves::read_certificate(der).ok_or(TokenError::Kind)?);
        }
    }
    keys.dedup();
    only(keys, "public keys or certificates")
}

/// Whether a token has refused the description of a new key, and so has created none.
fn is_template_refused(code: RvError) -> bool {
    matches!(
        code,
        RvError::CurveNotSupported
            | RvError::DomainParamsInvalid
            | RvError::AttributeValueInvalid
            | RvError::AttributeTypeInvalid
            | RvError::TemplateInconsistent
            | RvError::TemplateIncomplete
            | RvError::MechanismInvalid
    )
}

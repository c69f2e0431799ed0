//! `minidlt endorse`: adds a signature to a transaction in a file.
//!
//! The signer is told of a book's *authority*: an organisation that can freeze the book's accounts
//! and force moves.

use std::{
    io::{self, Write as _},
    path::PathBuf,
};

use minidlt_client::{
    ClientError, Session,
    api::authorities::AuthorityNotices,
    block_on,
    changes::{
        advice, bad_draft, check_endorser, endorse, is_signed_by, read_draft, unsign, write_draft,
    },
    counted,
    keyed::{Audiences, Keys},
    time::rfc3339,
};
use minidlt_client_core::authority::notice;
use minidlt_config::user::{self, UserSettings};
use minidlt_protocol::{
    crypto::{PublicKey, Signature},
    draft::Draft,
    keyed::Edit,
    registry::EntryKey,
    transaction::Operation,
    types::{Height, Identity, Name},
};
use thiserror::Error;

use crate::{
    change::{amendments, comparison, impact, overview},
    failure::Failure,
    flags::{
        keys::{public_key, signature},
        user::UserFlag,
    },
    lines::payments,
    output::{to_device, write_file},
    say,
};

/// Add your signature to a transaction file
///
/// Shows and signs a transaction that was written with --out. Works offline. To show what a private
/// amendment changes, what you pay and receive, or which records or balances a change affects, it
/// tries to reach a node.
///
/// If your key is in a hardware token, use --message to export the bytes to sign, then --signature
/// to add the result. This also works for your own transactions that --out wrote unsigned. The
/// signature is verified first, with --key or the key in your files, or else with your public key
/// as reported by a node.
#[derive(Debug, clap::Args)]
pub struct Endorse {
    #[command(flatten)]
    user: UserFlag,
    /// Write the bytes to be signed to OUT instead of signing
    #[arg(long, value_name = "OUT", conflicts_with = "signature")]
    message: Option<PathBuf>,
    /// Add a signature made by a token: 64 bytes or DER, given as a file, hexadecimal or base64
    #[arg(long, value_name = "FILE|TEXT")]
    signature: Option<String>,
    /// Your public key for verifying --signature, as hexadecimal or a PEM file
    #[arg(long, value_name = "FILE|HEX", requires = "signature")]
    key: Option<String>,
    /// Show the transaction, and what you would pay, without signing it
    #[arg(long, conflicts_with_all = ["message", "signature"])]
    check: bool,
    /// The transaction file
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

impl Endorse {
    /// Shows the transaction and adds the user's signature or, with `--message`, exports the bytes
    /// to sign.
    pub fn run(self) -> Result<(), Failure> {
        let user = user::load(&self.user.directory()?)?;
        user.warnings.iter().for_each(say::warn);
        let mut draft = read_draft(&self.file, &user.network)?;
        let bad = |reason| bad_draft(&self.file, reason);

        if self.check {
            self.present(&draft, &user)?;
            return Ok(writeln!(say::out(), "nothing was signed")?);
        }

        // An earlier signature from a token may be wrong, or the user's key may have been replaced
        // since. That signature is removed, so that the right one can take its place.
        let is_by_token = self.message.is_some() || self.signature.is_some();
        if is_by_token || !is_signed_by(&draft, &user.identity, &user.signing_key()?.0.public_key())
        {
            unsign(&mut draft, &user.identity);
        }
        check_endorser(&draft, &user.identity).map_err(bad)?;

        if let Some(out) = &self.message {
            self.present(&draft, &user).map_err(unseen)?;
            write_file(out, draft.statement().message())?;
            let out = out.display();
            let signer = &user.identity;
            writeln!(
                say::out(),
                "{out} is to be signed with the key of {signer}; then add that with --signature"
            )?;
            return Ok(());
        }

        let signature = match &self.signature {
            Some(given) => {
                let given = signature(given)?;
                self.check(&given, &draft, &user)?;
                given
            }
            None => {
                // Offline, a replaced key looks like a wrong one, and only `send` can tell.
                let (key, doubt) = user.signing_key()?;
                doubt.iter().for_each(say::warn);
                key.try_sign(&draft.statement()).map_err(Failure::failed)?
            }
        };
        endorse(&mut draft, &user.identity, signature).map_err(bad)?;

        self.present(&draft, &user).map_err(unseen)?;
        write_draft(&draft, &self.file, to_device)?;

        let signed = if draft.body.author == user.identity { "signed" } else { "endorsed" };
        let count = draft.signed.endorsements.len();
        writeln!(
            say::out(),
            "{signed} by {}; the file has {}",
            user.identity,
            counted(count, "endorsement")
        )?;
        Ok(())
    }

    /// Shows the transaction to the signer, with more about its effects if a node is reachable.
    fn present(&self, draft: &Draft, user: &UserSettings) -> io::Result<()> {
        let open = || -> Result<_, ClientError> {
            Session::open(&self.user.directory()?, None, &[], say::notices())
        };
        let connect = async || -> Result<_, ClientError> { open()?.own_node().await };

        let mut keys = Keys::of_genesis(&user.genesis);
        // Only records of a type that moves balances have a `consent`.
        let is_kept =
            draft.body.operation.private_records().iter().any(|record| record.consent.is_some());
        if is_kept || draft.body.operation.edits().iter().any(|edit| edit.consent.is_some()) {
            match block_on(async { current_types(draft, open()?).await }) {
                Ok(current) => keys = current,
                Err(_) => note_first_authorities(draft, user, &keys),
            }
        }

        let moves = is_kept
            .then(|| block_on(async { Some(connect().await.ok()?.private_moves(draft).await) }));

        let operation = &draft.body.operation;
        block_on(async {
            // A machine with a token may reach no node.
            let mut node = None;
            if is_compared(operation) {
                node = async { open()?.first_alive().await }.await.ok().map(|(node, _)| node);
            }

            overview::show(operation, node.as_ref()).await?;
            let moves = moves.flatten().unwrap_or_default();
            show_operation(draft)?;
            show_effects((draft, &moves), &user.identity.organisation, &keys)?;

            let Some(node) = node else { return Ok(()) };
            comparison::show(&node, operation).await.map(drop)
        })?;

        block_on(impact::show(&draft.body.operation, open))?;
        block_on(amendments::describe(draft, connect))
            .iter()
            .try_for_each(|line| writeln!(say::out(), "{line}"))
    }

    /// Refuses a signature that is not the user's on this transaction.
    fn check(
        &self,
        signature: &Signature,
        draft: &Draft,
        user: &UserSettings,
    ) -> Result<(), Failure> {
        let holds_for = |key: PublicKey| {
            // Tokens also make signatures with a high S, which `send` lowers.
            let lowered = Signature::normalise(key.kind(), signature.as_bytes());
            lowered.is_ok_and(|lowered| key.verify(&draft.statement(), &lowered).is_ok())
        };

        let in_file = user.signing_key().ok().map(|(key, _)| key.public_key());
        let in_genesis = user.genesis.users.iter().find(|one| one.identity() == user.identity);
        let key = match (&self.key, in_file.or(in_genesis.map(|one| one.public_key))) {
            (Some(given), _) => public_key(given)?,
            (None, Some(key)) if holds_for(key) => key,
            (None, _) => match (block_on(self.enrolled_key()), in_file) {
                (Ok(key), _) | (Err(_), Some(key)) => key,
                (Err(error), None) => return Err(Failure::failed(UnknownKey(error))),
            },
        };

        if holds_for(key) {
            Ok(())
        } else {
            Err(Failure::failed(WrongSignature { signer: user.identity.clone(), key }))
        }
    }

    /// The user's key, as the ledger has it now.
    async fn enrolled_key(&self) -> Result<PublicKey, ClientError> {
        let session = Session::open(&self.user.directory()?, None, &[], say::notices())?;
        let node = session.first_alive().await?.0;
        let key = EntryKey::User(session.user.identity.clone());
        let found = node.user(&session.user.identity).await?.map(|user| user.public_key);
        found.ok_or_else(|| ClientError::NoEntry { url: node.url().to_string(), key })
    }
}

/// Whether an operation sets several definitions, or replaces a book or a record type.
fn is_compared(operation: &Operation) -> bool {
    let Operation::Change(change) = operation else { return false };
    change.definitions().is_some()
        || change.types_set().iter().any(|set| set.revision.is_some())
        || change.books_set().iter().any(|set| set.revision.is_some())
}

/// Fetches the current record types from a node. Also prints a notice about the authorities of the
/// books that the transaction moves.
async fn current_types(draft: &Draft, session: Session) -> Result<Keys, ClientError> {
    let (node, _) = session.first_alive().await?;
    let types = node.type_catalog().await?;
    node.note_authorities(types.books_of(&draft.body.operation), &AuthorityNotices::default())
        .await?;
    Ok(Keys::of_catalog(types))
}

/// Prints a notice about the authorities of the books that the transaction moves, according to the
/// genesis. Offline, no later authorities are known.
fn note_first_authorities(draft: &Draft, user: &UserSettings, keys: &Keys) {
    let books = &user.genesis.at(Height::GENESIS).books;
    let of_book = |name: &Name| {
        notice(name, books.get(name)?.authority.as_ref()?, &user.identity.organisation)
    };
    keys.catalog().books_of(&draft.body.operation).iter().filter_map(of_book).for_each(say::note);
}

#[derive(Debug, Error)]
#[error(
    "--signature is not valid for this transaction and the key of {signer}, {key}; the file is \
     unchanged. Have the token sign the output of --message with this key. If your key was \
     replaced and no node reports that, specify the new public key with --key"
)]
struct WrongSignature {
    signer: Identity,
    key: PublicKey,
}

#[derive(Debug, Error)]
#[error(
    "--signature matches no key in your files, and no node provided your public key ({0}); the \
     file is unchanged. Specify that key with --key"
)]
struct UnknownKey(ClientError);

#[derive(Debug, Error)]
#[error("nothing is signed, because the transaction could not be shown: {0}")]
struct Unseen(io::Error);

/// Returns the failure for a transaction that could not be shown. Even a closed pipe, as after
/// `head`, is a failure: otherwise the transaction would appear to be signed.
pub fn unseen(reason: io::Error) -> Failure {
    Failure::failed(Unseen(reason))
}

/// Prints a transaction's operation as JSON, and its private record.
pub fn show_operation(draft: &Draft) -> io::Result<()> {
    let mut out = say::lines();
    writeln!(out, "{:#}", draft.operation())?;
    draft.record().map_or(Ok(()), |record| writeln!(out, "private record: {record:#}"))
}

/// Prints what a transaction does, by whom and until when.
pub fn show_effects(
    (draft, moves): (&Draft, &[Option<Edit>]),
    signer: &Name,
    keys: &Keys,
) -> io::Result<()> {
    let mut out = say::lines();
    let edits = draft
        .body
        .operation
        .edits()
        .iter()
        .map(|edit| keys.tell(edit, &draft.body.author.organisation));
    edits
        .chain(Audiences::of(&draft.body.operation).lines())
        .try_for_each(|line| writeln!(say::out(), "{line}"))?;
    payments((draft, moves), signer, keys).iter().try_for_each(|line| writeln!(out, "{line}"))?;

    writeln!(out, "author   {}", draft.body.author)?;
    writeln!(out, "expires  {}", rfc3339(draft.body.expires))?;
    advice(&draft.body.operation).map_or(Ok(()), |advice| writeln!(out, "{advice}"))
}

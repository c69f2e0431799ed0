//! A register of documents. It records the owner of each document under the hash of its content.
//! The document itself is not stored.
//!
//! | key | value |
//! |---|---|
//! | `document/HASH` | the document's entry |
//! | `owner/IDENTITY/HASH` | `true`. These keys list the documents of an owner |

use minidlt_contract::prelude::*;

/// Length of a SHA-256 hash in hexadecimal.
const HASH_CHARS: usize = 64;
/// Longest owner, so that a key has enough space for the owner and a hash.
const MAX_OWNER: usize = 57;
/// Longest title or reason, in characters.
const MAX_TEXT: usize = 100;
/// Most documents in one answer of `list`. Even with the longest titles and reasons, in characters
/// of four bytes, they fit into a result.
const MAX_PAGE: u32 = 25;

object! {
    pub struct Register { hash: String, title: String }

    pub struct Document { hash: String, title: String, owner: String, registered: u64, revoked: Option<Revoked> }

    pub struct Revoked { time: u64, reason: String }

    pub struct Transfer { hash: String, to: String }

    pub struct Revoke { hash: String, reason: String }

    pub struct List { owner: String, after: Option<String> }

    pub struct Page { documents: Vec<Document>, more: bool }

    pub struct Event { hash: String, owner: String }
}

export!(register, transfer, revoke, find, list);

/// Registers a document with the caller as its owner.
fn register(new: Register) -> Result<()> {
    let Register { hash, title } = new;
    let is_hash = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
    ensure!(
        hash.len() == HASH_CHARS && hash.bytes().all(is_hash),
        "a hash has {HASH_CHARS} lower-case hexadecimal digits"
    );
    check_text(&title)?;
    if let Some(found) = find(hash.clone())? {
        fail!("{hash} is registered already, by {}", found.owner);
    }
    let owner = caller()?.author.identity;
    check_owner(&owner)?;
    state::store(&owned(&owner, &hash), &true);
    emit("registered", &Event { hash: hash.clone(), owner: owner.clone() });
    put(&Document { hash, title, owner, registered: time(), revoked: None });
    Ok(())
}

/// Transfers a document of the caller to another owner, who must sign, too. Otherwise a wrong name
/// would lose it.
fn transfer(given: Transfer) -> Result<()> {
    let Transfer { hash, to } = given;
    let mut document = valid(hash)?;
    let caller = caller()?;
    ensure!(caller.author.identity == document.owner, "it is {}'s to hand on", document.owner);
    ensure!(caller.signers().any(|signer| signer.identity == to), "{to} has to sign, too");
    check_owner(&to)?;
    state::delete(&owned(&document.owner, &document.hash));
    state::store(&owned(&to, &document.hash), &true);
    emit("transferred", &Event { hash: document.hash.clone(), owner: to.clone() });
    document.owner = to;
    put(&document);
    Ok(())
}

/// Marks a document as no longer valid. Its owner may do this, or an admin of the owner's
/// organisation. The entry remains.
fn revoke(given: Revoke) -> Result<()> {
    let Revoke { hash, reason } = given;
    check_text(&reason)?;
    let mut document = valid(hash)?;
    let caller = caller()?.author;
    let is_theirs = document.owner.ends_with(&format!("@{}", caller.organisation));
    let may = caller.identity == document.owner || is_theirs && caller.has_role("admin");
    ensure!(may, "it is {}'s to revoke, or an admin's of the same organisation", document.owner);
    emit("revoked", &Event { hash: document.hash.clone(), owner: document.owner.clone() });
    document.revoked = Some(Revoked { time: time(), reason });
    put(&document);
    Ok(())
}

/// Returns the entry of a document, if it is registered.
fn find(hash: String) -> Result<Option<Document>> {
    state::load(&key(&["document", &hash]))
}

/// Returns a page of an owner's documents, sorted by hash. With `after`, the page starts after that
/// hash.
fn list(of: List) -> Result<Page> {
    let prefix = prefix(&["owner", &of.owner]);
    let after = of.after.map_or(String::new(), |hash| owned(&of.owner, &hash));
    let mut keys: Vec<String> =
        state::under(&prefix).after(&after).limit(MAX_PAGE + 1).map(|(key, _)| key).collect();
    let more = keys.len() > MAX_PAGE as usize;
    keys.truncate(MAX_PAGE as usize);
    let document = |key: &String| find(key[prefix.len()..].to_owned());
    let documents: Vec<Option<Document>> = keys.iter().map(document).collect::<Result<_>>()?;
    Ok(Page { documents: documents.into_iter().flatten().collect(), more })
}

fn check_owner(owner: &str) -> Result<()> {
    ensure!(
        key(&[owner]).len() <= MAX_OWNER,
        "an owner has at most {MAX_OWNER} characters, with the organisation"
    );
    Ok(())
}

fn check_text(text: &str) -> Result<()> {
    let fits =
        (1..=MAX_TEXT).contains(&text.chars().count()) && !text.chars().any(char::is_control);
    ensure!(fits, "a title or reason has 1 to {MAX_TEXT} characters, none of them for control");
    Ok(())
}

fn valid(hash: String) -> Result<Document> {
    let document = find(hash.clone())?.ok_or_else(|| format!("{hash} is not registered"))?;
    if let Some(Revoked { reason, .. }) = document.revoked {
        fail!("{hash} was revoked: {reason}");
    }
    Ok(document)
}

fn owned(owner: &str, hash: &str) -> String {
    key(&["owner", owner, hash])
}

fn put(document: &Document) {
    state::store(&key(&["document", &document.hash]), document);
}

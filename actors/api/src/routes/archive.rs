//! Private contents and logins for an archive. A backup must not widen access, so the node encrypts
//! whatever the caller may not read.
//!
//! | caller | gets, encrypted | to |
//! |---|---|---|
//! | a user of the node's organisation | all secrets, the contents of hosted members, logins | `private.archive_to` |
//! | a user of a hosted member | that member's secrets | `private.archive_to` |
//! | an admin of a hosted member | the same | any certificate, which is logged |
//!
//! Hosted members include those that have moved away, if the node still keeps their contents.
//!
//! A *secret* is a private record that no user is shown. Its holders use it to compute the tags
//! that stand for their records' keys on the ledger. Logins are divided by hash into a fixed number
//! of *buckets*, and each bucket is encrypted separately.

use actix_web::{HttpResponse, web};
use minidlt_config::Recipient;
use minidlt_logic::{
    custody::Hosts,
    stores::{VaultNotes as _, VaultStore as _},
};
use minidlt_protocol::{
    codec, merkle,
    message::{self, Content, LoginMessage},
    private::{ContentId, PrivateContent, PrivateRecord},
    registry::Role,
    types::{Hash, Identity, Name},
};
use minidlt_services::{messages::signer::SignFrame, private_records::Access};
use minidlt_storage::vault::{MemberView, PIECE_BYTES, Visibility};
use minidlt_wire::{
    ArchivedAttachmentQuery, ArchivedContent, ArchivedContents, ArchivedContentsQuery,
    ArchivedLogins, ArchivedLoginsQuery, CBOR, OCTETS,
    limits::{ARCHIVED_CONTENTS, ARCHIVED_PART_BYTES, PAGE_BYTES},
};

use crate::{
    State,
    server::{
        audit,
        auth::{By, Caller, Proof},
        parameters::{Query, part},
        problem::Problem,
        turns::made_in_turn,
    },
};

pub async fn contents(
    state: web::Data<State>,
    By(caller): By,
    Query(query): Query<ArchivedContentsQuery>,
) -> Result<HttpResponse, Problem> {
    let ids = query.ids.split(',').map(|id| part("ids", id)).collect::<Result<Vec<Hash>, _>>()?;
    if ids.len() > ARCHIVED_CONTENTS {
        return Err(Problem::bad_request(format!("ids: at most {ARCHIVED_CONTENTS}")));
    }

    let export = Export::new(&state, &caller, &query.certificate)?;
    let page = made_in_turn(&state.pages, &caller.identity, move || {
        Ok(codec::encode(&export.page(&ids)?))
    });
    Ok(HttpResponse::Ok().content_type(CBOR).body(page.await?))
}

pub async fn attachment(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    Query(query): Query<ArchivedAttachmentQuery>,
) -> Result<HttpResponse, Problem> {
    let id = part("id", &path)?;
    let export = Export::new(&state, &caller, &query.certificate)?;
    let message =
        made_in_turn(&state.transfers, &caller.identity, move || export.attachment(id, &query));
    Ok(HttpResponse::Ok().content_type(OCTETS).body(message.await?))
}

/// Returns the encrypted logins, unless the archive already has the current ones.
///
/// The ledger proves nothing about logins, and anybody can encrypt. So the node signs the list of
/// the buckets' hashes.
pub async fn logins(
    state: web::Data<State>,
    By(caller): By,
    Query(query): Query<ArchivedLoginsQuery>,
) -> Result<HttpResponse, Problem> {
    let respond = |logins: ArchivedLogins| {
        Ok(HttpResponse::Ok().content_type(CBOR).body(codec::encode(&logins)))
    };

    let export = Export::new(&state, &caller, &query.certificate)?;
    let Some(sign_in) = state.sign_in.as_ref().filter(|_| export.is_by_host()) else {
        return respond(ArchivedLogins::default());
    };

    let logins = sign_in.logins.now();
    let buckets =
        made_in_turn(&state.pages, &caller.identity, move || Ok(logins.buckets_by_hash())).await?;
    let hashes: Vec<_> = buckets.keys().copied().collect();

    // The fingerprint tells whether the archive's list is current. It covers the organisation's
    // nodes, because the newest list must be signed with a current key.
    let registry = state.api.members.registry();
    let own_nodes =
        registry.nodes.iter().filter(|(name, _)| name.organisation == state.api.me.organisation);
    let fingerprint = merkle::leaf_hash(&codec::encode(&(
        &state.api.me,
        own_nodes.into_iter().collect::<Vec<_>>(),
        &hashes,
    )));
    if query.known == Some(fingerprint) {
        return respond(ArchivedLogins::default());
    }

    export.require_recipient()?;
    let list = SignFrame {
        recipient: message::Recipient::One(state.api.me.clone()),
        content: Content::Logins(LoginMessage::Have(hashes)),
    };
    let list = state.ask("the signer", &sign_in.signer, list).await?;
    let list = list.map_err(|error| {
        Problem::not_ready(format!("this node cannot sign its logins: {error}"))
    })?;

    let encrypted = made_in_turn(&state.pages, &caller.identity, move || {
        let mut answer = ArchivedLogins::default();
        for (hash, bucket) in buckets {
            answer.buckets.push((hash, export.encrypt(&bucket)?.into()));
        }
        answer.list = Some((fingerprint, export.encrypt(&list)?.into()));
        Ok(answer)
    });
    respond(encrypted.await?)
}

pub fn other_certificate() -> Problem {
    Problem::forbidden(
        "this node encrypts only to the certificate in its setting private.archive_to, and that is \
         not the archive's; have its operator set it or, as a hosted member, archive as your admin",
    )
}

/// What one caller may take into an archive.
struct Export {
    state: web::Data<State>,
    caller: Identity,
    access: Access,
    /// The certificate to encrypt to. `None` if the caller may not use the one that it named.
    recipient: Option<Recipient>,
}

/// What the node has of one private record, for the caller's archive.
enum Lookup {
    /// The caller may read the content.
    Own(Box<PrivateContent>),
    /// The caller may not read the content, but a member that its organisation hosts may.
    Hosted(Box<PrivateContent>),
    /// A secret of the caller's organisation if `is_own`, or else of a member that it hosts.
    Secret { content: Box<PrivateContent>, is_own: bool },
    /// The node does not know the record, or lacks its content.
    Missing,
    /// The record was purged, has expired, or belongs to others.
    NotHeld,
}

impl Export {
    fn new(state: &web::Data<State>, caller: &Caller, certificate: &str) -> Result<Self, Problem> {
        let access = state.private.access(&caller.identity)?;
        let named = Recipient::from_pem(certificate.as_bytes());
        let named = named.ok_or_else(|| {
            Problem::bad_request("certificate: send one in PEM, with an RSA or EC key")
        })?;

        let mut recipient = state
            .private
            .reading
            .archive_to
            .clone()
            .filter(|set| set.fingerprint == named.fingerprint);

        let may_choose = caller.identity.organisation != state.api.me.organisation
            && caller.roles.contains(&Role::Admin)
            && matches!(caller.proof, Proof::Certificate(_));
        if recipient.is_none() && may_choose {
            audit::note(
                &caller.identity,
                format_args!("archives private records to the key {}", named.fingerprint),
            );
            recipient = Some(named);
        }

        Ok(Self { state: state.clone(), caller: caller.identity.clone(), access, recipient })
    }

    fn is_by_host(&self) -> bool {
        self.caller.organisation == self.state.api.me.organisation
    }

    /// Returns the certificate to encrypt to. Refuses the request if the caller may not use it.
    fn require_recipient(&self) -> Result<&Recipient, Problem> {
        self.recipient.as_ref().ok_or_else(other_certificate)
    }

    fn encrypt(&self, plain: &[u8]) -> Result<Vec<u8>, Problem> {
        self.require_recipient()?
            .encrypt(plain)
            .map_err(|error| Problem::internal(error.to_string()))
    }

    /// Whether the caller's organisation hosted a member that has moved away since.
    fn has_hosted(&self, member: &Name) -> Result<bool, Problem> {
        let api = &self.state.api;
        if !self.is_by_host() || api.serves(member) {
            return Ok(false);
        }
        let mut sources = Hosts::new(&*api.ledger, api.members.registry());
        Ok(sources.of(std::slice::from_ref(member))?.contains(&api.me.organisation))
    }

    /// Looks for a content that the node still keeps for one of these members after its move.
    fn look_up_left_behind<'a>(
        &self,
        id: &Hash,
        record: &PrivateRecord,
        members: impl Iterator<Item = &'a Name>,
    ) -> Result<Lookup, Problem> {
        for organisation in members {
            if !self.has_hosted(organisation)? {
                continue;
            }

            if record.is_secret() {
                let secret = ContentId { record: *id, root: record.root };
                let Some(content) = self.state.api.vault.get(&secret)? else { break };
                return Ok(Lookup::Secret { content: content.into(), is_own: false });
            }
            let view = MemberView { organisation, ..self.access.view() };
            if let Visibility::Content(content) = view.content(id, record)? {
                return Ok(Lookup::Hosted(content));
            }
        }
        Ok(Lookup::NotHeld)
    }

    /// Looks for a record's content, first for the caller's organisation, then for members it
    /// hosts.
    fn look_up(&self, id: &Hash) -> Result<Lookup, Problem> {
        let api = &self.state.api;
        let Some(found) = api.ledger.private_record(id)? else { return Ok(Lookup::Missing) };
        let record = found.record;
        let is_hosted = |organisation: &Name| self.is_by_host() && api.serves(organisation);

        if record.is_secret() {
            let is_own = record.holders.contains(&self.caller.organisation);
            if !is_own && !record.holders.iter().any(is_hosted) {
                return self.look_up_left_behind(id, &record, record.holders.iter());
            }
            let content = api.vault.get(&ContentId { record: *id, root: record.root })?;
            return Ok(content.map_or(Lookup::Missing, |content| Lookup::Secret {
                content: content.into(),
                is_own,
            }));
        }

        match self.access.view().content(id, &record)? {
            Visibility::Content(content) => return Ok(Lookup::Own(content)),
            Visibility::NotHere => return Ok(Lookup::Missing),
            Visibility::Nothing => {}
        }

        // A hosted member may also have got the record later, by a share.
        let by_shares = api.vault.by_shares(id)?;
        for organisation in
            record.recipients().chain(&by_shares).filter(|organisation| is_hosted(organisation))
        {
            let view = MemberView { organisation, ..self.access.view() };
            match view.content(id, &record)? {
                Visibility::Content(content) => return Ok(Lookup::Hosted(content)),
                Visibility::NotHere => return Ok(Lookup::Missing),
                Visibility::Nothing => {}
            }
        }
        self.look_up_left_behind(id, &record, record.recipients().chain(&by_shares))
    }

    /// Answers for each of `ids` in order, until the page is full.
    fn page(&self, ids: &[Hash]) -> Result<ArchivedContents, Problem> {
        let mut page = ArchivedContents::default();
        let mut hosted = Vec::new();
        let mut own_bytes = 0;
        for id in ids {
            if own_bytes + hosted.len() >= PAGE_BYTES {
                break;
            }
            page.contents.push(match self.look_up(id)? {
                Lookup::Missing => ArchivedContent::Missing,
                Lookup::NotHeld => ArchivedContent::NotHeld,
                Lookup::Hosted(_) | Lookup::Secret { is_own: false, .. }
                    if self.recipient.is_none() =>
                {
                    ArchivedContent::Refused
                }
                Lookup::Own(content) => {
                    self.access.log(id);
                    own_bytes += content.size();
                    ArchivedContent::Plain(content)
                }
                Lookup::Secret { content, .. } => {
                    let message = self.encrypt(&codec::encode(&content))?;
                    self.access.log(id);
                    own_bytes += message.len();
                    ArchivedContent::Secret(message.into())
                }
                Lookup::Hosted(content) => {
                    self.access.log(id);
                    hosted.extend(codec::encode(id));
                    hosted.extend(codec::encode(&content));
                    // The content goes into `page.encrypted`. Its entry lists only the sizes of its
                    // attachments.
                    ArchivedContent::Encrypted(
                        content.attachments.iter().map(|file| file.bytes).collect(),
                    )
                }
            });
        }

        if !hosted.is_empty() {
            page.encrypted = self.encrypt(&hosted)?.into();
        }
        Ok(page)
    }

    /// Returns one part of an attachment, encrypted.
    fn attachment(&self, id: Hash, query: &ArchivedAttachmentQuery) -> Result<Vec<u8>, Problem> {
        const PIECES: u64 = ARCHIVED_PART_BYTES / PIECE_BYTES as u64;
        self.require_recipient()?;

        let what =
            format!("part {} of attachment {} of private record {id}", query.part, query.index);
        let unknown = || Problem::not_found(format!("there is no {what} here"));
        let missing = || Problem::not_ready(format!("this node lacks {what}"));

        let content = match self.look_up(&id)? {
            Lookup::Own(content) | Lookup::Hosted(content) => content,
            Lookup::Missing => return Err(missing()),
            Lookup::Secret { .. } | Lookup::NotHeld => return Err(unknown()),
        };
        let attached = content.attached().unwrap_or_default();
        let (leaf, _) = attached.get(query.index).ok_or_else(unknown)?;
        let file = self
            .state
            .api
            .vault
            .open_attachment(&ContentId { record: id, root: *leaf })?
            .ok_or_else(missing)?;

        let first = u64::from(query.part) * PIECES;
        if first >= file.pieces() {
            return Err(unknown());
        }
        let mut plain = Vec::new();
        for number in first..file.pieces().min(first + PIECES) {
            plain.extend(file.piece(number)?.ok_or_else(missing)?);
        }

        self.access.log(&id);
        self.encrypt(&plain)
    }
}

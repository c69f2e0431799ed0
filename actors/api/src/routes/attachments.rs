//! Attachments: taken from their authors, and given to members of this node's organisation. Those
//! of public records are documents, and are given to all members.
//!
//! An author first submits the record, and learns which attachments are missing. Then he sends
//! these, and submits the same record again. So a node takes no file that no signed transaction has
//! announced.

use std::{io, sync::Arc};

use actix_web::{
    HttpResponse,
    http::header::{
        self, Charset, ContentDisposition, DispositionParam, DispositionType, ExtendedValue,
    },
    web::{self, Bytes},
};
use futures_util::{StreamExt as _, stream};
use minidlt_protocol::{private::ContentId, types::Hash};
use minidlt_services::{private_records::Upload, throttle::Throttle};
use minidlt_storage::vault::{AttachmentError, IncomingAttachment, PIECE_BYTES, StoredFile};
use minidlt_wire::{OCTETS, ProblemKind};
use tokio::time::timeout;

use super::{documents, private, wait};
use crate::{
    State, blocking,
    server::{auth::By, parameters::part, problem::Problem, turns::Turn},
};

/// What is gathered before it is written.
const GATHERED_BYTES: usize = 256 << 10;

/// Takes an attachment of a record that waits here.
pub async fn put(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let (id, name) = path.into_inner();
    let record: Hash = part("id", &id)?;
    let _turn = state.transfers.wait(&caller.identity).await?;
    let unknown =
        Problem::not_found(format!("no record {record} with attachment {name:?} waits here"));
    match state.private.begin_upload(caller.identity.clone(), record, name).await? {
        Upload::Unknown => return Err(unknown),
        Upload::NoRoom(refusal) => return Err(Problem::refused(&refusal)),
        Upload::Complete => {}
        Upload::Open(incoming) => receive(&state, *incoming, payload).await?,
    }
    Ok(HttpResponse::NoContent().finish())
}

/// Writes a body while it arrives. Each part of it must come in time, not the whole.
async fn receive(
    state: &State,
    mut incoming: IncomingAttachment,
    mut payload: web::Payload,
) -> Result<(), Problem> {
    let time = state.api.limits.body_time;
    let mut throttle = Throttle::default();
    loop {
        let late = || {
            let least = GATHERED_BYTES >> 10;
            let seconds = time.as_secs();
            Problem::request_timeout(format!(
                "the body is too slow: {least} KiB of it must come within {seconds} s"
            ))
        };
        let (bytes, is_last) = timeout(time, gather(&mut payload)).await.map_err(|_| late())??;
        let size = bytes.len();
        let written = blocking(move || {
            incoming.write(&bytes)?;
            if is_last {
                incoming.finish().map(|()| None).map_err(Problem::from)
            } else {
                Ok(Some(incoming))
            }
        });
        match written.await? {
            Some(more) => incoming = more,
            None => return Ok(()),
        }
        throttle.after(size).await;
    }
}

/// The next part of a body, and whether it is the last one.
async fn gather(payload: &mut web::Payload) -> Result<(Vec<u8>, bool), Problem> {
    let mut gathered = Vec::new();
    while gathered.len() < GATHERED_BYTES {
        let Some(chunk) = payload.next().await else { return Ok((gathered, true)) };
        let chunk =
            chunk.map_err(|error| Problem::bad_request(format!("the body broke off: {error}")))?;
        gathered.extend_from_slice(&chunk);
    }
    Ok((gathered, false))
}

/// Sends an attachment of a committed private record, or a document.
pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, Problem> {
    let (id, name) = path.into_inner();
    let id: Hash = part("id", &id)?;
    wait::known(&state, id).await?;
    let turn = Arc::new(state.transfers.wait(&caller.identity).await?);
    if let Some(file) = documents::open(&state, id, name.clone()).await? {
        return Ok(respond(name, file, turn));
    }
    let access = state.private.access(&caller.identity)?;
    let node = state.clone();
    let wanted = name.clone();
    let absent = format!("the private record {id} has no attachment {name:?} here");
    let unknown = move || Problem::not_found(absent);
    let found =
        private::read(&state, &turn, access, id, unknown.clone(), move |access, _, content| {
            let attached = content.attached().unwrap_or_default();
            let leaf = attached
                .iter()
                .find(|(_, one)| one.name == wanted)
                .map(|(leaf, _)| *leaf)
                .ok_or_else(unknown)?;
            let file = node.api.vault.open_attachment(&ContentId { record: id, root: leaf })?;
            let coming =
                || Problem::not_ready(format!("this node is still getting attachment {wanted:?}"));
            let file = file.ok_or_else(coming)?;
            access.log(&id);
            Ok(file)
        });
    Ok(respond(name, found.await?, turn))
}

/// Sends a file in the reader's turn.
pub fn respond(name: String, file: StoredFile, turn: Arc<Turn>) -> HttpResponse {
    let bytes = file.bytes;
    let value = ExtendedValue {
        charset: Charset::Ext("UTF-8".into()),
        language_tag: None,
        value: name.into(),
    };
    let parameters = vec![DispositionParam::FilenameExt(value)];
    HttpResponse::Ok()
        .content_type(OCTETS)
        .insert_header(ContentDisposition { disposition: DispositionType::Attachment, parameters })
        .insert_header((header::X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .no_chunking(bytes)
        .streaming(pieces((Arc::new(file), turn)))
}

/// Reads one piece after another, as the reader takes them, and not too fast. Keeps the reader's
/// turn until the end.
fn pieces(
    (file, turn): (Arc<StoredFile>, Arc<Turn>),
) -> impl stream::Stream<Item = io::Result<Bytes>> {
    stream::unfold((0, Throttle::default()), move |(number, mut throttle)| {
        let file = file.clone();
        let turn = turn.clone();
        async move {
            let _turn = turn;
            if number >= file.pieces() {
                return None;
            }
            let damaged = || Problem::internal("the attachment is damaged, and is fetched again");
            let piece = blocking(move || file.piece(number)?.ok_or_else(damaged)).await;
            throttle.after(PIECE_BYTES).await;
            // The response has begun, so the reader only sees that it breaks off.
            Some((
                piece.map(Bytes::from).map_err(|problem| io::Error::other(problem.to_string())),
                (number + 1, throttle),
            ))
        }
    })
}

impl From<AttachmentError> for Problem {
    fn from(error: AttachmentError) -> Self {
        match error {
            AttachmentError::Vault(error) => error.into(),
            other => Self::new(ProblemKind::BadAttachment, other.to_string()),
        }
    }
}

//! Checks the records and their holders before anything is signed.

use std::{collections::BTreeSet, io::Write as _};

use minidlt_client::{
    ClientError, NodeClient, Session,
    api::{
        attachments::AttachmentFile,
        record_types::{fields, is_any_private, record_type, type_version},
    },
    counted,
    lineage::networks,
    submission::{Requirements, Survey, input::Input, signed_before},
};
use minidlt_import::{RecordError, Records};
use minidlt_protocol::{
    keyed::Calculator,
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_TRANSACTION_BYTES},
    record_type::RecordType,
    registry::{ComputedField, EntryKey},
    types::Name,
};

use super::flags::Submit;
use crate::{
    failure::Failure,
    flags::input::{check, look},
    say,
};

/// Most organisations that are named if one is unknown.
const SHOWN_ORGANISATIONS: usize = 10;

impl Submit {
    /// Checks a file before anything of it is signed. JSON lines from a pipe are not checked,
    /// because each is signed as it arrives. Returns `None` if only a check was asked for.
    /// `signs_anew`: whether the journal is left aside.
    pub async fn check_input(
        &self,
        input: Input,
        of: Option<&RecordType>,
        session: &Session,
        attached: &[AttachmentFile],
        signs_anew: bool,
    ) -> Result<Option<(Records, Option<Survey>)>, Failure> {
        let calculator = self.calculator(of, session).await;
        let fill =
            |records| with_computed(records, calculator.clone(), self.file.display().to_string());
        let audience = self.audience(&session.user.identity);
        let mut options = self.reading.options(of.map(fields), audience)?;
        let opened = match input {
            Input::File(opened) => opened,
            Input::Stream(_) if self.check => {
                return Err(ClientError::Usage(
                    "--check requires a file; JSON lines from a pipe are signed as they arrive"
                        .into(),
                )
                .into());
            }
            Input::Stream(_) if !attached.is_empty() => {
                return Err(ClientError::Usage(
                    "--attach takes a record from a file, not from a pipe".into(),
                )
                .into());
            }
            Input::Stream(pipe) => {
                return Ok(Some((fill(pipe.records(&options)), None)));
            }
        };
        options.schema.iter_mut().for_each(|fields| fields.hide(&self.hash.concat()));
        let layout = look(&opened, &options)?;
        let is_small = self.group() == 1 && self.private_to.is_empty();
        let bytes = if is_small { MAX_TRANSACTION_BYTES } else { MAX_BULK_TRANSACTION_BYTES };
        let attachments = AttachmentFile::named(attached);
        let openings = (!self.hash.is_empty()).then(|| self.openings());
        let signed = if signs_anew {
            None
        } else {
            signed_before(&self.file, &networks(&session.user.genesis), openings.as_deref())
        };
        let wanted = Requirements {
            schema: None,
            hashed: &self.hash.concat(),
            bytes,
            is_private: !self.private_to.is_empty(),
            attachments: &attachments,
            signed: signed.as_ref(),
        };
        let seen =
            check(&opened, fill(opened.records(&layout).map_err(ClientError::from)?), &wanted, of)?;
        if !attached.is_empty() && seen.count != 1 {
            let what = format!(
                "--attach: {} holds {} records; attachments belong to a single one",
                opened.name(),
                seen.count
            );
            return Err(ClientError::Usage(what).into());
        }
        // The journal refuses a repetition, too. But a check opens none, and proposals come first.
        if (self.check || self.propose) && !opened.is_copy {
            self.submitted(&seen, &session.user, attached).check_repetition()?;
        }
        let records = fill(opened.records(&layout).map_err(ClientError::from)?);
        if !self.check {
            return Ok(Some((records, (!opened.is_copy).then_some(seen))));
        }
        self.check_unsent(session).await?;
        self.print_check(&seen, session).await?;
        Ok(None)
    }

    /// Records that give all values need no node of the user's organisation.
    async fn calculator(&self, of: Option<&RecordType>, session: &Session) -> Option<Calculator> {
        ComputedField::all(&of?.checks).next()?;
        let found = session.calculator(self.record_type.as_ref()?).await;
        found.inspect_err(|error| say::warn(format_args!("no field is computed: {error}"))).ok()?
    }

    async fn print_check(&self, seen: &Survey, session: &Session) -> Result<(), Failure> {
        if !self.private_to.is_empty() {
            let (node, _) = session.first_alive().await?;
            check_holders(&node, &self.holders(&session.user.identity)).await?;
        }
        let mut out = say::out();
        seen.first.iter().try_for_each(|record| writeln!(out, "{record}"))?;
        writeln!(out, "{} can be submitted; nothing was", counted(seen.count, "record"))?;
        Ok(())
    }

    /// The type of all records. With `--out`, no node is needed otherwise, so the command goes on
    /// without it if no node answers.
    pub async fn definition(&self, session: &Session) -> Result<Option<RecordType>, ClientError> {
        let Some(name) = &self.record_type else { return Ok(None) };
        let (node, found) = match fetch_type(name, session).await {
            Err(error) if self.out.is_some() => {
                say::warn(format_args!(
                    "the records were not validated against type {name}, which could not be \
                     fetched: {error}"
                ));
                return Ok(None);
            }
            found => found?,
        };
        if found.privacy().is_none()
            && is_any_private(&node, &[name], &session.user.genesis).await?
        {
            let what =
                format!("a public definition of the private type {name}; try another with --node");
            return Err(ClientError::Unexpected { url: node.url().to_string(), what });
        }

        // A node judges all records with a key, and the others only when they are sent.
        let is_unjudged = found.keyed.is_none() && (self.check || self.out.is_some());
        if is_unjudged && !found.standing.is_active() {
            return Err(ClientError::Usage(format!(
                "record type {name} is {}, so its records are refused; ask an admin",
                found.standing
            )));
        }

        let Some(version) = self.type_version else { return Ok(Some(found)) };
        let RecordType { schema, .. } = type_version(&node, name, version).await?;
        // Only the columns depend on it. The type may have become private since.
        Ok(Some(RecordType { schema, compiled: Default::default(), ..found }))
    }
}

fn with_computed(records: Records, calculator: Option<Calculator>, file: String) -> Records {
    let Some(calculator) = calculator else { return records };
    Box::new(records.map(move |record| {
        let mut record = record?;
        match calculator.fill(&mut record.value) {
            Ok(_) => Ok(record),
            Err(error) => Err(RecordError::Invalid {
                file: file.clone(),
                place: record.place,
                what: error.to_string(),
            }),
        }
    }))
}

/// A type, and the node that has told it.
async fn fetch_type(
    name: &Name,
    session: &Session,
) -> Result<(NodeClient, RecordType), ClientError> {
    let (node, _) = session.first_alive().await?;
    match record_type(&node, name).await? {
        Some((found, _)) => Ok((node, found)),
        // Nodes would refuse each record.
        None => Err(ClientError::NoEntry {
            url: node.url().to_string(),
            key: EntryKey::RecordType(name.clone()),
        }),
    }
}

/// Checks that the organisations exist which are to hold private records.
pub async fn check_holders(node: &NodeClient, holders: &[Name]) -> Result<(), ClientError> {
    if holders.is_empty() {
        return Ok(());
    }
    let known = node.organisations().await?;
    let known: BTreeSet<&str> = known
        .iter()
        .filter(|member| member.standing.is_active())
        .map(|member| member.name.as_str())
        .collect();
    match holders.iter().find(|holder| !known.contains(holder.as_str())) {
        None => Ok(()),
        Some(unknown) => {
            let shown = known.into_iter().take(SHOWN_ORGANISATIONS).collect::<Vec<_>>().join(", ");
            Err(ClientError::Usage(format!(
                "--private-to: there is no organisation {unknown}; there are {shown}"
            )))
        }
    }
}

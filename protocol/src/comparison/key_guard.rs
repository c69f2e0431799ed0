//! Objects to keys that the rules allow, but that are probably mistakes: that of a private record
//! in a public row, and a new one that looks like another. The comparison of keyed rows calls it.

use super::{new_keys::NewKeys, request::Request, verdicts::objection};
use crate::{
    advice::RecordView,
    keyed::{Comparison, RecordId, Verdict},
    private_keyed::{HoldingsError, Scope, Standing},
    registry::KeyRules,
    rows::Objection,
    state::StateReader,
    types::Name,
};

/// Looking for a tag counts as reading so many bytes.
const TAG_BYTES: usize = 64;

/// Checks the keys of one request.
pub(super) struct KeyGuard<'a, R: ?Sized> {
    /// All records that the caller may read.
    readable: &'a RecordView<'a, R>,
    /// The caller's organisation.
    organisation: &'a Name,
    /// The holders among whose private records the key of a public row is looked for.
    holder_lists: Vec<Vec<Name>>,
    /// The new keys of earlier rows. `None` if the request accepts suspicious keys.
    new_keys: Option<NewKeys>,
}

impl<'a, R: StateReader + ?Sized> KeyGuard<'a, R> {
    pub fn new(
        request: &Request<'a>,
        rules: &KeyRules,
        readable: &'a RecordView<'a, R>,
    ) -> Result<Self, HoldingsError> {
        let organisation = &request.caller.organisation;

        let may_publish_by_mistake =
            !request.asked.insist && !request.asked.cancel && readable.holders.is_empty();
        let holder_lists = if may_publish_by_mistake {
            holder_lists(readable, request.record_type, organisation)?
        } else {
            Vec::new()
        };

        let new_keys = if request.checks_keys() { Some(NewKeys::new(rules)) } else { None };
        Ok(Self { readable, organisation, holder_lists, new_keys })
    }

    /// Objects to a public row whose key a private record has, whichever holder owns that record.
    /// Most likely the row's holders were forgotten.
    pub fn check_public(&self, row: &Comparison) -> Result<Option<Objection>, HoldingsError> {
        let Some(id) = &row.id else { return Ok(None) };
        if !row.is_open() {
            return Ok(None);
        }

        for holders in &self.holder_lists {
            let view = RecordView { holders, ..*self.readable };
            for record in view.namesakes(id)? {
                if record.holders().contains(self.organisation) {
                    return Ok(Some(held_privately(record.holders())));
                }
            }
        }
        Ok(None)
    }

    /// Returns how many bytes of reading each row is charged for [`Self::check_public`].
    pub fn read_bytes_per_row(&self) -> usize {
        let tags: usize = self.holder_lists.iter().map(Vec::len).sum();
        tags * TAG_BYTES
    }

    /// Objects to a new row whose key looks damaged, or like that of a record or an earlier row.
    pub fn check_new(
        &mut self,
        row: &Comparison,
        records: &RecordView<'_, R>,
    ) -> Result<Option<Objection>, HoldingsError> {
        let Some(new_keys) = &mut self.new_keys else { return Ok(None) };
        let Some(id) = &row.id else { return Ok(None) };
        let Verdict::New(_) = row.verdict else { return Ok(None) };

        let privacy = records.registry.privacy(&id.record_type);
        let has_public_records =
            records.holders.is_empty() && privacy.is_none_or(|privacy| privacy.converted);

        // Cancelling a record is how a wrong key is corrected, so only active records count.
        let suspicion = new_keys.suspicion(id, |similar| {
            if has_public_records && is_active_public(records, similar)? {
                return Ok(true);
            }
            is_active_private(records, similar)
        })?;
        let Some(why) = suspicion else { return Ok(None) };

        let detail = format!("{why}, or confirm the key (accept_keys)");
        Ok(Some(objection("suspicious-key", &detail, Vec::new())))
    }

    /// Returns the name by which the client finds similar keys in other requests, if keys are
    /// checked and it differs from the record's name.
    pub fn plain_name(&self, row: &Comparison) -> Option<String> {
        self.new_keys.as_ref()?.plain_name(row.id.as_ref()?)
    }
}

/// Returns the lists of holders with whom an organisation shares a secret for a type. Their secrets
/// also find purged records, and need no index. In a private type, one empty list stands for all.
fn holder_lists<R: StateReader + ?Sized>(
    records: &RecordView<'_, R>,
    record_type: &Name,
    organisation: &Name,
) -> Result<Vec<Vec<Name>>, HoldingsError> {
    let Some(holdings) = records.private else { return Ok(Vec::new()) };
    if records.registry.privacy(record_type).is_some() {
        return Ok(vec![Vec::new()]);
    }

    let mut scopes = Scope::all(records.reader, record_type, organisation)?;
    scopes.retain(|scope| !matches!(holdings.has_secret(scope), Err(HoldingsError::Refused(_))));
    Ok(scopes.into_iter().map(|scope| scope.holders).collect())
}

fn held_privately(holders: &[Name]) -> Objection {
    let holders = holders.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
    let detail = format!(
        "it is private to {holders}; name these holders, or use force to publish it for good"
    );
    objection("held-privately", &detail, Vec::new())
}

fn is_active_public<R: StateReader + ?Sized>(
    records: &RecordView<'_, R>,
    id: &RecordId,
) -> Result<bool, HoldingsError> {
    let standing = records.public().standing(id)?;
    Ok(standing.is_some_and(|(_, is_cancelled)| !is_cancelled))
}

fn is_active_private<R: StateReader + ?Sized>(
    records: &RecordView<'_, R>,
    id: &RecordId,
) -> Result<bool, HoldingsError> {
    let namesakes = records.namesakes(id)?;
    Ok(namesakes.iter().any(|record| record.id == *id && record.last.standing == Standing::Active))
}

//! Objects to a new key that the rules allow, but that looks damaged, or like another. The
//! comparison of keyed rows calls it.

use super::{new_keys::NewKeys, request::Request, verdicts::objection};
use crate::{
    advice::RecordView,
    keyed::{Comparison, RecordId, Verdict},
    private_keyed::{HoldingsError, Standing},
    registry::KeyRules,
    rows::Objection,
    state::StateReader,
};

/// Checks the keys of one request.
pub(super) struct KeyGuard {
    /// The new keys of earlier rows. `None` if the request accepts suspicious keys.
    new_keys: Option<NewKeys>,
}

impl KeyGuard {
    pub fn new(request: &Request<'_>, rules: &KeyRules) -> Self {
        let new_keys = if request.checks_keys() { Some(NewKeys::new(rules)) } else { None };
        Self { new_keys }
    }

    /// Objects to a new row whose key looks damaged, or like that of a record or an earlier row.
    pub fn check_new<R: StateReader + ?Sized>(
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

//! The records whose keys a holder cannot tell.

use minidlt_protocol::{
    keyed::Moment,
    private::ContentId,
    private_keyed::{HoldingsError, Location, MAX_LOOKBACK, Scope, Standing, TagEntry, TagTable},
    state::StateReader,
    types::Name,
};

/// The last entry of a record that an organisation has held, unless it has one of those revisions.
pub fn wholly_missing(
    state: &dyn StateReader,
    organisation: &Name,
    record_type: &Name,
    location: Location,
    is_awaited: impl Fn(&ContentId) -> Result<bool, HoldingsError>,
) -> Result<Option<TagEntry>, HoldingsError> {
    let scope = Scope { record_type: record_type.clone(), holders: location.first_holders };
    let table = TagTable::at(state, Moment::LATEST);
    let tag = Some(&location.tag);
    let Some(last) = table.last(&scope, tag)?.filter(|last| last.standing != Standing::Purged)
    else {
        return Ok(None);
    };
    let mut has_held = scope.holders.contains(organisation);
    for revision in (1..=last.revision).rev().take(MAX_LOOKBACK as usize) {
        let entry = table.get(&scope, tag, revision)?;
        let Some(entry) = entry.filter(|entry| entry.holders_in(&scope).contains(organisation))
        else {
            continue;
        };
        has_held = true;
        if !is_awaited(&entry.content())? {
            return Ok(None);
        }
    }
    Ok(has_held.then_some(last))
}

//! The first stage of a load. The ledger knows a private record by a tag, which derives from its
//! key and a secret of its holders. So a new set of holders needs a secret before its first row.

use std::{collections::BTreeMap, mem};

use futures_util::{StreamExt as _, stream};
use minidlt_core::types::Name;
use minidlt_rules::private_keyed::TagSecret;

use super::Load;
use crate::{
    error::Result,
    host::Host,
    private::{agree_on_secret, with_tag},
    sheet::Change,
};

/// A secret that this load has sent. It counts only if no other came first.
pub(super) struct NewSecret {
    holders: Vec<Name>,
    secret: TagSecret,
}

/// Commits a secret for each set of holders that lacks one. If holders do not take theirs, their
/// rows are set aside.
pub(super) async fn commit_missing<H: Host, T>(
    load: &Load<'_, H>,
    commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
) -> Result<Vec<NewSecret>, H::Error> {
    let holder_sets = mem::take(&mut load.backlog.borrow_mut().plan.without_secret);
    let agree = async |holders: Vec<Name>| {
        let outcome =
            agree_on_secret(load.host, (&load.sheet.record_type, &holders), &commit).await;
        match outcome {
            Ok(secret) => Ok(secret.map(|secret| NewSecret { holders, secret })),
            Err(error) => load.set_aside(&holders, error).map(|()| None),
        }
    };

    let outcomes: Vec<_> =
        stream::iter(holder_sets).map(&agree).buffer_unordered(H::PRIVATE_AT_ONCE).collect().await;
    outcomes.into_iter().filter_map(Result::transpose).collect()
}

/// Uses each secret for the kept changes of its holders, if the node gives one of their rows the
/// same tag and fields. That saves comparing the others again.
pub(super) async fn adopt<H: Host>(
    load: &Load<'_, H>,
    secrets: Vec<NewSecret>,
) -> Result<(), H::Error> {
    let mut samples = BTreeMap::new();
    for NewSecret { holders, secret } in secrets {
        if let Some(row) = load.backlog.borrow().first_kept_creation(&holders) {
            samples.insert(row, secret);
        }
    }
    if samples.is_empty() {
        return Ok(());
    }

    let rows = load.rows_among(&samples)?;
    let verdicts = load.sheet.compare(load.host, &rows).await?;

    let mut backlog = load.backlog.borrow_mut();
    for (row, verdict) in rows.iter().zip(verdicts) {
        if let Some(secret) = samples.remove(&row.number)
            && let Some(change) = backlog.plan.kept.get(row)
            && let Some(change) = with_tag(change, &secret, &load.sheet.options.rules)
            && verdict.private.as_ref() == Some(&change.private)
        {
            backlog.secrets.insert(change.private.holders, secret);
        }
    }
    Ok(())
}

//! The private records of a whole transaction.

use std::time::Duration;

use minidlt_protocol::{limits::MAX_BATCH_RECORDS, private::check_root, types::Hash};
use minidlt_wire::{ContentsQuery, Gaps, HeldContents, WithGaps};

use crate::{
    error::ClientError,
    transport::{node::NodeClient, url::with_query},
};

const PAGE_TIME: Duration = Duration::from_secs(30);

impl NodeClient {
    /// The contents for whose private ids `root_of` has a root, checked against it.
    pub async fn private_contents(
        &self,
        transaction: &Hash,
        with_before: bool,
        root_of: impl Fn(&Hash) -> Option<Hash>,
    ) -> Result<HeldContents, ClientError> {
        Ok(self.private_contents_with_gaps(transaction, with_before, root_of).await?.answer)
    }

    pub async fn private_contents_with_gaps(
        &self,
        transaction: &Hash,
        with_before: bool,
        root_of: impl Fn(&Hash) -> Option<Hash>,
    ) -> Result<WithGaps<HeldContents>, ClientError> {
        let mut gaps = Gaps::default();
        let mut all = HeldContents { next: Some(0), ..HeldContents::default() };
        while let Some(from) = all.next {
            let query = ContentsQuery { from: Some(from), before: Some(with_before) };
            let path = with_query(&format!("/v1/transactions/{transaction}/contents"), &query);
            let page: WithGaps<HeldContents> =
                self.within(PAGE_TIME, self.get_with_gaps(&path)).await?;
            gaps.merge(page.gaps);
            let mut page = page.answer;
            if page.next.is_some_and(|next| next <= from || next >= MAX_BATCH_RECORDS)
                || all.records.len() > from
            {
                return Err(self.unexpected("pages of private records that do not end"));
            }
            for held in page.records {
                let (id, Some(root)) = (held.private_id, root_of(&held.private_id)) else {
                    continue;
                };
                check_root(&root, &held.content).map_err(|_| {
                    self.unexpected(&format!("content that does not match private record {id}"))
                })?;
                all.upgraded_from.extend(page.upgraded_from.remove_entry(&id));
                all.records.push(held);
            }
            all.next = page.next;
            all.lacking = all.lacking.saturating_add(page.lacking);
        }
        Ok(WithGaps::new(all, gaps))
    }
}

//! Reads the stored contents back, so that damage is found while other copies still exist.

use std::sync::Arc;

use minidlt_protocol::private::ContentId;

use super::{Vault, VaultError};

/// So many contents and attachments are read at a time.
const PAGE: usize = 64;

#[derive(Debug, Default)]
pub struct ScrubReport {
    pub checked: u64,
    /// They count as lacking from now on.
    pub damaged: u64,
    /// Where the next page begins. `None` at the end.
    pub next: Option<ContentId>,
}

impl Vault {
    pub fn scrub_page(
        self: &Arc<Self>,
        after: Option<&ContentId>,
    ) -> Result<ScrubReport, VaultError> {
        let page = self.held(after, PAGE)?;
        let mut report =
            ScrubReport { next: page.get(PAGE - 1).copied(), ..ScrubReport::default() };
        for id in &page {
            report.checked += 1;
            // One that was purged meanwhile is not lacking.
            if !self.is_intact(id)? && self.is_lacking(id)? {
                report.damaged += 1;
            }
        }
        Ok(report)
    }

    /// Reads all pages. `progress` is told how many percent have been read.
    pub fn scrub(
        self: &Arc<Self>,
        mut progress: impl FnMut(u64),
    ) -> Result<ScrubReport, VaultError> {
        let mut total = ScrubReport::default();
        loop {
            let page = self.scrub_page(total.next.as_ref())?;
            total.checked += page.checked;
            total.damaged += page.damaged;
            total.next = page.next;
            let Some(next) = total.next else { return Ok(total) };
            // Ids are hashes, so the first byte tells how far the pass has come.
            progress(u64::from(next.record.as_bytes()[0]) * 100 / 256);
        }
    }
}

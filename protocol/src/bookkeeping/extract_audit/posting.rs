//! Posts an audited extract to the node's balances, in the order of the decisions. This is where an
//! auditor notices an overdraft, a false release and a false root of balances.

use super::{ExtractAuditor, PostableExtract};
use crate::{
    bookkeeping::{
        extract::ExtractPosting,
        recomputation::have_same_effect,
        restating::note_skipped_root,
        rows::{AccountsRow, NumberSet, Stage},
        view::DifferenceKind,
    },
    books::BalanceTree,
    decision::ExtractRoots,
    restatement::Replacement,
    state::StateError,
    types::Hash,
};

impl ExtractAuditor<'_, '_> {
    /// Posts an extract and checks the resulting balances, unless an earlier extract of its
    /// accounts is not posted yet. Returns the extract's new stage.
    pub(super) fn post(
        &mut self,
        roots: &ExtractRoots,
        postable: PostableExtract,
        replacement: Option<Replacement>,
    ) -> Result<Stage, StateError> {
        let ExtractRoots { book, organisation, .. } = roots;
        let first_unposted = NumberSet::unposted(book, organisation).first(self.rows)?;
        if first_unposted.is_some_and(|number| number < self.number) {
            return Ok(Stage::Queued);
        }

        // If the balances include a later restatement, the keeper made this decision with other
        // books. Then only the restatement can be at fault.
        let entry = self.committed.entry;
        let latest = self.track_replacement(roots, replacement)?;
        let later_restatement = latest.filter(|replacement| replacement.number > self.number);
        let source = later_restatement.map_or(entry, |replacement| replacement.entry);

        // A release frees what the books show as reserved, whatever the keeper has stated.
        let PostableExtract { mut extract, secret } = postable;
        if let Some(release) = self.committed.decision.restatement() {
            let due = self.books.released_by(&release)?.extract(book, organisation, self.keeper());
            if !have_same_effect(&due, &extract) {
                self.report(source, roots, DifferenceKind::Movements);
            }
            extract = due;
        }

        let posting = ExtractPosting {
            book,
            organisation,
            extract,
            secret,
            decision: self.number,
            moment: entry.moment(),
            rules: self.rules,
        };
        let outcome = self.books.post(posting, &mut self.rows.writes)?;
        self.update.opened.extend(outcome.opened);
        if outcome.breaks_rules {
            self.report(source, roots, DifferenceKind::Rules);
        }

        // A release states no root of balances.
        if self.is_release() || outcome.root == roots.balances {
            return Ok(Stage::Posted);
        }
        if later_restatement.is_some() {
            note_skipped_root(self.rows, book, organisation, entry.height)?;
            return Ok(Stage::RootSkipped);
        }
        if !outcome.breaks_rules {
            self.report(entry, roots, DifferenceKind::Balances);
        }
        Ok(Stage::Posted)
    }

    /// Stores and returns the latest of the replacements that are posted to these accounts.
    fn track_replacement(
        &mut self,
        roots: &ExtractRoots,
        replacement: Option<Replacement>,
    ) -> Result<Option<Replacement>, StateError> {
        let key = AccountsRow::key(&roots.book, &roots.organisation);
        self.rows.change(key, |accounts: &mut AccountsRow| {
            if let Some(new) = replacement
                && accounts.replacement.is_none_or(|old| old.number <= new.number)
            {
                accounts.replacement = Some(new);
            }
            accounts.replacement
        })
    }

    /// Stores the keeper's root of balances for these accounts, and returns whether it repeats the
    /// previous root.
    pub(super) fn track_repeated_root(
        &mut self,
        roots: &ExtractRoots,
        extract_id: &Hash,
    ) -> Result<bool, StateError> {
        // Only the first visit can see the previous root.
        if let Some(progress) = self.before.extracts.get(extract_id) {
            return Ok(progress.repeats_root);
        }
        if self.is_release() {
            return Ok(false);
        }

        let ExtractRoots { book, organisation, balances, .. } = roots;
        let key = AccountsRow::key(book, organisation);
        let mut previous_root =
            self.rows.change(key, |accounts: &mut AccountsRow| accounts.root.replace(*balances))?;
        if previous_root.is_none() {
            previous_root = BalanceTree { reader: self.books.books, book, organisation }.root()?;
        }
        Ok(previous_root == Some(*balances))
    }

    /// Returns whether the current rules let a keeper mark accounts as unchanged.
    pub(super) fn allows_marks(&self) -> bool {
        self.books.registry.rules.has_restatements()
    }
}

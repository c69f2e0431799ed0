//! The keepers' decisions on the transactions that wait for them.

use std::collections::BTreeSet;

use minidlt_logic::stores::{New, VaultStore as _};
use minidlt_protocol::{
    bookkeeping::{DecisionDraft, KeeperChecks, WaitingGroups},
    decision::Basis,
    private::ContentId,
    transaction::Operation,
    types::{Identity, Name},
};

use super::{
    Network,
    signing::{Draft, Submission},
};
use crate::{
    error::{Error, Result},
    meter::{self, Stage},
};

impl Network {
    pub(super) fn decide_all(&mut self) -> Result<()> {
        let registry = self.chain.registry.clone();
        let waiting =
            self.mempool.undecided().filter_map(|transaction| transaction.keeper(&registry));
        for keeper in waiting.into_iter().collect::<BTreeSet<_>>() {
            if let Some(draft) = self.draft_decision(keeper)? {
                let sent = self.send_decision(&self.node_of(keeper)?.identity.clone(), draft);
                sent.map_err(|error| {
                    Error::fault(format!("the decision of an honest keeper: {error}"))
                })?;
            }
        }
        Ok(())
    }

    /// What an honest keeper would decide if nothing else arrived. So it does not wait for the rest
    /// of a group.
    pub fn draft_decision(&self, keeper: &Name) -> Result<Option<DecisionDraft>> {
        let _stage = meter::enter(Stage::Keeper);
        let Ok(node) = self.node_of(keeper) else { return Ok(None) };
        let waiting = self.mempool.undecided().map(|shared| &***shared);
        let waiting: Vec<_> =
            waiting.filter(|transaction| transaction.check_time(self.now).is_ok()).collect();
        let basis = Basis::read(&*self.chain.state, keeper)?;
        let contents = node.vault.view(keeper);
        let has_passed = |id: &_| node.vault.checks().has_passed(id, &self.chain.registry);
        let checks = KeeperChecks::new(&basis, &contents, &has_passed);
        let round = node.bookkeeping(&self.chain, |books| {
            if node.is_honest {
                let mut groups = WaitingGroups::default();
                groups.update(waiting.iter().copied(), books, self.now)?;
                books.decide_checked(&node.identity, waiting, &groups, self.now, &checks)
            } else {
                books.decide(&node.identity, waiting, self.now)
            }
        });
        Ok(round?.draft)
    }

    fn send_decision(&mut self, author: &Identity, draft: DecisionDraft) -> Result<()> {
        let keeper = &author.organisation;
        let submission = self.sign_decision(author, draft)?;
        self.mempool.set_basis(keeper.clone(), Basis::read(&*self.chain.state, keeper)?);
        Ok(self.mempool.insert(self.verify(&submission)?, self.now)?)
    }

    /// Also stores its extracts at the author's node.
    pub fn sign_decision(
        &mut self,
        author: &Identity,
        DecisionDraft { decision, extracts }: DecisionDraft,
    ) -> Result<Submission> {
        let keeper = &author.organisation;
        let draft =
            Draft { contents: extracts, ..Operation::Decide(decision.clone().into()).into() };
        let lifetime_millis = draft.lifetime_millis;
        let submission = self.sign(author, draft)?;
        let _stage = meter::enter(Stage::Keeper);
        if let Some(node) = self.nodes.get(keeper) {
            for ((record, private), extract) in
                decision.records(submission.id, keeper).zip(submission.contents.clone())
            {
                let id = ContentId { record, root: private.root };
                let expires = self.now.plus_millis(lifetime_millis);
                node.vault.keep(&[New { id, by: keeper.clone(), expires, content: extract }])?;
            }
        }
        Ok(submission)
    }
}

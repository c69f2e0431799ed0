//! Shows forgeries to each stage alone, in a copy of the world. Otherwise the first refusal would
//! hide all later checks.

mod changes;
mod edits;
mod races;

use minidlt_logic::intake::Arrival;
use minidlt_protocol::types::Name;
use minidlt_sandbox::{Draft, Error, Network, Result, Submission};

use crate::{
    history::CustodyAction,
    model::{Member, Model, Org, Role},
    violation::{Promise, Violation},
    world::{World, people_except, unless_refused},
};

pub fn check(action: &CustodyAction, world: &World, model: &Model) -> Result<Option<Violation>> {
    let mut trial = Trial { world: world.clone(), model, overlooked: vec![] };
    // Or it could commit something of which the model knows nothing.
    trial.world.network.mempool = Default::default();
    unless_refused(match action {
        CustodyAction::ForgeEdit { author, row } => trial.forge_edit(*author, row),
        CustodyAction::ForgeChanges(item) => {
            item.find(model).map_or(Ok(()), |item| trial.forge_changes(item))
        }
        _ => Ok(()),
    })?;
    Ok(trial
        .overlooked
        .first()
        .map(|flaw| Promise::Consent.violation("a forgery is not refused properly", flaw)))
}

struct Trial<'a> {
    world: World,
    model: &'a Model,
    overlooked: Vec<String>,
}

impl Trial<'_> {
    /// Undoes all that an attempt does. A refusal means that it does not apply.
    fn attempt(&mut self, work: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        let before = self.world.network.clone();
        let result = work(self);
        self.world.network = before;
        unless_refused(result).map(drop)
    }

    /// With the signatures of all people whom it needs.
    fn sign(&mut self, author: Member, draft: Draft) -> Result<Submission> {
        let mut submission = self.world.network.sign(&author.identity(), draft)?;
        self.world.network.endorse(&mut submission, &people_except(&Default::default()))?;
        Ok(submission)
    }

    fn commit(&mut self, author: Member, draft: Draft) -> Result<()> {
        let submission = self.sign(author, draft)?;
        self.world.commit(&submission)
    }

    /// What the honest nodes of these holders answer when they are asked to endorse it.
    fn answers(
        &mut self,
        author: Member,
        draft: Draft,
        holders: &[Name],
    ) -> Result<Vec<(Name, Result<()>)>> {
        let network = &mut self.world.network;
        let submission = network.sign(&author.identity(), draft)?;
        // No holder is asked about what does not verify.
        let Ok(transaction) = network.verify(&submission) else { return Ok(vec![]) };

        let members = holders.iter().filter(|holder| network.chain.registry.is_active(holder));
        let answers = members.filter_map(|holder| {
            let node = network
                .node_of(holder)
                .ok()
                .filter(|node| node.is_honest && network.is_connected(node))?;
            let contents = submission.private_contents();
            let arrival = Arrival { transaction: transaction.clone(), contents };
            Some((holder.clone(), node.clone().hold(arrival, &network.chain, network.now)))
        });
        Ok(answers.collect())
    }

    fn show_holders(
        &mut self,
        flaw: &str,
        author: Member,
        draft: Draft,
        holders: &[Name],
    ) -> Result<()> {
        for (holder, answer) in self.answers(author, draft, holders)? {
            self.require_refusal(answer, format!("{holder} endorses {flaw}"))?;
        }
        Ok(())
    }

    /// A refusal can tell what a record says, and a share gives it away. So the author's own node
    /// must refuse both from a user who may not read private records.
    fn show_as_excluded(&mut self, what: &str, author: Org, draft: Draft) -> Result<()> {
        let clerk = author.member(Role::Submitter);
        let submission = self.sign(clerk, draft)?;

        let transaction = self.world.network.verify(&submission)?;
        let admit = |network: &Network| {
            let node = network.nodes.get(&author.name()).filter(|node| node.is_honest);
            let node = node.ok_or_else(|| Error::refusal("not-found", "it has no honest node"))?;
            let contents = submission.private_contents();
            let arrival = Arrival { transaction: transaction.clone(), contents };
            node.admit(&clerk.identity(), arrival, &network.chain, network.now)
        };

        // Nothing else may be wrong with it.
        admit(&self.world.network)?;
        self.world.exclude_clerks()?;
        let result = admit(&self.world.network);
        self.require_refusal(result, format!("{author} takes {what} from one who may not read"))
    }

    /// Commits it with the help of all peers, and returns its result.
    fn force(&mut self, author: Member, draft: Draft) -> Result<Result<()>> {
        let submission = self.sign(author, draft)?;
        let mut network = self.world.network.clone();
        network.nodes.values_mut().for_each(|node| node.is_honest = false);
        let gateway = network.node_of(&author.organisation.name())?.identity.clone();
        let endorsed = network.collect(&gateway, &network.verify(&submission)?, None)?;
        network.chain.append(vec![endorsed], network.chain.registry.rules, network.now)?;
        Ok(network.result_of(&submission.id))
    }

    fn show_validators(&mut self, flaw: &str, author: Member, draft: Draft) -> Result<()> {
        let result = self.force(author, draft).and_then(|result| result);
        self.require_refusal(result, format!("{flaw} takes effect"))
    }

    fn require_refusal(&mut self, result: Result<()>, otherwise: String) -> Result<()> {
        self.overlooked.extend(unless_refused(result)?.map(|()| otherwise));
        Ok(())
    }
}

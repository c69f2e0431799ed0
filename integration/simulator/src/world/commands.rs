//! Signs and sends operations that are given as JSON.

use minidlt_protocol::{
    crypto::PublicKey,
    transaction::{Endorsement, statement_of},
    types::Identity,
};
use minidlt_sandbox::{Result, Submission};

use super::{World, absent};
use crate::{
    history::{Command, Commands, Delivery},
    model::Org,
};

impl World {
    /// The result is that of the last one.
    pub(super) fn send_commands(
        &mut self,
        Commands { commands, delivery }: &Commands,
    ) -> Result<()> {
        let submissions = commands
            .iter()
            .map(|command| self.sign_command(command))
            .collect::<Result<Vec<_>>>()?;
        let last = submissions.last().ok_or_else(|| absent("command"))?.id;
        let mut submit_all =
            || submissions.iter().try_for_each(|submission| self.network.submit(submission));
        let sent = match delivery {
            Delivery::NextBlock => return submit_all(),
            Delivery::Gateway => submit_all(),
            Delivery::OneBlock => self.commit_directly(&submissions, submissions.len()),
            Delivery::SeparateBlocks => self.commit_directly(&submissions, 1),
        };
        self.network.settle()?;
        sent?;
        self.last_commit = Some(last);
        self.network.result_of(&last)
    }

    fn commit_directly(&mut self, submissions: &[Submission], per_block: usize) -> Result<()> {
        let verified = submissions
            .iter()
            .map(|submission| self.network.verify(submission))
            .collect::<Result<Vec<_>>>()?;
        let rules = self.network.chain.registry.rules;
        verified
            .chunks(per_block)
            .try_for_each(|block| self.network.commit_block(block.to_vec(), rules))
    }

    fn sign_command(&mut self, command: &Command) -> Result<Submission> {
        let operation = self.complete(&command.operation)?;
        let (author, key) = self.signer(&command.author, command)?;
        let mut submission = self.network.sign_with(&author, &key, operation.into())?;
        for volunteer in &command.volunteers {
            let (endorser, key) = self.signer(volunteer, command)?;
            let statement = statement_of(&self.network.chain.network, &submission.transaction.body);
            let signature = self.network.keyring.get(&key)?.sign(&statement);
            submission.transaction.endorsements.push(Endorsement { endorser, signature });
        }
        let refuses = |user: &Identity| {
            Org::of(user.organisation.as_str()).is_some_and(|own| command.refusing.contains(&own))
        };
        let mut willing: Vec<_> = self
            .network
            .chain
            .registry
            .users
            .keys()
            .filter(|user| !refuses(user))
            .cloned()
            .collect();
        willing.sort_by_key(|user| user.name.as_str() == "admin");
        self.network.endorse(&mut submission, &willing)?;
        Ok(submission)
    }

    fn signer(&mut self, name: &str, command: &Command) -> Result<(Identity, PublicKey)> {
        let identity = name.parse().map_err(|_| absent("member"))?;
        let registry = &self.network.chain.registry;
        let of_node = registry.nodes.get(&identity).map(|node| node.public_key);
        match registry.users.get(&identity).map(|user| user.public_key).or(of_node) {
            Some(current) if !command.first_keys => Ok((identity, current)),
            _ => Ok((identity, self.network.keyring.generate(name)?)),
        }
    }
}

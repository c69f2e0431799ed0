//! Promise 2, for all that is not a payment: each change has the signatures that the manual
//! demands, and suspended members and replaced keys sign nothing.

mod contracts;
mod directory;
mod permissions;

use std::{collections::BTreeSet, sync::Arc};

use minidlt_protocol::{
    crypto::{PublicKey, Signature, Statement},
    genesis::Predecessor,
    registry::Registry,
    transaction::{Effect, Transaction},
    types::Height,
};
use minidlt_sandbox::Result;
use openssl::x509::X509;
use serde_json::{Value, json};

use self::{
    contracts::Contracts,
    directory::{Directory, Signer, identity, organisation_of, subject, text, variant},
    permissions::{Signatures, Verdict, require},
};
use crate::{
    history::listed,
    model::changes,
    violation::{Promise::Consent, Violation},
    world::{World, convert},
};

#[derive(Clone, Default)]
pub struct Authority {
    directory: Arc<Directory>,
    contracts: Contracts,
    /// Each entry with a revision that a change has replaced.
    replaced: BTreeSet<String>,
    height: Height,
    recoveries: usize,
}

/// A transaction that took effect.
struct Case<'a> {
    transaction: &'a Transaction,
    /// Null for edits and decisions, which other checkers read.
    operation: Value,
    before_block: &'a Directory,
    world: &'a World,
}

impl Authority {
    /// Reads the blocks since the last call.
    pub fn check(&mut self, world: &World) -> Result<Option<Violation>> {
        let chain = &world.network.chain;
        if self.directory.signers.is_empty() {
            self.directory = Directory::new(&json!(chain.lineage.founding())).into();
        }
        let before = self.directory.clone();
        if let Some(predecessor) =
            chain.genesis.continued().filter(|_| self.recoveries < chain.genesis.depth())
            && let Err(summary) = self.recover(predecessor)
        {
            return Ok(Some(Consent.violation(summary, "in a recovery genesis")));
        }
        for block in chain.blocks_after(std::mem::replace(&mut self.height, chain.head.height)) {
            let before_block = &self.directory.clone();
            for (transaction, _) in
                block.transactions.iter().zip(&block.results).filter(|(_, result)| result.is_ok())
            {
                let operation = match transaction.effect {
                    Effect::Revise { .. } | Effect::Decide(_) => Value::Null,
                    _ => json!(transaction.body()?.operation),
                };
                let case = Case { transaction, operation, before_block, world };
                if let Err(summary) = case.check_keys().and_then(|()| self.judge(&case)) {
                    let detail = format!(
                        "signed by {} in block {}",
                        listed(transaction.signed_by()),
                        block.header.height
                    );
                    return Ok(Some(Consent.violation(summary, detail)));
                }
            }
        }
        Ok(if Arc::ptr_eq(&before, &self.directory) { None } else { self.compare(&chain.registry) })
    }

    fn recover(&mut self, predecessor: &Predecessor) -> Verdict {
        self.recoveries += 1;
        let signers: Vec<_> =
            predecessor.signatures.iter().map(|consent| consent.user.to_string()).collect();
        let approves = |policy| self.directory.approves(policy, &signers);
        let is_approved =
            approves("organisations") && (predecessor.without.is_empty() || approves("orderers"));
        for node in &predecessor.without {
            let change = json!({"node": node, "standing": "suspended"});
            Arc::make_mut(&mut self.directory).apply("change_node", &change);
        }
        require(is_approved, "a policy of the network is not met")
    }

    fn judge(&mut self, case: &Case<'_>) -> Verdict {
        let Case { transaction, before_block, .. } = *case;
        let all: Vec<_> = transaction.signed_by().map(ToString::to_string).collect();
        let of_record = Signatures { directory: before_block, author: &all[0], signers: &all };
        if matches!(transaction.effect, Effect::Records { .. } | Effect::Revise { .. }) {
            of_record.author_has(&["submitter"])?;
        }
        if transaction.has_documents() {
            of_record.confirm_documents()?;
        }
        let Some((group, content)) = variant(&case.operation) else { return Ok(()) };
        // For all but records, the earlier transactions of the block count, too.
        let directory = &self.directory.clone();
        let signers = &all
            .iter()
            .filter(|signer| directory.key(signer) == before_block.key(signer))
            .cloned()
            .collect::<Vec<_>>();
        let signatures = Signatures { directory, signers, ..of_record };
        let has_author =
            require(signers.contains(&all[0]), "a key signs after its block has ended it");
        match (group, variant(content)) {
            ("record", _) => of_record.permit_records(content),
            ("evidence", Some((_, statements))) => case.check_evidence(statements),
            ("invoke", _) => has_author.and(self.contracts.permit_call(content, &signatures)),
            ("contract", Some((kind, change))) => has_author.and(self.contracts.change(
                kind,
                change,
                transaction.id.to_string(),
                &signatures,
            )),
            ("change", _) => changes::parts(content).into_iter().try_for_each(|(kind, change)| {
                has_author?;
                signatures.permit_change(kind, change)?;
                case.check_request(kind, change, directory)?;
                Arc::make_mut(&mut self.directory).apply(kind, change);
                self.note_revision(kind, change)
            }),
            _ => Ok(()),
        }
    }

    /// Of two changes of an entry, the first wins. Only the suspension of a user is never outdated.
    fn note_revision(&mut self, kind: &str, change: &Value) -> Verdict {
        let request = change.get("request").unwrap_or(change);
        let entry = match (subject(change), change["name"].as_str()) {
            (None, Some(name)) if kind.starts_with("set_") => format!("{kind} {name}"),
            _ if request["revision"].is_null() => return Ok(()),
            (Some(member), _) => member,
            _ => request.get("admin").unwrap_or(request)["organisation"].to_string(),
        };
        let is_first = self.replaced.insert(format!("{entry} {}", request["revision"]));
        let suspends = kind == "change_user" && change["standing"] == "suspended";
        require(is_first || suspends, "a change replaces another revision than its signers saw")
    }

    fn compare(&self, registry: &Registry) -> Option<Violation> {
        let directory = &self.directory;
        let users = registry.users.values().map(|user| json!(user));
        let mut keys = BTreeSet::new();
        users.chain(registry.nodes.values().map(|node| json!(node))).find_map(|entry| {
            let name = identity(&entry);
            let found = Signer::new(&entry);
            let is_same = |known: &Signer| {
                known.roles == found.roles
                    && known.standing == found.standing
                    && known.keys.ends_with(&found.keys)
            };
            let has_admin = directory
                .members_of(organisation_of(&name))
                .any(|user| directory.has_role(user, "admin"));
            let verdict = require(
                directory.signers.get(&name).is_some_and(is_same),
                "a member is not as it was signed",
            )
            .and(require(found.standing == "revoked" || has_admin, "an organisation has no admin"))
            .and(require(keys.insert(found.keys), "one key signs for two members"));
            verdict.err().map(|summary| Consent.violation(summary, name))
        })
    }
}

impl Case<'_> {
    fn check_keys(&self) -> Verdict {
        let transaction = self.transaction;
        let endorsements =
            transaction.endorsements.iter().map(|endorsement| &endorsement.signature);
        for (signer, signature) in
            transaction.signed_by().zip([&transaction.signature].into_iter().chain(endorsements))
        {
            let signer = signer.to_string();
            let key =
                self.before_block.key(&signer).ok_or("a suspended or revoked member signs")?;
            // Verifying is slow, so it is done only where the generator has a wrong key.
            if self.before_block.signers[&signer].keys.len() > 1 {
                require(
                    verifies(key, &transaction.statement(), signature),
                    "a replaced key signs",
                )?;
            }
        }
        Ok(())
    }

    fn is_signed_by(&self, signed: &Value, key: &str) -> bool {
        let parts = self
            .world
            .statement_in(signed)
            .ok()
            .zip(convert::<Signature>(&signed["signature"]).ok());
        parts.is_some_and(|(statement, signature)| verifies(key, &statement, &signature))
    }

    fn check_evidence(&self, statements: &Value) -> Verdict {
        let [first, second] = ["first", "second"].map(|which| &statements[which]);
        let accused = self
            .before_block
            .signers
            .get(&identity(first.get("voter").unwrap_or(&first["proposer"])));
        let mut keys = accused.into_iter().flat_map(|accused| &accused.keys);
        let has_signed_both =
            keys.any(|key| self.is_signed_by(first, key) && self.is_signed_by(second, key));
        require(first != second && has_signed_both, "an honest validator is accused")
    }

    /// The signature inside a change.
    fn check_request(&self, kind: &str, change: &Value, directory: &Directory) -> Verdict {
        let request = &change["request"];
        match kind {
            "join" => {
                let key =
                    &request[if request["moves"] == true { "recovery_key" } else { "admin_key" }];
                require(self.is_signed_by(change, text(key)), "a member has not signed its request")
            }
            "replace_admin" => {
                let organisation =
                    directory.organisations.get(text(&request["admin"]["organisation"]));
                let is_issued =
                    organisation.and_then(|own| has_issued(&own.ca, text(&change["certificate"])));
                require(is_issued == Some(true), "an admin is replaced without its CA")
            }
            _ => Ok(()),
        }
    }
}

fn verifies(key: &str, statement: &Statement<'_>, signature: &Signature) -> bool {
    convert::<PublicKey>(key).is_ok_and(|key| key.verify(statement, signature).is_ok())
}

fn has_issued(authority: &str, certificate: &str) -> Option<bool> {
    let key = X509::from_pem(authority.as_bytes()).ok()?.public_key().ok()?;
    X509::from_pem(certificate.as_bytes()).ok()?.verify(&key).ok()
}

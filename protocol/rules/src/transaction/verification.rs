//! Verifies a transaction's signatures, and keeps the keys by which they held.

use super::{
    Effect, Endorsement, Refusal, SignedTransaction, Transaction, TransactionBytes, signed,
};
use crate::registry::Registry;
use minidlt_core::{
    crypto::{self, Claim, PublicKey, Statement},
    types::Identity,
    verified::Verified,
};

impl Transaction {
    /// Verifies the signatures inside the operation.
    pub fn verify_effect(&self, registry: &Registry) -> Result<(), Refusal> {
        match &self.effect {
            Effect::Evidence(accusation) => Ok(accusation.verify(registry)?),
            _ => Ok(()),
        }
    }

    /// Verifies all signatures, and checks the records, the schema and the module. Only this and
    /// [`Self::endorsed`] make a `Verified<Transaction>`.
    pub fn verify(self, registry: &Registry) -> Result<Verified<Self>, Refusal> {
        let keys = self.verify_all_signatures(registry)?;
        self.verified(keys, registry)
    }

    /// Verifies several transactions, with the same results as [`Self::verify`]. The signatures are
    /// checked together, which is faster for Ed25519.
    pub fn verify_each(
        transactions: Vec<Self>,
        registry: &Registry,
    ) -> Vec<Result<Verified<Self>, Refusal>> {
        let keys: Vec<_> =
            transactions.iter().map(|transaction| transaction.signers_keys(registry)).collect();
        let signed = Self::are_signed(&transactions, &keys);
        let verify =
            |((transaction, keys), is_signed): ((Self, Result<Vec<PublicKey>, Refusal>), bool)| {
                match keys {
                    Ok(keys) if is_signed => {
                        transaction.verify_effect(registry)?;
                        transaction.verified(keys, registry)
                    }
                    // Verifying the transaction alone finds the reason for its refusal.
                    _ => transaction.verify(registry),
                }
            };
        transactions.into_iter().zip(keys).zip(signed).map(verify).collect()
    }

    /// Whether all signatures of each transaction hold. `keys` are those of its signers.
    fn are_signed(transactions: &[Self], keys: &[Result<Vec<PublicKey>, Refusal>]) -> Vec<bool> {
        let statements: Vec<Statement<'_>> = transactions.iter().map(Self::statement).collect();
        let mut claims = Vec::new();
        let mut owners = Vec::new();
        for (at, (transaction, keys)) in transactions.iter().zip(keys).enumerate() {
            let signatures =
                transaction.endorsements.iter().map(|endorsement| endorsement.signature);
            let signatures = [transaction.signature].into_iter().chain(signatures);
            for (key, signature) in keys.iter().flatten().zip(signatures) {
                claims.push(Claim { key: *key, statement: &statements[at], signature });
                owners.push(at);
            }
        }

        let mut signed = vec![true; transactions.len()];
        for (at, result) in owners.into_iter().zip(crypto::verify_each(&claims)) {
            signed[at] &= result.is_ok();
        }
        signed
    }

    /// The rest of [`Self::verify`], after the signatures were verified by these keys.
    fn verified(
        mut self,
        keys: Vec<PublicKey>,
        registry: &Registry,
    ) -> Result<Verified<Self>, Refusal> {
        self.keys = keys;
        self.accused = self.accused_key(registry)?;
        self.fits = self.check_records(registry)?;
        self.ambiguities = self.compile_own_checks()?;
        self.schema_taken_by = self.check_schema(registry)?;
        self.fits_by = registry.rules;
        self.moves_nothing = self.has_only_types_without_moves(registry);
        self.module = self.check_module(registry.rules)?;
        self.derive_edits(registry)?;

        #[expect(clippy::disallowed_methods, reason = "its signatures were checked just now")]
        let verified = Verified::new_unchecked(self);
        Ok(verified)
    }

    /// Returns a copy of a verified transaction with these endorsements instead of its own.
    /// Endorsements of inactive signers are dropped. Only new signatures are verified.
    pub fn endorsed(
        verified: &Verified<Self>,
        endorsements: &[Endorsement],
        registry: &Registry,
    ) -> Result<Verified<Self>, Refusal> {
        let before: Vec<_> =
            verified.endorsements.iter().zip(verified.keys.iter().skip(1)).collect();
        let mut all = Vec::new();
        let mut keys = verified.keys.iter().take(1).copied().collect::<Vec<_>>();

        for endorsement in endorsements {
            let Some(current) = registry.key_of(&endorsement.endorser) else { continue };
            keys.push(match before.iter().find(|(known, _)| *known == endorsement) {
                Some((_, key)) => **key,
                None => {
                    let held = current.verify(&verified.statement(), &endorsement.signature);
                    held.map_err(|reason| {
                        bad_endorsement(&endorsement.endorser, &reason.to_string())
                    })?;
                    current
                }
            });
            all.push(endorsement.clone());
        }

        let signed = SignedTransaction::new(
            signed::body_in(verified.bytes.as_slice()).to_vec(),
            verified.signature,
        );
        let bytes = TransactionBytes::from(&SignedTransaction { endorsements: all, ..signed });
        // Endorsements make it larger, so its form is checked again.
        let parsed = Self::parse(bytes, &verified.network)?;

        #[expect(
            clippy::disallowed_methods,
            reason = "its signatures were checked, each by the key that is kept here"
        )]
        let endorsed = Verified::new_unchecked(Self {
            keys,
            accused: verified.accused,
            moves_nothing: verified.moves_nothing,
            ..parsed.with_checks_of(verified, registry)
        });
        Ok(endorsed)
    }

    /// Reuses the results of the checks of `earlier`, if it has the same body and was checked by
    /// the same rules. Then only a changed type is checked again.
    pub fn with_checks_of(self, earlier: &Self, registry: &Registry) -> Self {
        if earlier.id != self.id || earlier.fits_by != registry.rules {
            return self;
        }

        let fits = earlier.fits.clone();
        let module = earlier.module.clone();
        let consent = earlier.consent.clone();
        let Self { fits_by, schema_taken_by, .. } = *earlier;
        Self {
            fits,
            module,
            consent,
            plan: earlier.plan.clone(),
            fits_by,
            schema_taken_by,
            ambiguities: earlier.ambiguities.clone(),
            ..self
        }
    }

    /// Verifies all signatures, and returns the keys. Does not repeat [`Self::check_rules`].
    pub fn verify_all_signatures(&self, registry: &Registry) -> Result<Vec<PublicKey>, Refusal> {
        let keys = self.signers_keys(registry)?;
        self.verify_signatures(&keys)?;
        self.verify_effect(registry)?;
        Ok(keys)
    }

    /// Verifies the signatures of the author and of the endorsers. `keys` are theirs, in this
    /// order.
    pub fn verify_signatures(&self, keys: &[PublicKey]) -> Result<(), Refusal> {
        let (author, endorsers) =
            keys.split_first().ok_or_else(|| Refusal::UnknownAuthor(self.author.clone()))?;
        let statement = self.statement();
        author.verify(&statement, &self.signature).map_err(Refusal::BadSignature)?;

        for (at, Endorsement { endorser, signature }) in self.endorsements.iter().enumerate() {
            let key = endorsers
                .get(at)
                .ok_or_else(|| bad_endorsement(endorser, "its key is not known"))?;
            key.verify(&statement, signature)
                .map_err(|reason| bad_endorsement(endorser, &reason.to_string()))?;
        }
        Ok(())
    }

    /// The public keys of the signers, the author's first. Never empty.
    fn signers_keys(&self, registry: &Registry) -> Result<Vec<PublicKey>, Refusal> {
        let endorsers = self.endorsements.iter().map(|Endorsement { endorser, .. }| {
            registry
                .key_of(endorser)
                .ok_or_else(|| bad_endorsement(endorser, "not enrolled, or not in good standing"))
        });
        [self.author_key(registry)].into_iter().chain(endorsers).collect()
    }

    /// Checks that no signer's key was replaced since [`Self::verify`]. Whoever replaces a key
    /// thereby withdraws the transactions signed with it that are not in a block yet. The same
    /// holds for the accused in evidence about a height whose validators may still change:
    /// otherwise, a node that verifies it later would judge it differently.
    pub fn check_keys(&self, registry: &Registry) -> Result<(), Refusal> {
        let keys = self.signers_keys(registry)?;
        if let Some((signer, _)) =
            self.signed_by().zip(keys.iter().zip(&self.keys)).find(|(_, (now, then))| now != then)
        {
            return Err(Refusal::KeyReplaced(signer.clone()));
        }

        match &self.effect {
            Effect::Evidence(accusation)
                if self.accused.is_some() && self.accused_key(registry)? != self.accused =>
            {
                Err(Refusal::KeyReplaced(accusation.subject.voter.clone()))
            }
            _ => Ok(()),
        }
    }

    /// For evidence, the key of the accused. Fails if it was not a validator.
    fn accused_key(&self, registry: &Registry) -> Result<Option<PublicKey>, Refusal> {
        match &self.effect {
            Effect::Evidence(accusation) => Ok(Some(accusation.voter_key(registry)?)),
            _ => Ok(None),
        }
    }
}

fn bad_endorsement(endorser: &Identity, reason: &str) -> Refusal {
    Refusal::BadEndorsement { endorser: endorser.clone(), reason: reason.to_owned() }
}

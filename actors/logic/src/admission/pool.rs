//! Whether a checked transaction enters the mempool. Blocks are committed while it is checked, so
//! the checks whose result a block can change are repeated.

use minidlt_protocol::{
    block::SharedTransaction,
    decision::Basis,
    endorsement::without_withdrawn,
    mempool::Mempool,
    private::PrivateRefused,
    registry::Registry,
    state::{StateError, StateReader},
    transaction::{Refusal, Transaction, TransactionBytes, id_of, open},
    types::{Hash, Name, Timestamp},
};

use super::CheckError;

/// What became of a submitted transaction that was not refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Admission {
    Admitted(Hash),
    /// All else is right. Its signatures need not be verified again.
    LacksEndorsements {
        transaction: SharedTransaction,
        /// The refusal, if they do not come.
        lack: Refusal,
    },
}

impl Admission {
    /// The transaction, if endorsements are to be collected for it.
    pub fn unendorsed(&self) -> Option<&SharedTransaction> {
        match self {
            Self::Admitted(_) => None,
            Self::LacksEndorsements { transaction, .. } => Some(transaction),
        }
    }

    /// The id, for those who collect no endorsements.
    pub fn admitted(self) -> Result<Hash, Refusal> {
        match self {
            Self::Admitted(id) => Ok(id),
            Self::LacksEndorsements { lack, .. } => Err(lack),
        }
    }
}

/// Runs the insertion of a transaction if its author can pay for its fuel.
pub type Charge<'a> =
    dyn Fn(&Transaction, &mut dyn FnMut() -> Result<(), Refusal>) -> Result<(), Refusal> + 'a;

/// A mempool, with the ledger and the time by which it is changed.
pub struct Pool<'a> {
    pub waiting: &'a mut Mempool,
    pub registry: &'a Registry,
    pub state: &'a dyn StateReader,
    pub now: Timestamp,
    pub charge: &'a Charge<'a>,
}

impl Pool<'_> {
    /// Admits a user's transaction, or hands it back if it lacks only endorsements. First removes
    /// the withdrawn ones that it does not need: anybody can add one to the transaction of another.
    pub fn submit(&mut self, transaction: &mut SharedTransaction) -> Result<Admission, CheckError> {
        *transaction = without_withdrawn(transaction.clone(), self.state, self.registry)?;

        match self.admit(transaction) {
            Err(CheckError::Refused(lack)) if lack.is_lack_of_endorsements() => {
                Ok(Admission::LacksEndorsements { transaction: transaction.clone(), lack })
            }
            result => result.map(|()| Admission::Admitted(transaction.id)),
        }
    }

    /// Admits a transaction as it is.
    pub fn admit(&mut self, transaction: &SharedTransaction) -> Result<(), CheckError> {
        // A waiting transaction may come again without its endorsements. They are not collected a
        // second time.
        if self.waiting.get(&transaction.id).is_some() {
            return Err(Refusal::AlreadyPending.into());
        }
        if let Some(refusal) = transaction.withdrawn(self.state, self.registry)? {
            return Err(refusal.into());
        }
        transaction.check_rules(self.registry)?;

        (self.charge)(transaction, &mut || self.waiting.insert(transaction.clone(), self.now))?;
        if transaction.decision().is_some() {
            self.follow_keeper(transaction.author.organisation.clone())?;
        }
        Ok(())
    }

    /// Tells the mempool what the next decision of a keeper must follow.
    pub(super) fn follow_keeper(&mut self, keeper: Name) -> Result<(), StateError> {
        let basis = Basis::read(self.state, &keeper)?;
        self.waiting.set_basis(keeper, basis);
        Ok(())
    }
}

/// Reports a transaction with a conflict as pending or committed, if it is. Only its block decides
/// it: told of a shortfall, for example, its author would sign the payment again.
pub fn recognise_resubmission(
    bytes: &TransactionBytes,
    refusal: &mut Refusal,
    waiting: &Mempool,
    is_committed: impl FnOnce(&Hash) -> bool,
) {
    if !is_conflict(refusal) {
        return;
    }
    let Ok((signed, body)) = open(bytes.as_slice()) else { return };

    let id = id_of(&body.network, &signed.body);
    if is_committed(&id) {
        *refusal = Refusal::AlreadyCommitted;
    } else if waiting.get(&id).is_some() {
        *refusal = Refusal::AlreadyPending;
    }
}

/// Whether the current state, which each block changes, may be the reason for a refusal.
fn is_conflict(refusal: &Refusal) -> bool {
    match refusal {
        Refusal::Edit(_) | Refusal::RetiredRules(_) | Refusal::AdoptionWaits(_) => true,
        Refusal::Private(private) => {
            matches!(private.cause(), PrivateRefused::Edit(_) | PrivateRefused::SecretTaken)
        }
        _ => false,
    }
}

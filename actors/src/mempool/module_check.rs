//! Refuses transactions with a module that does not compile, before they get into the pool or into
//! a block that this node votes for.

use std::sync::Arc;

use minidlt_protocol::{contract::ContractRefused, transaction::Refusal, types::Name};
use minidlt_services::quota::Budget;
use minidlt_storage::contracts::{Compiler, Guard, ModuleOrigin};

use crate::check_queue::CheckResults;

/// Limit: submitted modules that may wait to be compiled, a quarter of them from one organisation.
/// Beyond it: 429.
const MAX_WAITING: usize = 16;

/// The compiler, with a limit on what submitters can make it do. Cheap to clone.
#[derive(Clone)]
pub struct ModuleCheck {
    compiler: Compiler,
    waiting: Arc<Budget<Name>>,
}

impl ModuleCheck {
    pub fn new(compiler: Compiler) -> Self {
        Self { compiler, waiting: Arc::new(Budget::new(MAX_WAITING)) }
    }

    /// Refuses transactions with a module that does not compile. Other transactions pass at once.
    pub async fn check(self, mut checked: CheckResults, brought: ModuleOrigin) -> CheckResults {
        let mut answers = Vec::new();
        for (at, one) in checked.iter_mut().enumerate() {
            let Ok(transaction) = one else { continue };
            if transaction.module_bytes() == 0 {
                continue;
            }
            match self.place(&transaction.author.organisation, brought) {
                Ok(place) => {
                    answers.push((at, self.compiler.ask(transaction.clone(), brought, place)))
                }
                Err(refusal) => *one = Err(refusal),
            }
        }
        for (at, answer) in answers {
            // The thread answers every question. If it is gone, the process is ending.
            if let (Ok(Err(refused)), Some(one)) = (answer.await, checked.get_mut(at)) {
                *one = Err(ContractRefused::Module(refused).into());
            }
        }
        checked
    }

    /// Modules in a proposed block need no place: they are few.
    fn place(&self, organisation: &Name, brought: ModuleOrigin) -> Result<Option<Guard>, Refusal> {
        match brought {
            ModuleOrigin::InBlock => Ok(None),
            ModuleOrigin::Submitted => match self.waiting.take(organisation, 1) {
                Ok(place) => Ok(Some(Box::new(place))),
                Err(_) => Err(Refusal::MempoolFull("too many contracts wait to be compiled")),
            },
        }
    }
}

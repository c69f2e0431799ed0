//! Refuses transactions with a module that does not compile, before they get into the pool or into a block that this
//! node votes for.

use std::sync::Arc;

use minidlt_protocol::{contract::ContractRefused, transaction::Refusal, types::Name};
use minidlt_services::shares::Bound;
use minidlt_storage::contracts::{Brought, Compiler, Guard};

use crate::checking::Checked;

/// Submitted modules that may wait to be compiled, a quarter of them from one organisation. Beyond this, submitters
/// must try again later.
const MAX_WAITING: usize = 16;

/// The compiler, with a limit on what submitters can make it do. Cheap to clone.
#[derive(Clone)]
pub struct Compiling {
    compiler: Compiler,
    waiting: Arc<Bound<Name>>,
}

impl Compiling {
    pub fn new(compiler: Compiler) -> Self {
        Self { compiler, waiting: Arc::new(Bound::new(MAX_WAITING)) }
    }

    /// Refuses transactions with a module that does not compile. Other transactions pass at once.
    pub async fn check(self, mut checked: Checked, brought: Brought) -> Checked {
        let mut answers = Vec::new();
        for (at, one) in checked.iter_mut().enumerate() {
            let Ok(transaction) = one else { continue };
            if transaction.module_bytes() == 0 {
                continue;
            }
            match self.place(&transaction.author.organisation, brought) {
                Ok(place) => answers.push((at, self.compiler.ask(transaction.clone(), brought, place))),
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
    fn place(&self, organisation: &Name, brought: Brought) -> Result<Option<Guard>, Refusal> {
        match brought {
            Brought::InBlock => Ok(None),
            Brought::Submitted => match self.waiting.take(organisation, 1) {
                Ok(place) => Ok(Some(Box::new(place))),
                Err(_) => Err(Refusal::MempoolFull("too many contracts wait to be compiled")),
            },
        }
    }
}

//! What `app` and `demo` share: the examples, and the report of a folder's mistakes.

use std::{path::Path, sync::Arc};

use clap::ValueEnum as _;
use minidlt_application::{Application, Mistakes};
use minidlt_client::time::now;
use minidlt_protocol::registry::Registry;

use crate::{failure::Failure, say};

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Example {
    /// A farm, a mill, a bakery and a shop, with lots and shipments
    Food,
    /// A supplier, a buyer, two banks and a registry, with private invoices that are financed only
    /// once
    Invoices,
    /// A depository, a regulator and seven firms, who match and settle the sample trades in private
    Securities,
    /// The food chain with balances: nobody ships, mills or delivers more than they have
    MassBalance,
    /// Three companies and a clearing centre, with credit limits, freezes, value dates and netting
    /// in private
    Clearing,
    /// A supplier and a buyer, with e-invoices and a bank statement in XML
    EInvoices,
}

impl Example {
    /// Returns the name of the example's folder, which is also that of its network.
    pub fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().into()).unwrap_or_default()
    }
}

/// Prints each mistake. The failure only counts them.
pub fn report(mistakes: Mistakes) -> Failure {
    mistakes.iter().for_each(say::note);
    Failure::usage(mistakes)
}

/// Prints the warnings about a folder. Fails if it has mistakes.
pub fn conclude<T>(mistakes: Mistakes, result: Option<T>) -> Result<T, Failure> {
    mistakes.warnings().for_each(say::warn);
    mistakes.or(result).map_err(report)
}

/// Validates a folder, and returns the registry with which its own network would begin.
pub fn first_registry(folder: &Path) -> Result<Arc<Registry>, Failure> {
    let mut mistakes = Mistakes::default();
    let application = Application::read(folder, &mut mistakes);
    let network = application.and_then(|application| application.found(now(), &mut mistakes));
    Ok(conclude(mistakes, network)?.chain.registry)
}

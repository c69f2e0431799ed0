//! Proofs as files, and what a third party reads in them.

use std::error::Error;

use minidlt_protocol::{
    genesis::Genesis, receipt::Receipt, record_proof::RecordProof, statement::Verifier,
};
use serde_json::{Value, json};

use crate::violation::{Promise::Reproducibility, Violation};

#[derive(Clone)]
pub enum Proof {
    Receipt(String),
    Record(String),
    Statement(Vec<u8>),
}

impl Proof {
    /// Returns what it shows.
    pub fn verify(&self, genesis: &Genesis) -> Result<Value, Violation> {
        self.read(genesis)
            .map_err(|error| Reproducibility.violation("a proof does not verify", error))
    }

    fn read(&self, genesis: &Genesis) -> Result<Value, Box<dyn Error>> {
        Ok(match self {
            Self::Receipt(text) => {
                let receipt = Receipt::from_text(text)?;
                json!({"id": receipt.verify(genesis)?.id, "succeeded": receipt.result.is_ok()})
            }
            Self::Record(text) => json!(RecordProof::from_text(text)?.verify(genesis)?.revision),
            Self::Statement(bytes) => {
                let mut verifier = Verifier::new(genesis.clone());
                let mut lines = Vec::new();
                verifier.read_lines(bytes, |line| lines.push(line))?;
                json!({"summary": verifier.finish()?, "lines": lines})
            }
        })
    }
}

//! The moves of a worksheet as people read and write them: with `control` in place of a memo asset.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::books::{Control, Transfer};

#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct StatedMove {
    /// What it puts on the account `to`, or lifts if `amount` is negative. A freeze has an empty
    /// `asset`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    control: Option<Control>,
    #[serde(flatten)]
    transfer: Transfer,
}

impl StatedMove {
    fn of(transfer: &Transfer) -> Self {
        let Some((control, asset)) = Control::of_asset(&transfer.asset) else {
            return Self { control: None, transfer: transfer.clone() };
        };
        let asset = asset.unwrap_or_default().into();
        Self { control: Some(control), transfer: Transfer { asset, ..transfer.clone() } }
    }

    fn into_transfer(self) -> Transfer {
        match self.control {
            Some(control) => {
                Transfer { asset: control.memo_asset(&self.transfer.asset), ..self.transfer }
            }
            None => self.transfer,
        }
    }
}

pub(super) fn serialize<S: Serializer>(
    moves: &[Transfer],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(moves.iter().map(StatedMove::of))
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<Transfer>, D::Error> {
    Ok(Vec::deserialize(deserializer)?.into_iter().map(StatedMove::into_transfer).collect())
}

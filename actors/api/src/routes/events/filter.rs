//! Blocks with only the transactions that a reader asks for. Each block still has a frame, so the
//! reader resumes and checks the chain as in any stream of blocks.

use minidlt_protocol::{transaction::Operation, types::Height, view::TransactionView};
use minidlt_services::private_records::Access;
use minidlt_storage::index::query::contents;
use minidlt_wire::conditions::Filter;

use crate::{
    State,
    routes::blocks::{self, Results},
    server::{json::encode, problem::Problem},
};

pub fn frame(
    state: &State,
    height: Height,
    filter: &Filter,
    access: Option<&Access>,
) -> Result<String, Problem> {
    let text = match height {
        Height::GENESIS => blocks::text_of(state, height, Results::OfFallible, None)?,
        _ => {
            // The filter sees only what the reader would be shown without it.
            let mut block = blocks::view(state, height, Results::OfFallible, access)?;
            block
                .iter_mut()
                .for_each(|block| block.content.retain(|transaction| keeps(filter, transaction)));
            block.as_ref().map(encode).transpose()?
        }
    };
    text.ok_or_else(|| Problem::internal(format!("block {height} is missing")))
}

fn keeps(filter: &Filter, view: &TransactionView) -> bool {
    let TransactionView { body, result, .. } = view;
    match &body.operation {
        _ if result.as_ref().is_some_and(|result| !result.is_ok()) => false,
        // It names no type, and whoever keeps a private record must hear of its purge.
        Operation::Custody(_) => true,
        _ => {
            contents(body)
                .into_iter()
                .any(|(record_type, content)| filter.passes(record_type, content))
                || body.operation.private_records().iter().zip(view.private_views()).any(
                    |(private, shown)| {
                        !private.is_secret()
                            && filter.passes(
                                private.record_type.as_ref(),
                                shown.content.flatten().as_ref(),
                            )
                    },
                )
        }
    }
}

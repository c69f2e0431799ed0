//! Gives an answer whole, or refuses it. It first waits for private records that are on their way.

use std::{sync::Arc, time::Duration};

use actix_web::web;
pub use minidlt_logic::reads::Reading;
use minidlt_logic::reads::gaps::Attempt;
use minidlt_protocol::types::Identity;
use minidlt_wire::{Completeness, WithGaps};
use tokio::time::sleep;

use super::reader::with_reader;
use crate::{
    State,
    server::{
        problem::Problem,
        turns::{Turns, made_in_turn},
    },
};

/// Reads an answer on a blocking thread, again if it lacks records that may be about to arrive.
/// Refuses it if it then lacks more than its caller accepts.
pub async fn answer<T: Send + 'static>(
    state: &web::Data<State>,
    turns: &Turns,
    caller: &Identity,
    completeness: Completeness,
    read: impl Fn(&State) -> Result<Reading<T>, Problem> + Send + Sync + 'static,
) -> Result<WithGaps<T>, Problem> {
    let read = Arc::new(read);
    let mut retries = 0;
    loop {
        let node = state.clone();
        let user = caller.clone();
        let read = read.clone();
        let attempt = move || {
            let reading = read(&node)?;
            with_reader(&node, &user, |reader| reading.sort(reader, completeness))
        };
        let Attempt { answer, missing, pauses_millis } =
            made_in_turn(turns, caller, attempt).await?;

        if let Some(millis) = pauses_millis.get(retries) {
            sleep(Duration::from_millis(*millis)).await;
            retries += 1;
            continue;
        }
        return Ok(completeness.admit(answer, missing)?);
    }
}

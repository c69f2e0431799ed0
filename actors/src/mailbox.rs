//! Sends messages to other actors.

use std::fmt::Display;

use actix::{MailboxError, Message, Recipient, dev::SendError};
use futures_executor::block_on;
use minidlt_storage::fatal;
use tokio::task::unconstrained;

/// Unwraps the answer of an actor that must run as long as the caller. If it is gone, the node
/// stops.
pub fn answer_of<T>(answer: Result<T, impl Display>, actor: &str) -> T {
    answer.unwrap_or_else(|error| fatal::stop(format!("the {actor} is gone: {error}")))
}

/// Asks for no answer, so that no thread is woken for one. It waits only while the mailbox is full.
pub async fn send_oneway<M>(to: &Recipient<M>, message: M) -> Result<(), MailboxError>
where
    M: Message<Result = ()> + Send + 'static,
{
    match to.try_send(message) {
        Ok(()) => Ok(()),
        Err(SendError::Full(message)) => to.send(message).await,
        Err(SendError::Closed(_)) => Err(MailboxError::Closed),
    }
}

/// Like [`send_oneway`], but blocks this thread. The receiver must never wait for an actor on this
/// thread, or both wait for ever.
pub fn send_oneway_blocking<M>(to: &Recipient<M>, message: M) -> Result<(), MailboxError>
where
    M: Message<Result = ()> + Send + 'static,
{
    wait(send_oneway(to, message))
}

/// Blocks this thread until the future is done. It must be `unconstrained`: a task that has used up
/// its budget in tokio is woken later by the runtime, which cannot run while this thread is
/// blocked.
pub fn wait<F: Future>(future: F) -> F::Output {
    block_on(unconstrained(future))
}

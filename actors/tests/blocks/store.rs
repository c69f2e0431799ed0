//! The Store as an actor.

use std::{sync::Arc, time::Duration};

use actix::Actor;
use minidlt_actors::{
    messages::store::Commit,
    store::{OpenError, Store},
};
use minidlt_protocol::types::Height;
use tempfile::tempdir;

use crate::support::Network;

#[test]
fn store_replies_to_a_commit_after_readers_see_the_block() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (writer, reader) = network.open(dir.path()).unwrap();
    actix_rt::System::new().block_on(async {
        let store = Store::new(writer).start();
        for height in 1..=5 {
            let block = Arc::new(network.next(&reader.head(), 3));
            let committed = store.send(Commit(block.clone())).await.unwrap();
            assert_eq!(
                (committed.head.height, committed.head.hash),
                (Height::new(height), block.hash)
            );
            assert_eq!(committed.block.hash, block.hash);
            assert_eq!(committed.head, reader.head(), "readers know before the answer is there");
        }
        drop(store);
        drop(reader);
        // The Store has ended when the directory is no longer locked.
        let reopened = loop {
            match network.open(dir.path()) {
                Err(OpenError::Locked(_)) => actix_rt::time::sleep(Duration::from_millis(5)).await,
                other => break other,
            }
        };
        assert_eq!(reopened.unwrap().1.head().height, Height::new(5));
    });
}

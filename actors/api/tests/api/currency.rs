//! What a node answers while it is not current.

use std::time::Instant;

use minidlt_protocol::types::Height;
use minidlt_services::messages::sync::{Precommit, Requirement};
use minidlt_wire::STALE_HEADER;

use super::{
    network::TRADER,
    node::{Change, Fake, Node},
};

/// Sync knows of a block that never arrives.
fn fall_behind(fake: &mut Fake) {
    fake.currency.send_modify(|now| now.requirement = Requirement::Block(Height::new(895)));
}

#[actix_web::test]
async fn node_that_lacks_a_known_block_refuses_what_that_could_change() {
    const REASON: &str = "others have block 895";
    let node = Node::start();
    node.fake.send(Change(fall_behind)).await.unwrap();

    let (users, missing, partial, genesis, status) = tokio::join!(
        node.get(TRADER, "/v1/users"),
        node.get(TRADER, "/v1/blocks/700"),
        node.get(TRADER, "/v1/users?partial=true"),
        node.get(TRADER, "/v1/blocks/0"),
        node.get(TRADER, "/v1/status?catch_up=true"),
    );
    for refused in [users, missing] {
        assert_eq!((refused.status.as_u16(), refused.problem().as_str()), (503, "not-ready"));
        assert!(refused.text.contains(REASON), "{}", refused.text);
    }
    assert!(partial.status == 200 && partial.header(STALE_HEADER).contains(REASON));
    assert_eq!(genesis.status, 200);
    assert!(status.json()["stale"].as_str().is_some_and(|reason| reason.contains(REASON)));
}

#[actix_web::test]
async fn validator_gives_no_old_answer_while_it_commits_a_block() {
    let node = Node::start();
    let commit =
        |fake: &mut Fake| fake.currency.send_modify(|now| now.committing = Height::new(895));
    node.fake.send(Change(commit)).await.unwrap();

    let users = node.get(TRADER, "/v1/users").await;
    assert!(users.status == 503 && users.text.contains("block 895"), "{}", users.text);
}

#[actix_web::test]
async fn validator_answers_without_a_poll_if_its_round_stalls() {
    fn stall(fake: &mut Fake) {
        let precommit = Some(Precommit { height: Height::new(895), seen: Instant::now() });
        fake.currency.send_modify(|now| now.own_precommit = precommit);
        fake.currency.send_modify(|now| now.others_precommit = precommit);
        fake.polled = Requirement::Witnesses { heard: 1, needed: 2 };
    }
    let node = Node::start();
    node.fake.send(Change(stall)).await.unwrap();

    assert_eq!(node.get(TRADER, "/v1/users").await.status, 200);
}

#[actix_web::test]
async fn node_whose_poll_has_too_few_answers_is_not_current() {
    let node = Node::start();
    let cut_off = |fake: &mut Fake| fake.polled = Requirement::Witnesses { heard: 1, needed: 2 };
    node.fake.send(Change(cut_off)).await.unwrap();

    assert_eq!(node.get(TRADER, "/v1/blocks/700").await.status, 503);
    assert!(node.get(TRADER, "/v1/status?catch_up=true").await.json()["stale"].is_string());
}

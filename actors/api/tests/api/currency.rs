//! What a node answers while it is not current.

use minidlt_protocol::types::Height;
use minidlt_services::messages::sync::Requirement;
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

//! Finds the blocks of a period of time.

use minidlt_client_base::{ClientError, NodeClient};
use minidlt_protocol::types::{Height, Timestamp};
use minidlt_wire::{Order, TransactionsQuery};

use super::error::ExportError;

/// The first block from a time on, and the last one up to a time. `None` where no time is given, or
/// the chain ends before it.
pub async fn blocks_between(
    node: &NodeClient,
    since: Option<Timestamp>,
    until: Option<Timestamp>,
    head: Height,
) -> Result<(Option<Height>, Option<Height>), ExportError> {
    if since.is_none() && until.is_none() {
        return Ok((None, None));
    }
    let query = |order| TransactionsQuery {
        since,
        until,
        order: Some(order),
        limit: Some(1),
        ..Default::default()
    };
    // Only the heights matter here.
    let node = node.accepting_gaps();
    let oldest = node.find(&query(Order::Asc)).await?;
    let newest = node.find(&query(Order::Desc)).await?;
    // Later blocks may also be within these times, or only they.
    if (oldest.partial && oldest.from > oldest.to) || (newest.partial && until.is_some()) {
        return Err(ExportError::NotIndexed { url: node.url().to_string(), indexed: newest.to });
    }
    let first = oldest.from;
    let last = newest.to;
    if first > last {
        return Err(ClientError::Usage("there is no block between these times".into()).into());
    }
    Ok((since.map(|_| first), until.map(|_| last).filter(|last| *last < head)))
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use actix_web::{App, HttpResponse, HttpServer, web};
    use minidlt_client_base::block_on;
    use serde_json::json;

    use super::*;
    use crate::mock_node::{acceptor, node_at};

    /// Asks for the blocks between two times. The node finds `from` to `to`, as far as it has
    /// indexed its 90 blocks.
    fn between(
        [from, to]: [u64; 2],
        partial: bool,
        times: [Option<u64>; 2],
    ) -> Result<[Option<u64>; 2], ExportError> {
        let page = json!({
            "transactions": [],
            "next": null,
            "from": from,
            "to": to,
            "partial": partial,
            "looked_at": 0,
        });
        let found = block_on(async {
            let answer = move || ready(HttpResponse::Ok().json(&page));
            let server = HttpServer::new(move || {
                App::new().route("/v1/transactions", web::get().to(answer.clone()))
            });
            let server = server
                .workers(1)
                .disable_signals()
                .bind_openssl("127.0.0.1:0", acceptor())
                .unwrap();
            let node = node_at(server.addrs()[0].port());
            actix_rt::spawn(server.run());
            let [since, until] = times.map(|time| time.map(Timestamp::from_millis));
            blocks_between(&node, since, until, Height::new(90)).await
        });
        found.map(|(since, until)| [since, until].map(|height| height.map(Height::get)))
    }

    #[test]
    fn blocks_of_a_time_are_known_only_as_far_as_the_index_goes() {
        let [march, april] = [Some(3), Some(4)];
        assert_eq!(between([20, 60], false, [march, april]).unwrap(), [Some(20), Some(60)]);
        assert_eq!(
            between([20, 40], true, [march, None]).unwrap(),
            [Some(20), None],
            "the first one is indexed"
        );
        for (blocks, times) in
            [([20, 40], [march, april]), ([41, 40], [march, None]), ([1, 40], [None, april])]
        {
            let said = between(blocks, true, times).unwrap_err();
            assert!(
                matches!(&said, ExportError::NotIndexed { indexed, .. } if indexed.get() == 40),
                "{said}"
            );
        }
        let said = between([61, 60], false, [march, april]).unwrap_err().to_string();
        assert_eq!(said, "there is no block between these times");
    }
}

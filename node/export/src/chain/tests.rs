//! Exports from mock nodes, each of which has the chain up to some height.

use actix_web::{
    App, HttpResponse, HttpServer,
    web::{self, Data, Query},
};
use minidlt_wire::limits::BLOCKS_ANSWER_BYTES;
use serde::Deserialize;
use serde_json::json;

use super::*;
use crate::{
    mock_node::{acceptor, node_at},
    table::BYTE_ORDER_MARK,
};

/// A node's last height, the number of blocks in a page, and the length of the text in each block's
/// transaction.
#[derive(Clone, Copy)]
struct Chain {
    head: u64,
    page: u64,
    text: usize,
}

#[derive(Deserialize)]
struct PageQuery {
    from: u64,
}

fn hash(height: u64) -> Hash {
    Hash::from_bytes([height as u8; 32])
}

async fn blocks(chain: Data<Chain>, asked: Query<PageQuery>) -> HttpResponse {
    let last = chain.head.min(asked.from + chain.page - 1);
    let block = |height| {
        let (hash, previous) = (hash(height), hash(height - 1));
        let content = json!([{ "result": { "status": "ok" }, "text": "x".repeat(chain.text) }]);
        json!({
            "height": height,
            "hash": hash,
            "previous": previous,
            "created": height,
            "content": content,
        })
    };
    let blocks: Vec<_> = (asked.from..=last).map(block).collect();
    HttpResponse::Ok().json(json!({ "blocks": blocks, "next": null }))
}

fn start(chain: Chain) -> NodeClient {
    let chain = Data::new(chain);
    let server = HttpServer::new(move || {
        App::new().app_data(chain.clone()).route("/v1/blocks", web::get().to(blocks))
    });
    let server =
        server.workers(1).disable_signals().bind_openssl("127.0.0.1:0", acceptor()).unwrap();
    let port = server.addrs()[0].port();
    actix_rt::spawn(server.run());
    node_at(port)
}

/// Exports all blocks, or those up to a height.
fn export(chain: Chain, to: Option<u64>, out: &Path) -> Result<State, ExportError> {
    export_as(Format::Jsonl, chain, to, out)
}

fn export_as(
    format: Format,
    chain: Chain,
    to: Option<u64>,
    out: &Path,
) -> Result<State, ExportError> {
    actix_rt::System::new().block_on(async {
        let export = Export { format, to: to.map(Height::new), ..of_blocks(chain, out) };
        export.run(None, &mut ()).await
    })
}

fn of_blocks(chain: Chain, out: &Path) -> Export<'_> {
    Export {
        node: start(chain),
        network: Hash::ZERO,
        own: "Org01".parse().unwrap(),
        head: Height::new(chain.head),
        what: What::Blocks,
        format: Format::Jsonl,
        fields: vec![],
        from: Height::new(1),
        to: None,
        until: None,
        record_type: None,
        private: PrivateRecords::Included,
        without_lost: false,
        out,
    }
}

#[test]
fn private_records_that_a_stranger_shows_are_not_exported() {
    let operation = json!({ "private": { "holders": ["Org02"] } });
    let told = json!({
        "operation": operation,
        "content": {"made": "up"},
        "attachments": ["made up"],
        "result": {},
    });
    let block = json!({
        "height": 1,
        "hash": hash(1),
        "previous": hash(0),
        "created": 0,
        "content": [told],
    });
    let stranger = ForeignNode { url: "there".into(), owner: "Org02".into() };
    for what in [What::Blocks, What::Transactions, What::Records] {
        for stranger in [None, Some(stranger.clone())] {
            let directory = tempfile::tempdir().unwrap();
            let out = directory.path().join("out");
            let page = BlockPage {
                text: json!({ "blocks": [block] }).to_string().into(),
                blocks: 1,
                stranger,
            };
            let state = actix_rt::System::new().block_on(async {
                let export =
                    Export { what, ..of_blocks(Chain { head: 1, page: 1, text: 0 }, &out) };
                let Ok(Start::Part(mut part)) = Part::open(&out, |_| export.asked(None)) else {
                    panic!("it is new")
                };
                let blocks = export.read(&page, export.head, &mut false).await.unwrap();
                export.write(&mut part, &export.table(None).unwrap(), &page, blocks).unwrap();
                part.finish(&[]).unwrap()
            });
            let text = std::fs::read_to_string(&out).unwrap();
            let is_own = page.stranger.is_none();
            assert_eq!(
                (text.contains("made"), state.private),
                (is_own, is_own.into()),
                "{what}: {text}"
            );
        }
    }
}

#[test]
fn export_from_a_lagging_node_keeps_what_it_has() {
    let directory = tempfile::tempdir().unwrap();
    let out = directory.path().join("blocks.jsonl");
    let refused = export(Chain { head: 7, page: 3, text: 0 }, Some(9), &out).unwrap_err();
    assert!(matches!(refused, ExportError::NotYet { .. }), "{refused}");
    assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0, "nothing was begun");

    // This export began at a node with 9 blocks. It continues at a node that has only 5, as while
    // it recovers, and then at one with 12.
    let begun = Part::open(&out, |_| {
        let what = What::Blocks;
        let format = Format::Jsonl;
        let fields = vec![];
        Ok(Selection {
            network: Hash::ZERO,
            lines: None,
            private: Some(PrivateRecords::Included),
            what,
            format,
            fields,
            from: Height::new(1),
            to: Height::new(9),
            until: None,
            record_type: None,
        })
    });
    let Ok(Start::Part(mut part)) = begun else { panic!("it is new") };
    part.add(b"1\n", 1, Height::new(2), hash(1)).unwrap();
    drop(part);
    for to in [None, Some(9)] {
        let said = export(Chain { head: 5, page: 3, text: 0 }, to, &out).unwrap_err();
        assert!(matches!(said, ExportError::Behind { .. }), "{said}");
        assert!(
            said.to_string().contains("has no block 6 yet, and this export ends at block 9"),
            "{said}"
        );
    }
    let whole = export(Chain { head: 12, page: 3, text: 0 }, None, &out).unwrap();
    assert_eq!((whole.rows, whole.asked.to), (9, Height::new(9)));
}

#[test]
fn only_a_file_for_spreadsheets_begins_with_a_byte_order_mark() {
    let directory = tempfile::tempdir().unwrap();
    let chain = Chain { head: 7, page: 3, text: 0 };
    let [plain, marked] = [Format::Csv, Format::Spreadsheet].map(|format| {
        let out = directory.path().join(format!("{format:?}.csv"));
        assert_eq!(export_as(format, chain, None, &out).unwrap().rows, 7);
        std::fs::read_to_string(&out).unwrap()
    });
    assert!(plain.starts_with("height,"), "{plain}");
    assert_eq!(marked, format!("{BYTE_ORDER_MARK}{plain}"));
}

#[test]
fn private_records_that_another_node_would_leave_out_are_noticed() {
    let block = |height: u64, holders: &[&str]| {
        let content = json!([
            { "operation": { "private": { "holders": holders } } },
            { "operation": { "record": {} } },
        ]);
        let block = json!({
            "height": height,
            "hash": hash(1),
            "previous": hash(0),
            "created": 0,
            "content": content,
        });
        serde_json::from_value::<Block>(block).unwrap()
    };
    let mut shared = block(3, &[]);
    let share = json!([{ "operation": { "custody": { "share": { "with": "Org04" } } } }]);
    shared.content = serde_json::from_value(share).unwrap();
    let blocks = [block(1, &["Org02"]), block(2, &["Org02", "Org03"]), shared];
    let first = |own: u8| {
        first_private_of(&format!("Org0{own}").parse().unwrap(), &blocks).map(Height::get)
    };
    assert_eq!([1, 2, 3, 4].map(first), [None, Some(1), Some(2), Some(3)]);
}

/// A page may exceed its usual size by its last block.
#[test]
#[ignore = "ci"]
fn export_takes_the_longest_page_of_a_node() {
    const BESIDE_TEXT: usize = 1 << 10;
    let directory = tempfile::tempdir().unwrap();
    let out = directory.path().join("blocks.jsonl");
    let text = BLOCKS_ANSWER_BYTES - BESIDE_TEXT;
    let whole = export(Chain { head: 1, page: 1, text }, None, &out).unwrap();
    assert!(whole.rows == 1 && whole.bytes > text as u64, "{whole:?}");
}

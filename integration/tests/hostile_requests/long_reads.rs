//! Of the limits of long reads, a caller can exceed only this one. The others end a page or a wait.

use minidlt_integration::{Cluster, Mode};

/// Twice the limit, because ten times as many ids exceed that of a request's head.
#[test]
#[ignore = "full"]
fn archive_asks_for_a_bounded_number_of_contents() {
    let cluster = Cluster::start(1, Mode::Bft);
    let path =
        format!("/v1/archive/contents?certificate=&ids={}", vec!["0".repeat(64); 1_000].join(","));
    let (status, body) = cluster.request(0, "admin", &path, &[]);
    assert!(status == 400 && body.contains("ids: at most 500"), "{status}: {body:.300}");
}

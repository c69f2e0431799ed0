//! Archives with gaps, and with false or damaged files.

use std::{
    fs,
    path::{Path, PathBuf},
};

use minidlt_client::wire::{ArchivedContent, ArchivedContents};
use minidlt_config::Recipient;
use minidlt_integration::{Cluster, Mode};
use minidlt_protocol::{
    codec,
    crypto::SecretKey,
    message::{self, Content, LoginMessage, Message},
};

use super::{
    expect,
    follower::liar,
    private::{make_key, submit},
    procedure::give_logins,
};

const SAVE: &str = "archive backup --private archive.crt --metrics-file metrics";
const VERIFY: &str = "verify backup --private-key archive.key";
const RESTORE: &str = "restore network/node0 --from backup --private-key archive.key";

fn files(directory: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<_> =
        fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

/// Archives at a node that changes its answers. The command must end with this code, and say this.
#[track_caller]
fn save_at_liar(
    cluster: &Cluster,
    lie: fn(&mut [ArchivedContent]),
    flags: &str,
    code: i32,
    part: &str,
) {
    let url = liar(cluster, move |path, body| {
        if path.starts_with("/v1/archive/contents") {
            let mut page: ArchivedContents = codec::decode(body, body.len()).unwrap();
            lie(&mut page.contents);
            *body = codec::encode(&page);
        }
    });
    expect(cluster, Some("trader"), &format!("{SAVE} --node {url}{flags}"), code, part);
}

#[test]
#[ignore = "full"]
fn archive_names_and_fills_its_gaps_and_restores_around_bad_files() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let here = cluster.directory.path().to_owned();
    make_key(&here, "archive");
    cluster.configure(0, "private: {archive_to: ../../archive.crt}\n");
    give_logins(&cluster, &["laptop"]);
    cluster.start_all();
    let [first, _, _, purged] =
        ["a", "b", "c", "purged"].map(|number| submit(&cluster, number, ""));
    expect(&cluster, Some("admin"), &format!("private purge {purged}"), 0, " purged in block ");
    let height = cluster.wait_agreed();
    let assert_gauge = |count: u64| {
        let line = format!("minidlt_archive_private_missing{{organisation=\"Org01\"}} {count}\n");
        assert!(fs::read_to_string(here.join("metrics")).unwrap().contains(&line), "{line}");
    };

    // False bytes and a false claim of a purge stop nothing else.
    save_at_liar(&cluster, |contents| contents.swap(0, 1), "", 1, "does not match private record");
    expect(
        &cluster,
        None,
        VERIFY,
        1,
        "incomplete: 1 private record and 0 attachments of Org01 can be decrypted; 2 missing",
    );
    let withhold: fn(&mut [ArchivedContent]) = |contents| contents[0] = ArchivedContent::NotHeld;
    save_at_liar(
        &cluster,
        withhold,
        "",
        1,
        &format!("1 private object, beginning with record {first}"),
    );
    save_at_liar(&cluster, withhold, " --skip-missing", 0, "is skipped");
    assert_gauge(1);
    let lacks_first = format!("the archive lacks private record {first}");
    expect(&cluster, None, VERIFY, 0, &lacks_first);

    // The same hole, in files as release 0.4.0 wrote them.
    let folder = files(&here.join("backup/private")).remove(0);
    fs::rename(folder.join("indexes"), here.join("indexes")).unwrap();
    for (file, position) in files(&folder.join("records")).iter().zip(0..) {
        fs::rename(
            file,
            file.with_file_name(format!("{:012}.{position}-{:012}.0.cms", 1, height + 1)),
        )
        .unwrap();
    }
    expect(&cluster, None, VERIFY, 1, &lacks_first);
    fs::rename(here.join("indexes"), folder.join("indexes")).unwrap();
    expect(&cluster, Some("trader"), SAVE, 0, "has all blocks");
    assert_gauge(0);
    expect(&cluster, None, VERIFY, 0, "ok: 3 private records");

    cluster.kill_node(0);
    let data = cluster.node(0).join("data");
    fs::remove_dir_all(&data).unwrap();
    make_key(&here, "other");
    expect(
        &cluster,
        None,
        &RESTORE.replace("archive.key", "other.key"),
        2,
        "no private records for this --private-key",
    );
    let newest = files(&folder.join("records")).remove(0);
    let intact = here.join("intact");
    fs::rename(&newest, &intact).unwrap();
    fs::write(&newest, "damaged").unwrap();
    expect(&cluster, None, RESTORE, 1, "--skip-damaged");
    assert!(!data.exists(), "nothing is written");

    // Anybody can encrypt, but only the node can sign its logins.
    let node = cluster.genesis().nodes[0].identity();
    let list = Content::Logins(LoginMessage::Have(Vec::new()));
    let key = SecretKey::from_bytes(&[7; 32]).unwrap();
    let now = minidlt_client::time::now();
    let list = Message::sign_message(
        &cluster.genesis().id(),
        node,
        message::Recipient::All,
        now,
        &list,
        &key,
    );
    let forged = folder.join("logins/forged.list.cms");
    let recipient = Recipient::load(&here.join("archive.crt")).unwrap();
    fs::write(&forged, recipient.encrypt(&codec::encode(&list)).unwrap()).unwrap();
    expect(&cluster, None, &format!("{RESTORE} --skip-damaged"), 0, "restored 2 private records");
    fs::rename(intact, newest).unwrap();
    let said = expect(
        &cluster,
        None,
        RESTORE,
        1,
        "forged.list.cms is not signed by a node of this organisation",
    );
    assert!(
        said.contains("restored 1 private record") && !data.join("logins.json").exists(),
        "{said}"
    );
    fs::remove_file(forged).unwrap();
    expect(&cluster, None, RESTORE, 0, "restored 1 login");
}

#[test]
#[ignore = "full"]
fn skip_ends_once_the_record_is_saved_and_can_be_repeated() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let here = cluster.directory.path().to_owned();
    make_key(&here, "archive");
    cluster.start_all();
    submit(&cluster, "a", "");
    // The liar has no stream of events, so the blocks are saved first, from the node itself.
    expect(&cluster, Some("trader"), "archive backup --public-only", 0, "has all blocks");
    let withhold: fn(&mut [ArchivedContent]) = |contents| contents[0] = ArchivedContent::Missing;
    save_at_liar(&cluster, withhold, " --skip-missing", 0, "is skipped");
    expect(&cluster, Some("trader"), SAVE, 0, "has all blocks");

    let folder = files(&here.join("backup/private")).remove(0);
    fs::remove_dir_all(folder.join("records")).unwrap();
    expect(&cluster, None, VERIFY, 1, "the archive lacks");
    save_at_liar(&cluster, withhold, "", 1, "no node provided");

    save_at_liar(&cluster, withhold, " --skip-missing", 0, "is skipped");
    expect(&cluster, None, VERIFY, 0, "the archive lacks");
}

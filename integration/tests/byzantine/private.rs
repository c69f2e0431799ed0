//! Lies about private records: as a gateway, as a holder, and by somebody who holds nothing.

use std::{
    fs,
    process::{Child, Command, Stdio},
};

use minidlt_integration::{
    Author, Cluster, Mode, binary,
    commands::{done, minidlt},
    counted, secret_key, until,
};
use minidlt_protocol::{
    endorsement::{Answer, EndorsementContent, Reason, Verdict},
    message::{Content, PrivateMessage},
    private::{Attachment, PrivateContent, PrivateRecord, WithContent},
    transaction::{Body, Content as Record, Operation, Transaction},
    types::{Hash, Name},
};
use serde_json::json;

use super::{BYZANTINE, ByzantineNode, HONEST, counts::REFUSED};

/// The node of Org03, which holds what the Byzantine node lies about.
const HOLDER: usize = 2;
const SECRET: &str = "27.18, for the broker alone";

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

fn content(seed: u8) -> PrivateContent {
    let record = Record::from_json(&json!({"price": SECRET, "number": seed}));
    PrivateContent::new("trader@Org01".parse().expect("an identity"), [seed; 32], record)
}

/// The three honest nodes, and sessions of the Byzantine one.
fn network() -> (Cluster, ByzantineNode) {
    let mut cluster = Cluster::start(HONEST.len() + 1, Mode::Bft);
    cluster.kill_node(BYZANTINE);
    let byzantine = ByzantineNode::among(&cluster);
    (cluster, byzantine)
}

/// A signed private record of Org01's trader for Org03, with the root of this content.
fn record(cluster: &Cluster, nonce: u64, content: &PrivateContent) -> (Hash, Vec<u8>) {
    let author = Author::of(cluster, "trader");
    let root = content.root().expect("it has fields");
    let private = PrivateRecord::new(root, vec![name("Org01"), name("Org03")]);
    let body =
        Body { operation: Operation::Private(private.into()), ..author.body(nonce, &json!(null)) };
    (author.id(&body).parse().expect("an id"), author.sign(&body))
}

/// Proposes a private record to its holder, as the author's gateway. Returns why it is not
/// endorsed. `other` hears all that comes before the answer.
pub fn refusal(
    byzantine: &ByzantineNode,
    transaction: Vec<u8>,
    content: PrivateContent,
    mut other: impl FnMut(&Content),
) -> Reason {
    let proposal = EndorsementContent::ProposePrivate(vec![WithContent {
        transaction: transaction.into(),
        content: content.into(),
    }]);
    byzantine.say(HOLDER, &Content::Endorsement(proposal));
    byzantine.listen("an answer", |_, heard| match heard.content {
        Content::Endorsement(EndorsementContent::Answers(mut answers)) => {
            match answers.remove(0).verdict {
                Verdict::Refused(reason) => Some(reason),
                Verdict::Endorsed(_) => panic!("it was endorsed"),
            }
        }
        content => {
            other(&content);
            None
        }
    })
}

fn count(cluster: &Cluster, reason: &str) -> f64 {
    cluster.samples(HOLDER, &[REFUSED]).value(&counted(REFUSED, reason))
}

#[test]
#[ignore = "full"]
fn byzantine_gateway_has_nothing_kept_that_the_author_did_not_sign() {
    let (mut cluster, byzantine) = network();
    let (_, transaction) = record(&cluster, 1, &content(1));
    let reason = refusal(&byzantine, transaction, content(2), |_| {});
    assert_eq!(reason.kind, "bad-private-content", "{}", reason.reason);

    // Now the content is right, and the file another one than the author attached, or too short.
    // More of them than the holder fetches at a time, because none may keep its place.
    for (nonce, bytes) in (2..).zip([&b"other"[..], b"", b"four"].into_iter().cycle().take(9)) {
        let attachment = Attachment { name: "invoice.pdf".into(), bytes: 5, sha256: Hash::ZERO };
        let attached = content(nonce as u8).with_attachments(vec![attachment]);
        let (id, transaction) = record(&cluster, nonce, &attached);
        let leaf = attached.attached().expect("leaves")[0].0;
        let bytes = bytes.to_vec().into();
        let piece = Content::Private(PrivateMessage::Piece {
            record: id,
            attachment: leaf,
            number: 0,
            bytes,
        });
        let before = [count(&cluster, "unasked-piece"), count(&cluster, "private-content")];
        byzantine.say(HOLDER, &piece);
        until("an unasked piece is counted", || count(&cluster, "unasked-piece") > before[0]);
        let reason = refusal(&byzantine, transaction, attached, |heard| {
            if let Content::Private(asked) = heard {
                assert_eq!(
                    *asked,
                    PrivateMessage::GetPieces { record: id, attachment: leaf, from: 0 }
                );
                byzantine.say(HOLDER, &piece);
            }
        });
        assert_eq!(reason.kind, "attachment-missing", "{}", reason.reason);
        assert_eq!(count(&cluster, "private-content"), before[1] + 1.0);
    }
    let files =
        fs::read_dir(cluster.node(HOLDER).join("data/private.attachments")).expect("a directory");
    assert_eq!(files.count(), 0, "nothing of it is left");
    drop(byzantine);
    cluster.stop_and_verify(HOLDER);
}

#[test]
#[ignore = "full"]
fn byzantine_holder_cannot_pass_off_a_content_nor_get_that_of_others() {
    let (mut cluster, byzantine) = network();
    done(
        &cluster,
        "admin-Org02",
        &["user", "change", "admin-Org02@Org02", "--roles", "admin,submitter"],
    );
    let submit = |cluster: &Cluster, to: &str| {
        let file = cluster.directory.path().join(format!("for-{to}.json"));
        fs::write(&file, json!({"price": SECRET, "to": to}).to_string()).expect("written");
        let mut submit = Command::new(binary());
        submit
            .args(["submit", "--wait", "--private-to", to, "--as"])
            .arg(cluster.user("admin-Org02"))
            .arg(&file);
        submit.stdout(Stdio::piped()).spawn().expect("it runs")
    };
    let id = |submitting: Child| -> Hash {
        let output = submitting.wait_with_output().expect("it ends");
        let said = String::from_utf8_lossy(&output.stdout).into_owned();
        let id = said.lines().find_map(|line| line.strip_prefix("transaction "));
        id.unwrap_or_else(|| panic!("an id: {said}")).parse().expect("a hash")
    };
    let others = id(submit(&cluster, "Org03"));

    // This one it holds, too, and it endorses it as it should.
    let submitting = submit(&cluster, "Org01,Org03");
    let (transaction, held) = byzantine.listen("a proposal", |_, heard| match heard.content {
        Content::Endorsement(EndorsementContent::ProposePrivate(mut all)) => {
            let WithContent { transaction, content } = all.remove(0);
            Some((
                Transaction::parse(transaction, &byzantine.network).expect("a transaction"),
                content[0].clone(),
            ))
        }
        _ => None,
    });
    let key = secret_key(&cluster.node(BYZANTINE).join("node.key"));
    let verdict = Verdict::Endorsed(key.sign(&transaction.statement()));
    let answer = Answer { id: transaction.id, verdict };
    byzantine.say(1, &Content::Endorsement(EndorsementContent::Answers(vec![answer])));
    let shared = id(submitting);

    until("the holder has the block, too", || cluster.height(HOLDER) >= cluster.height(1));
    // Of what it asks for, it gets what its organisation holds, and nothing else.
    let pieces = PrivateMessage::GetPieces { record: others, attachment: Hash::ZERO, from: 0 };
    byzantine.say(HOLDER, &Content::Private(pieces));
    byzantine.say(HOLDER, &Content::Private(PrivateMessage::Get(vec![others, shared])));
    let got = byzantine.listen("contents", |_, heard| match heard.content {
        Content::Private(PrivateMessage::Got(got)) => Some(got),
        Content::Private(other) => panic!("{other:?}"),
        _ => None,
    });
    assert_eq!(got, [(shared, held)]);

    // A node that has lost its disk asks it first, and takes the content from an honest holder.
    cluster.stop_node(HOLDER);
    cluster.lose_private_records(HOLDER);
    // Otherwise it may find the honest holder first.
    cluster.kill_node(1);
    cluster.start_node(HOLDER);
    let mut byzantine = byzantine;
    until("there is a session again", || {
        byzantine.reopen();
        byzantine.line(HOLDER).is_some_and(|line| !line.is_over())
    });
    byzantine.listen("a question", |byzantine, heard| match heard.content {
        Content::Private(PrivateMessage::Get(ids)) if ids.contains(&shared) => {
            let lies = ids.into_iter().map(|id| (id, content(9))).collect();
            byzantine.say(HOLDER, &Content::Private(PrivateMessage::Got(lies)));
            Some(())
        }
        _ => None,
    });
    cluster.start_node(1);
    until("the lie is counted", || count(&cluster, "private-content") > 0.0);
    for id in [others, shared] {
        let show = ["private", "show", &id.to_string()];
        until("the holder has it again", || {
            minidlt(&cluster, "admin-Org03", &show).1.contains(SECRET)
        });
    }
    drop(byzantine);
    cluster.stop_and_verify(HOLDER);
}

//! The files of an archive, with blocks that are linked and no more.

use std::{
    fs,
    path::{Path, PathBuf},
};

use minidlt_protocol::{
    block::{Block, CertifiedBlock, Header},
    genesis::Genesis,
    types::{Hash, Height, Round, RulesVersion, Timestamp},
    vote::Certificate,
};
use tempfile::tempdir;

use super::{Archive, ArchiveError, Writer, file::names, writer::SEGMENT_BLOCKS};
use crate::mock_node::World;

const SEGMENT: u64 = SEGMENT_BLOCKS as u64;
const FIRST: &str = "segments/000000000001-000000010000.blocks";
const SECOND: &str = "segments/000000010001-000000020000.blocks";

/// Adds blocks up to this height, and saves them. Their certificates are of this round.
fn grow(writer: &mut Writer, last: u64, round: u32) {
    while writer.position().height.get() < last {
        let height = writer.position().height.next();
        let zero = Hash::ZERO;
        let header = Header {
            height,
            round: Round::ZERO,
            created: Timestamp::default(),
            previous: writer.position().hash,
            proposer: "node1@Org01".parse().unwrap(),
            transactions_root: zero,
            results_root: zero,
            state_root: zero,
            rules: RulesVersion::LATEST,
        };
        let block = header.hash(&writer.position().network);
        let certificate =
            Certificate { height, round: Round::new(round), block, signatures: vec![] };
        writer
            .push(
                &CertifiedBlock { block: Block { header, transactions: vec![] }, certificate },
                &[],
            )
            .unwrap();
    }
    writer.save().unwrap();
}

fn made(directory: &Path, genesis: &Genesis, last: u64) {
    grow(&mut Writer::open(directory, genesis).unwrap(), last, 0);
}

/// Reads the blocks from a height on, and counts them.
fn count(directory: &Path, from: u64) -> Result<u64, ArchiveError> {
    Archive::open(directory)?
        .blocks(Height::new(from))
        .try_fold(0, |count, entry| entry.map(|_| count + 1))
}

#[test]
fn archive_has_equal_segments_however_its_runs_overlap() {
    let genesis = World::new().user.genesis;
    let alone = tempdir().unwrap();
    let shared = tempdir().unwrap();
    made(alone.path(), &genesis, SEGMENT);
    let open = || Writer::open(shared.path(), &genesis).unwrap();
    let mut one = open();
    let mut other = open();
    grow(&mut one, 5, 1);
    grow(&mut other, 3, 2);
    grow(&mut other, 9, 2);
    let mut third = open();
    assert_eq!(third.saved().get(), 9);
    let mut reader = Archive::open(shared.path()).unwrap().blocks(Height::GENESIS);
    assert!(reader.next().unwrap().is_ok());
    grow(&mut third, SEGMENT + 2, 3);
    assert_eq!(names(&shared.path().join("recent")).unwrap(), ["000000010001-000000010002.blocks"]);
    assert_eq!(reader.map(Result::unwrap).count(), 8, "it goes on in the segment");
    // As on storage where nothing is removed.
    grow(&mut one, 20, 1);
    assert_eq!(count(shared.path(), 1).unwrap(), SEGMENT + 2);
    grow(&mut other, SEGMENT + 1, 2);
    assert_eq!(count(shared.path(), SEGMENT).unwrap(), 3);
    assert!(
        fs::read(alone.path().join(FIRST)).unwrap() == fs::read(shared.path().join(FIRST)).unwrap()
    );
}

#[test]
fn archive_names_a_file_that_is_damaged_missing_or_out_of_place() {
    let genesis = World::new().user.genesis;
    let directory = tempdir().unwrap();
    let foreign = tempdir().unwrap();
    made(directory.path(), &genesis, 2 * SEGMENT + 1);
    made(foreign.path(), &World::new().user.genesis, SEGMENT);
    let at = |name: &str| directory.path().join(name);
    let refused = |path: PathBuf, bytes: Option<Vec<u8>>, expected: &str| {
        let sound = fs::read(&path).unwrap();
        fs::remove_file(&path).unwrap();
        bytes.iter().for_each(|bytes| fs::write(&path, bytes).unwrap());
        let said = count(directory.path(), 1).unwrap_err().to_string();
        assert!(said.contains(expected), "{said}");
        fs::write(&path, sound).unwrap();
    };
    let mut bytes = fs::read(at(FIRST)).unwrap();
    refused(
        at(FIRST),
        Some(bytes[..bytes.len() / 2].to_vec()),
        &format!("{FIRST}: it is truncated or modified"),
    );
    refused(at(FIRST), Some(vec![]), &format!("{FIRST}: it is truncated or modified"));
    *bytes.get_mut(1_000).unwrap() ^= 1;
    refused(at(FIRST), Some(bytes), &format!("{FIRST}: it is truncated or modified"));
    refused(at(FIRST), None, "the file with blocks 1 to 10000 is missing");
    refused(at(SECOND), None, "the file with blocks 10001 to 20000 is missing");
    refused(
        at(FIRST).with_extension("certificates"),
        None,
        "10000.certificates: it is missing; restore",
    );
    refused(
        at(FIRST),
        fs::read(at(SECOND)).ok(),
        &format!("{FIRST}: it has blocks 10001 to 20000, which does not match"),
    );
    refused(
        at(FIRST),
        fs::read(foreign.path().join(FIRST)).ok(),
        &format!("{FIRST}: it belongs to another network"),
    );
    fs::write(at("segments/000000000001-000000000009.blocks"), "").unwrap();
    let said = count(directory.path(), 1).unwrap_err().to_string();
    assert!(
        said.contains("000000000009.blocks and ") && said.contains(&format!("{FIRST} overlap")),
        "{said}"
    );

    let other = Writer::open(foreign.path(), &genesis).err();
    assert!(matches!(other, Some(ArchiveError::OtherNetwork { .. })), "{other:?}");
    let occupied = Writer::open(&at("segments"), &genesis).err();
    assert!(matches!(occupied, Some(ArchiveError::Occupied(_))), "{occupied:?}");
}

#[test]
fn archive_takes_no_certificates_of_other_blocks_for_a_segment() {
    let genesis = World::new().user.genesis;
    let directory = tempdir().unwrap();
    made(directory.path(), &genesis, SEGMENT);
    let (mut last, _) = Archive::open(directory.path())
        .unwrap()
        .blocks(Height::new(SEGMENT))
        .next()
        .unwrap()
        .unwrap();
    // As after a kill between the two files.
    let segment = directory.path().join(FIRST);
    fs::remove_file(&segment).unwrap();
    let mut writer = Writer::open(directory.path(), &genesis).unwrap();
    grow(&mut writer, SEGMENT - 1, 0);
    last.certificate.block = Hash::from_bytes([1; 32]);
    let refused = writer.push(&last, &[]);
    assert!(
        matches!(refused, Err(ArchiveError::OtherCertificates(_))) && !segment.exists(),
        "{refused:?}"
    );
    made(directory.path(), &genesis, SEGMENT);
    assert_eq!(count(directory.path(), 1).unwrap(), SEGMENT);
}

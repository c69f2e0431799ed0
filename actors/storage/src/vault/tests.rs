use std::sync::Arc;

use minidlt_logic::stores::{Note, VaultStore as _};
use minidlt_protocol::{
    private::{Attachment, PrivateRefused},
    transaction::Content,
};
use serde_json::json;
use tempfile::{TempDir, tempdir};

use super::*;

const SECRET: &str = "27.18 for the broker";
const NETWORK: Hash = Hash::ZERO;

fn new(number: u8, expires: u64) -> New {
    let record = Content::from_json(&json!({ "price": SECRET, "number": number }));
    let content = PrivateContent::new("trader@Org01".parse().unwrap(), [number; 32], record);
    let id = ContentId { record: Hash::from_bytes([number; 32]), root: content.root().unwrap() };
    New { id, by: "Org01".parse().unwrap(), expires: Timestamp::from_millis(expires), content }
}

fn at(millis: u64) -> Timestamp {
    Timestamp::from_millis(millis)
}

fn held(new: &New, until: Option<u64>) -> Event {
    Event::Held { id: new.id, until: until.map(Timestamp::from_millis) }
}

fn vault() -> (TempDir, Vault) {
    let directory = tempdir().unwrap();
    let vault = open(&directory);
    (directory, vault)
}

fn open(directory: &TempDir) -> Vault {
    open_with(directory, LIMITS)
}

const LIMITS: Limits = Limits { organisation_bytes: 1 << 40, attachment_bytes: 1 << 30 };

fn open_with(directory: &TempDir, limits: Limits) -> Vault {
    Vault::open(directory.path(), "Org01".parse().unwrap(), NETWORK, limits).unwrap()
}

/// Whether any file below a directory contains these bytes.
fn is_somewhere(directory: &Path, bytes: &[u8]) -> bool {
    fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).any(|path| {
        if path.is_dir() {
            is_somewhere(&path, bytes)
        } else {
            fs::read(path).unwrap().windows(bytes.len()).any(|window| window == bytes)
        }
    })
}

fn has_keys(directory: &TempDir) -> bool {
    let file = fs::read(directory.path().join(KEYS_FILE)).unwrap();
    file.as_chunks::<KEY_BYTES>().0.iter().any(|key| *key != [0; KEY_BYTES])
}

fn fetched(New { id, by, content, .. }: &New) -> FetchedContent {
    FetchedContent { id: *id, by: by.clone(), content: content.clone() }
}

fn lacking(vault: &Vault) -> Vec<Hash> {
    vault.lacking(None, 9).unwrap().iter().map(|id| id.record).collect()
}

fn slot(vault: &Vault, new: &New) -> Slot {
    vault.read::<Entry>(ENTRY, &new.id).unwrap().unwrap().slot
}

#[test]
fn vault_keeps_contents_encrypted_until_they_expire() {
    let (directory, vault) = vault();
    let all = [new(1, 100), new(2, 100), new(3, 100)];
    let late = new(4, 0);
    vault.keep(&all).unwrap();
    vault
        .follow(
            Height::new(7),
            &Hash::ZERO,
            &[held(&all[0], None), held(&all[2], Some(200)), held(&late, None)],
        )
        .unwrap();
    drop(vault);
    assert!(!is_somewhere(directory.path(), SECRET.as_bytes()));

    let vault = open(&directory);
    let there =
        || all.each_ref().map(|one| vault.get(&one.id).unwrap().as_ref() == Some(&one.content));
    assert_eq!(vault.reached().unwrap(), (Height::new(7), Some(Hash::ZERO)));
    assert_eq!(lacking(&vault), [late.id.record]);
    let secret = vault.keys.get(slot(&vault, &all[1])).unwrap().unwrap();
    assert!(is_somewhere(directory.path(), &secret));
    assert_eq!(vault.forget_expired(at(100), at(0)).unwrap(), 0);
    assert_eq!(vault.forget_expired(at(101), at(0)).unwrap(), 1);
    assert!(!is_somewhere(directory.path(), &secret), "its key is destroyed");
    assert_eq!(there(), [true, false, true], "the second one was never committed");
    assert_eq!(
        vault.forget_expired(at(201), at(200)).unwrap(),
        0,
        "the ledger's clock alone may be wrong"
    );
    assert_eq!(vault.forget_expired(at(201), at(201)).unwrap(), 1);
    assert_eq!(there(), [true, false, false], "the term of the third one is over");
    assert_eq!(vault.keep_fetched(&[fetched(&late)]).unwrap(), 1);
    assert_eq!(vault.keep_fetched(&[fetched(&all[1])]).unwrap(), 0, "nobody lacks it");
    assert!(lacking(&vault).is_empty());
    let bytes = fs::metadata(directory.path().join(KEYS_FILE)).unwrap().len();
    assert_eq!(bytes / KEY_BYTES as u64, 3, "the place of a destroyed key is used again");
}

#[test]
fn content_of_a_proposal_is_discarded_unless_this_node_has_promised_to_hold_it() {
    let (_directory, vault) = vault();
    vault.keep(&[new(1, 100)]).unwrap();
    (1..=4).for_each(|number| {
        assert!(vault.keep_proposed(&[new(number, 100)], at(50)).unwrap().is_empty())
    });
    vault.keep(&[new(2, 100)]).unwrap();
    vault.follow(Height::new(1), &Hash::ZERO, &[held(&new(3, 100), None)]).unwrap();
    let place = slot(&vault, &new(4, 100));
    let ids = [1, 2, 3, 4].map(|number| new(number, 100).id);
    assert_eq!(
        [50, 51].map(|time| vault.proposed_before(at(time)).unwrap()),
        [vec![], vec![ids[3]]]
    );
    vault.discard(&ids).unwrap();
    assert_eq!(ids.map(|id| vault.holds(&id).unwrap()), [true, true, true, false]);
    assert_eq!(vault.keys.get(place).unwrap(), None);
}

#[test]
fn purged_content_is_gone_for_good() {
    let (_directory, vault) = vault();
    let one = new(1, 100);
    let other = new(2, 100);
    // The same content in another record stays.
    let copy = New { id: ContentId { record: Hash::from_bytes([9; 32]), ..one.id }, ..new(1, 100) };
    let copied = copy.id;
    vault.keep(&[new(1, 100), copy]).unwrap();
    let place = slot(&vault, &one);
    let purged = [&one, &other].map(|one| Event::Purged(one.id.record));
    let found = [&[held(&one, None), held(&other, None)], &purged[..]].concat();
    for _again in 0..2 {
        vault.follow(Height::new(1), &Hash::ZERO, &found).unwrap();
        assert_eq!(vault.get(&one.id).unwrap(), None);
        assert_eq!(vault.keys.get(place).unwrap(), None);
        assert!(lacking(&vault).is_empty());
        // Somebody who shares it at the same time does not bring it back.
        vault.keep(&[new(1, 300)]).unwrap();
        assert_eq!(vault.keep_fetched(&[fetched(&one)]).unwrap(), 0);
        assert!(!vault.holds(&one.id).unwrap());
    }
    assert!(vault.get(&copied).unwrap().is_some());
}

#[test]
fn host_keeps_a_purged_content_only_while_a_member_may() {
    let (_directory, vault) = vault();
    let invoice = new(1, 100);
    let record = invoice.id.record;
    let [farm, dairy, mill] = ["Farm", "Dairy", "Mill"].map(|name| name.parse::<Name>().unwrap());
    let granted = |to: &Name| Event::Granted { record, to: to.clone() };
    let follow = |events: &[Event]| vault.follow(Height::new(1), &Hash::ZERO, events).unwrap();
    vault.keep(&[new(1, 100)]).unwrap();
    let place = slot(&vault, &invoice);
    follow(&[held(&invoice, None), granted(&farm), granted(&dairy)]);
    follow(&[Event::PurgedBy { record, signers: vec![farm.clone()] }]);
    assert!(vault.is_held(&invoice.id).unwrap());
    assert_eq!(
        [&farm, &dairy].map(|member| vault.is_purged_for(&record, member).unwrap()),
        [true, false]
    );

    let by_both = Event::PurgedBy { record, signers: vec![dairy.clone(), farm] };
    follow(&[held(&invoice, None), granted(&dairy), by_both.clone()]);
    assert_eq!(vault.keys.get(place).unwrap(), None);
    assert_eq!(
        vault.keep_fetched(&[fetched(&invoice)]).unwrap(),
        0,
        "no other node brings it back"
    );

    // A former holder moves here.
    follow(&[held(&invoice, None), granted(&mill), by_both]);
    assert_eq!(vault.keep_fetched(&[fetched(&invoice)]).unwrap(), 1);
}

#[test]
fn vault_remembers_with_whom_a_record_was_shared() {
    let (_directory, vault) = vault();
    let records = [1, 2].map(|n| new(n, 0).id.record);
    let names: [Name; 2] = ["Org05", "Org06"].map(|name| name.parse().unwrap());
    assert!(vault.noted(&records[0], Note::Shared).unwrap().is_empty());
    let events = names.clone().map(|with| Event::Shared { record: records[0], with });
    vault.follow(Height::new(2), &Hash::ZERO, &events).unwrap();
    assert_eq!(vault.noted(&records[0], Note::Shared).unwrap(), names);
    vault
        .follow(
            Height::new(9),
            &Hash::ZERO,
            &names.clone().map(|by| Event::Claimed { record: records[1], by }),
        )
        .unwrap();
    assert_eq!(vault.noted(&records[1], Note::Claimed).unwrap(), names);
    assert!(vault.noted(&records[1], Note::Shared).unwrap().is_empty());
}

#[test]
fn crash_while_a_content_is_forgotten_leaves_no_key_and_harms_no_other_content() {
    let (directory, vault) = vault();
    let one = new(1, 100);
    let other = new(2, 100);
    vault.keep(std::slice::from_ref(&one)).unwrap();
    let place = slot(&vault, &one);
    // All that `forget` does before it destroys the key.
    let mut batch = WriteBatch::default();
    [ENTRY, SEALED, WAITING].iter().for_each(|kind| batch.delete_row(*kind, &one.id));
    batch.put(rows::doomed(place), []);
    vault.write(batch, true).unwrap();
    drop(vault);

    let vault = open(&directory);
    assert_eq!(vault.keys.get(place).unwrap(), None);
    vault.keep(std::slice::from_ref(&other)).unwrap();
    assert_eq!(slot(&vault, &other), place, "its place is used again");
    drop(vault);
    assert_eq!(open(&directory).get(&other.id).unwrap(), Some(other.content));
}

#[test]
fn content_is_kept_as_long_as_any_transaction_may_need_it() {
    let (_directory, vault) = vault();
    vault.keep(&[new(1, 100)]).unwrap();
    vault.keep(&[new(1, 200)]).unwrap();
    assert_eq!(vault.forget_expired(at(150), at(0)).unwrap(), 0);
    assert_eq!(vault.forget_expired(at(250), at(0)).unwrap(), 1);
    // What the ledger says counts more, also if the content comes later.
    let late = new(2, 100);
    vault.follow(Height::new(1), &Hash::ZERO, &[held(&late, None)]).unwrap();
    vault.keep(std::slice::from_ref(&late)).unwrap();
    vault.keep(&[new(2, 200)]).unwrap();
    assert_eq!(vault.forget_expired(at(250), at(0)).unwrap(), 0);
    assert!(vault.is_held(&late.id).unwrap());
}

#[test]
fn organisation_has_only_its_own_share_of_the_disk() {
    let (directory, vault) = vault();
    let one = new(1, 100);
    let two = new(2, 100);
    let three = new(3, 100);
    assert!(vault.keep(std::slice::from_ref(&one)).unwrap().is_empty());
    let bytes = vault.read::<Entry>(ENTRY, &one.id).unwrap().unwrap().bytes;
    drop(vault);

    // Enough for two, however long they have been there.
    let vault = open_with(&directory, Limits { organisation_bytes: 2 * bytes, ..LIMITS });
    vault.follow(Height::new(1), &Hash::ZERO, &[held(&one, None)]).unwrap();
    assert!(vault.keep(std::slice::from_ref(&two)).unwrap().is_empty());
    assert_eq!(vault.keep(std::slice::from_ref(&three)).unwrap(), [three.id].into());
    assert!(!vault.holds(&three.id).unwrap());
    let others = New { by: "Org02".parse().unwrap(), ..new(4, 100) };
    assert!(vault.keep(std::slice::from_ref(&others)).unwrap().is_empty(), "others have room");
    vault.forget_expired(at(101), at(0)).unwrap();
    assert!(vault.keep(std::slice::from_ref(&three)).unwrap().is_empty(), "there is room again");
    // What the ledger says that it holds, it must hold.
    let more = new(5, 100);
    vault.follow(Height::new(2), &Hash::ZERO, &[held(&more, None)]).unwrap();
    assert!(vault.keep(std::slice::from_ref(&more)).unwrap().is_empty());
}

#[test]
fn vault_without_its_keys_or_with_damage_fetches_again() {
    let (directory, vault) = vault();
    let one = new(1, 100);
    let two = new(2, 100);
    vault.keep(&[new(1, 100), new(2, 100)]).unwrap();
    vault.follow(Height::new(7), &Hash::ZERO, &[held(&one, None), held(&two, None)]).unwrap();
    vault.keys.destroy(&[slot(&vault, &one)]).unwrap();
    assert_eq!(vault.get(&one.id).unwrap(), None);
    assert_eq!(lacking(&vault), [one.id.record]);
    assert!(vault.get(&two.id).unwrap().is_some());
    drop(vault);
    // Either half may only be misplaced.
    let [keys, contents, away] =
        [KEYS_FILE, DIRECTORY, "away"].map(|name| directory.path().join(name));
    for half in [&keys, &contents] {
        fs::rename(half, &away).unwrap();
        let refused = Vault::open(directory.path(), "Org01".parse().unwrap(), NETWORK, LIMITS)
            .err()
            .unwrap()
            .to_string();
        assert!(refused.contains(&format!("{} is gone", half.display())), "{refused}");
        if half == &contents {
            // As where its disk is not mounted.
            fs::create_dir(half).unwrap();
            assert!(
                Vault::open(directory.path(), "Org01".parse().unwrap(), NETWORK, LIMITS).is_err()
            );
            fs::remove_dir(half).unwrap();
        }
        fs::rename(&away, half).unwrap();
    }
    assert!(open(&directory).get(&two.id).unwrap().is_some());
    fs::remove_file(&keys).unwrap();
    fs::remove_dir_all(&contents).unwrap();
    let vault = open(&directory);
    assert!(!vault.holds(&two.id).unwrap());
    assert_eq!(vault.reached().unwrap().0, Height::default(), "so the ledger is searched again");
}

fn flip(path: &Path, at: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[at] ^= 1;
    fs::write(path, bytes).unwrap();
}

/// A closed vault that holds the contents 1 to `count`, each from a write of its own.
fn closed_vault(count: u8) -> TempDir {
    let (directory, vault) = vault();
    for number in 1..=count {
        vault.keep(&[new(number, 100)]).unwrap();
        let events = [held(&new(number, 100), None)];
        vault.follow(Height::new(number.into()), &Hash::ZERO, &events).unwrap();
    }
    directory
}

fn count_readable(vault: &Vault) -> usize {
    (1..=9).filter(|number| vault.get(&new(*number, 100).id).unwrap().is_some()).count()
}

#[test]
fn vault_that_is_older_than_its_keys_is_refused_until_the_operator_accepts_that() {
    let directory = closed_vault(9);
    let keys = directory.path().join(KEYS_FILE);
    let files = fs::read_dir(directory.path().join(DIRECTORY)).unwrap();
    let mut paths = files.map(|entry| entry.unwrap().path());
    let log = paths.find(|path| path.extension().is_some_and(|end| end == "log")).unwrap();
    let sound = [&log, &keys].map(|path| fs::read(path).unwrap());

    flip(&log, sound[0].len() / 2);
    let refused = Vault::open(directory.path(), "Org01".parse().unwrap(), NETWORK, LIMITS);
    let refused = refused.map(drop).unwrap_err().to_string();
    assert!(refused.contains("an older copy") && refused.contains("--size /32"), "{refused}");

    flip(&log, sound[0].len() / 2);
    assert!([&log, &keys].map(|path| fs::read(path).unwrap()) == sound, "nothing was changed");

    flip(&log, sound[0].len() / 2);
    fs::write(&keys, &sound[1][..9 * KEY_BYTES]).unwrap();
    assert!((1..9).contains(&count_readable(&open(&directory))));
}

#[test]
fn key_file_that_is_older_than_the_vault_is_refused_until_the_operator_accepts_that() {
    let directory = closed_vault(3);
    let keys = File::options().write(true).open(directory.path().join(KEYS_FILE)).unwrap();

    keys.set_len(2 * KEY_BYTES as u64).unwrap();
    let refused = Vault::open(directory.path(), "Org01".parse().unwrap(), NETWORK, LIMITS);
    let refused = refused.map(drop).unwrap_err().to_string();
    assert!(refused.contains("truncate --size 96 "), "{refused}");

    keys.set_len(96).unwrap();
    let vault = open(&directory);
    assert_eq!((count_readable(&vault), lacking(&vault).len()), (2, 1));
}

#[test]
fn vault_opens_with_an_earlier_note_or_without_a_valid_one() {
    let directory = closed_vault(1);
    let path = directory.path().join(KEYS_FILE);
    let noted = || Keys::open(&path, wrapping::Wrapping::default()).unwrap().noted().unwrap();
    let earlier = fs::read(&path).unwrap();
    open(&directory).follow(Height::new(2), &Hash::ZERO, &[held(&new(2, 100), None)]).unwrap();
    let last = noted();

    // After a crash between the two writes, from an earlier release, and with a flipped bit.
    let mut flipped = earlier.clone();
    flipped[KEY_BYTES] ^= 1;
    for keys in [&earlier[..], &earlier[..KEY_BYTES], &flipped[..]] {
        fs::write(&path, keys).unwrap();
        assert!(noted() < last);
        assert_eq!(count_readable(&open(&directory)), 1);
        assert_eq!(noted(), last);
    }
}

#[test]
fn damaged_content_stays_until_it_is_replaced_or_purged() {
    let directory = closed_vault(3);
    let keys = directory.path().join(KEYS_FILE);
    let flip_all = || (0..3).for_each(|slot| flip(&keys, slot * KEY_BYTES));

    flip_all();
    assert_eq!(count_readable(&open(&directory)), 0);
    assert_eq!(lacking(&open(&directory)).len(), 3);
    flip_all();
    let vault = open(&directory);
    assert_eq!((count_readable(&vault), lacking(&vault)), (3, vec![]));
    drop(vault);

    flip_all();
    let vault = open(&directory);
    assert_eq!(count_readable(&vault), 0);
    assert_eq!(vault.keep_fetched(&[fetched(&new(1, 100))]).unwrap(), 1);
    let purge = Event::Purged(new(2, 100).id.record);
    vault.follow(Height::new(4), &Hash::ZERO, &[purge]).unwrap();
    vault.give_up(&new(3, 100).id).unwrap();
    assert_eq!([0, 1, 2].map(|slot| vault.keys.get(slot).unwrap()), [None; 3]);
    assert_eq!(count_readable(&vault), 1);
}

/// RocksDB would read such a list of files for ever.
#[test]
fn vault_with_a_record_of_another_kind_in_its_manifest_is_refused() {
    let (directory, vault) = vault();
    drop(vault);
    let mut files =
        fs::read_dir(directory.path().join(DIRECTORY)).unwrap().map(|entry| entry.unwrap().path());
    let manifest = files.find(|path| path.to_string_lossy().contains("MANIFEST")).unwrap();
    let mut bytes = fs::read(&manifest).unwrap();
    // The kind of the second record. The length of the first is in its head, little-endian.
    let second = 7 + usize::from(u16::from_le_bytes([bytes[4], bytes[5]]));
    bytes[second + 6] ^= 4;
    fs::write(&manifest, bytes).unwrap();
    let refused = Vault::open(directory.path(), "Org01".parse().unwrap(), NETWORK, LIMITS)
        .map(drop)
        .unwrap_err();
    assert!(refused.to_string().contains("damaged: its file MANIFEST"), "{refused}");
}

#[test]
fn vault_searches_the_ledger_of_a_new_network_from_its_beginning() {
    let (directory, vault) = vault();
    vault.follow(Height::new(7), &Hash::ZERO, &[held(&new(1, 0), None)]).unwrap();
    drop(vault);
    let vault =
        Vault::open(directory.path(), "Org01".parse().unwrap(), Hash::from_bytes([1; 32]), LIMITS)
            .unwrap();
    assert_eq!((vault.reached().unwrap().0, lacking(&vault)), (Height::default(), vec![]));
    drop(vault);
    assert_eq!(
        open(&directory).reached().unwrap().0,
        Height::default(),
        "what was forgotten is found again"
    );
}

#[test]
fn term_ends_by_the_clock_and_a_transaction_by_the_ledger() {
    let (_directory, vault) = vault();
    let held_one = new(1, 100);
    let waiting = new(2, 100);
    vault.keep(&[new(1, 100), new(2, 100)]).unwrap();
    vault.follow(Height::new(1), &Hash::ZERO, &[held(&held_one, Some(100))]).unwrap();
    assert_eq!(vault.forget_expired(at(50), at(101)).unwrap(), 1);
    assert!(!vault.holds(&held_one.id).unwrap());
    // A block that this node has not seen yet may hold its transaction.
    assert!(vault.holds(&waiting.id).unwrap());
    assert_eq!(vault.forget_expired(at(101), at(101)).unwrap(), 1);
}

#[test]
fn place_of_a_content_is_not_given_away_if_its_key_is_gone() {
    let (directory, vault) = vault();
    let one = new(1, 100);
    let two = new(2, 100);
    let three = new(3, 100);
    vault.keep(&[new(1, 100), new(2, 100)]).unwrap();
    drop(vault);
    // A copy of the keys that is older than the contents, and has a key that belongs to nothing.
    fs::write(
        directory.path().join(KEYS_FILE),
        [[0; KEY_BYTES], [0; KEY_BYTES], [0; KEY_BYTES], [7; KEY_BYTES]].concat(),
    )
    .unwrap();
    let vault = open(&directory);
    assert_eq!(vault.keys.get(3).unwrap(), None, "keys of nothing are destroyed");
    vault.keep(std::slice::from_ref(&three)).unwrap();
    assert_eq!(slot(&vault, &three), 2);
    for lost in [&one, &two] {
        assert_eq!(vault.get(&lost.id).unwrap(), None);
    }
    assert_eq!(vault.get(&three.id).unwrap(), Some(three.content));
}

/// More than one piece, and a rest.
const FILE_BYTES: usize = 2 * PIECE_BYTES + 5;

/// A record with an attachment, and the file.
fn with_file(number: u8, expires: u64) -> (New, Vec<u8>) {
    let New { id, by, expires, content } = new(number, expires);
    let file: Vec<u8> = SECRET.bytes().cycle().take(FILE_BYTES).collect();
    let sha256 = Hash::from_bytes(openssl::sha::sha256(&file));
    let attachment = Attachment { name: "invoice.pdf".into(), bytes: FILE_BYTES as u64, sha256 };
    let content = content.with_attachments(vec![attachment]);
    let id = ContentId { root: content.root().unwrap(), ..id };
    (New { id, by, expires, content }, file)
}

fn receive(vault: &Arc<Vault>, new: &New, file: &[u8]) -> Result<(), AttachmentError> {
    let wanted = vault.missing(&new.id).unwrap().remove(0);
    let mut incoming = vault.receive(wanted).unwrap().unwrap();
    // Parts of any size.
    file.chunks(PIECE_BYTES - 7).try_for_each(|part| incoming.write(part))?;
    incoming.finish()
}

fn files(directory: &TempDir) -> usize {
    fs::read_dir(directory.path().join(ATTACHMENTS)).unwrap().count()
}

fn read(vault: &Arc<Vault>, new: &New) -> Option<Vec<u8>> {
    let leaf = new.content.attached().unwrap()[0].0;
    let file = vault.open_attachment(&ContentId { root: leaf, ..new.id }).unwrap()?;
    (0..file.pieces())
        .map(|number| file.piece(number).unwrap())
        .collect::<Option<Vec<_>>>()
        .map(|pieces| pieces.concat())
}

#[test]
fn attachment_lives_and_ends_with_its_record() {
    let (directory, vault) = vault();
    let vault = Arc::new(vault);
    let (one, file) = with_file(1, 100);
    let (two, _) = with_file(2, 100);
    let (late, _) = with_file(3, 100);
    assert!(vault.keep(&[with_file(1, 100).0, with_file(2, 100).0]).unwrap().is_empty());
    assert_eq!(read(&vault, &one), None);
    receive(&vault, &one, &file).unwrap();
    receive(&vault, &two, &file).unwrap();
    assert!(vault.missing(&one.id).unwrap().is_empty());
    vault.follow(Height::new(1), &Hash::ZERO, &[held(&one, Some(200)), held(&late, None)]).unwrap();
    drop(vault);

    let vault = Arc::new(open(&directory));
    assert_eq!(read(&vault, &one).as_ref(), Some(&file));
    assert!(!is_somewhere(directory.path(), SECRET.as_bytes()), "it is encrypted");
    assert_eq!(
        vault.forget_expired(at(101), at(101)).unwrap(),
        2,
        "the second record and its file"
    );
    assert_eq!((read(&vault, &two), files(&directory)), (None, 1));
    assert_eq!(vault.forget_expired(at(201), at(201)).unwrap(), 2);
    assert_eq!((read(&vault, &one), files(&directory)), (None, 0));

    // Its attachment is lacking as soon as the content is here.
    assert_eq!(lacking(&vault), [late.id.record]);
    assert_eq!(vault.keep_fetched(&[fetched(&late)]).unwrap(), 1);
    assert_eq!(lacking(&vault), [late.id.record]);
    receive(&vault, &late, &file).unwrap();
    assert!(lacking(&vault).is_empty());
    vault.follow(Height::new(2), &Hash::ZERO, &[Event::Purged(late.id.record)]).unwrap();
    assert_eq!((read(&vault, &late), files(&directory)), (None, 0));
    assert!(!has_keys(&directory));
}

#[test]
fn attachment_that_is_cut_off_or_changed_leaves_nothing() {
    let (directory, vault) = vault();
    let vault = Arc::new(vault);
    let (one, file) = with_file(1, 100);
    vault.keep(&[with_file(1, 100).0]).unwrap();
    let mut changed = file.clone();
    changed[PIECE_BYTES] ^= 1;
    assert!(matches!(receive(&vault, &one, &changed), Err(AttachmentError::Digest)));
    assert!(matches!(receive(&vault, &one, &file[1..]), Err(AttachmentError::TooShort { .. })));
    assert!(matches!(
        receive(&vault, &one, &[file.as_slice(), b"x"].concat()),
        Err(AttachmentError::TooLong(_))
    ));
    let mut broken_off = vault.receive(vault.missing(&one.id).unwrap().remove(0)).unwrap().unwrap();
    broken_off.write(&file[..PIECE_BYTES]).unwrap();
    assert_eq!(files(&directory), 1);
    drop(broken_off);
    assert_eq!(files(&directory), 0);
    // What a crash leaves is removed at the next start.
    fs::write(vault.file_of(&one.id).with_extension("7.part"), "x").unwrap();
    receive(&vault, &one, &file).unwrap();
    drop(vault);
    let vault = Arc::new(open(&directory));
    assert_eq!((files(&directory), read(&vault, &one).as_ref()), (1, Some(&file)));

    // Damage on the disk is noticed, and the file fetched again.
    vault.follow(Height::new(1), &Hash::ZERO, &[held(&one, None)]).unwrap();
    let path =
        fs::read_dir(directory.path().join(ATTACHMENTS)).unwrap().next().unwrap().unwrap().path();
    flip(&path, 3);
    assert_eq!(read(&vault, &one), None);
    assert_eq!(lacking(&vault), [one.id.record]);

    // Until then, the intact file brings it back.
    drop(vault);
    drop(open(&directory));
    flip(&path, 3);
    let vault = Arc::new(open(&directory));
    assert_eq!((read(&vault, &one).as_ref(), lacking(&vault)), (Some(&file), vec![]));

    flip(&path, 3);
    assert_eq!(read(&vault, &one), None);
    receive(&vault, &one, &file).unwrap();
    assert_eq!((read(&vault, &one), files(&directory)), (Some(file), 1));

    vault.follow(Height::new(2), &Hash::ZERO, &[Event::Purged(one.id.record)]).unwrap();
    assert!(!has_keys(&directory), "the key of the damaged file is gone, too");
}

#[test]
fn attachments_are_offered_until_the_ledger_says_who_holds_them() {
    let (_directory, vault) = vault();
    let (one, _) = with_file(1, 100);
    let to: Name = "Org03".parse().unwrap();
    let other: Name = "Org04".parse().unwrap();
    vault.keep(&[with_file(1, 100).0]).unwrap();
    vault.offer_attachments(&one.id, std::slice::from_ref(&to), at(100)).unwrap();
    let is_offered = |to, now| vault.is_offered(&one.id.record, to, at(now)).unwrap();
    assert_eq!(
        [is_offered(&to, 100), is_offered(&to, 101), is_offered(&other, 1)],
        [true, false, false]
    );
    vault.follow(Height::new(1), &Hash::ZERO, &[held(&one, None)]).unwrap();
    assert!(!is_offered(&to, 1));
}

#[test]
fn nearly_full_disk_is_no_full_share() {
    let (_directory, mut vault) = vault();
    let new = new(1, 9);
    vault.min_free_bytes = u64::MAX;
    assert_eq!(vault.keep(std::slice::from_ref(&new)).unwrap(), BTreeSet::from([new.id]));
    assert_eq!(vault.no_room(&new.id, &new.by).unwrap(), PrivateRefused::DiskFull);
    assert!(!vault.change().may_warn(), "the log has it already");

    vault.min_free_bytes = 0;
    vault.room = Mutex::new(DiskSpace::new(Limits { organisation_bytes: 1, ..LIMITS }));
    assert_eq!(vault.keep(std::slice::from_ref(&new)).unwrap(), BTreeSet::from([new.id]));
    assert_eq!(vault.no_room(&new.id, &new.by).unwrap(), PrivateRefused::Full(new.by));
}

#[test]
fn what_was_given_up_keeps_nothing_new_out() {
    let (_directory, vault) = vault();
    let one = new(1, 100);
    let bytes = disk_space::MAX_WAITING_BYTES;
    vault.keep(std::slice::from_ref(&one)).unwrap();
    let entry = vault.read::<Entry>(ENTRY, &one.id).unwrap().unwrap();
    let mut batch = WriteBatch::default();
    batch.put_row(ENTRY, &one.id, &Entry { bytes, ..entry });
    vault.write(batch, false).unwrap();
    vault.change().take(&one.by, bytes, true);
    assert!(!vault.change().has(&one.by, 1, false));
    vault.forget_expired(at(50), at(101)).unwrap();
    assert!(vault.change().has(&one.by, 1, false), "no block has come since");
}

#[test]
fn term_that_ended_before_the_last_search_still_expires() {
    let (_directory, vault) = vault();
    let all = [new(1, 900)];
    vault.keep(&all).unwrap();
    assert_eq!(vault.forget_expired(at(500), at(500)).unwrap(), 0);
    vault.follow(Height::new(1), &Hash::ZERO, &[held(&all[0], Some(100))]).unwrap();
    assert_eq!(vault.forget_expired(at(500), at(500)).unwrap(), 1);
}

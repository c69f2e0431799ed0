//! Fuzz target `genesis`: genesis files.

use minidlt_protocol::{
    codec,
    genesis::{self, Genesis},
    limits::MAX_GENESIS_BYTES,
    state::genesis_head,
};

use super::memory::bounded;

pub fn run(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let Ok(genesis) = bounded(text.len(), || yaml_serde::from_str::<Genesis>(text)) else { return };
    if let Err(error) = genesis::check(&genesis) {
        assert!(!error.to_string().contains('\n'), "an error is one line: {error}");
        return;
    }
    let id = genesis.id();
    let registry = genesis.registry();
    let validators = registry.orderers();
    assert!(validators.quorum() >= 1 && validators.quorum() <= validators.as_slice().len());
    let (head, _) = genesis_head(&genesis).expect("a genesis that passes has a state");
    assert_eq!(head.hash, id);
    let encoded = codec::encode(&genesis);
    assert_eq!(
        codec::decode_canonical::<Genesis>(&encoded, MAX_GENESIS_BYTES).as_ref(),
        Ok(&genesis)
    );
    let text = yaml_serde::to_string(&genesis).expect("a genesis is YAML");
    assert_eq!(yaml_serde::from_str::<Genesis>(&text).expect("as it was written"), genesis);
}

//! Today's code must judge old blocks as the release did that saved them.

use minidlt_protocol::{state::ExecutionResult, types::RulesVersion};
use minidlt_simulator::{
    saved_chain::{self, SavedChain},
    search::Search,
};

use crate::{files, run};

#[test]
fn chains_of_each_release_get_the_same_verdicts() {
    let mut differences = Vec::new();
    let mut versions = Vec::new();
    for file in files("../data/chains", "gz") {
        for chain in saved_chain::read(&file).unwrap() {
            versions.extend(chain.blocks.iter().map(|block| block.rules));
            if let Some(difference) = chain.first_difference().unwrap() {
                differences.push(format!("{}: {difference}", chain.name));
            }
        }
    }
    assert!(differences.is_empty(), "released rules have changed:\n{}", differences.join("\n"));

    for released in (1..=RulesVersion::PREVIOUS.get()).map(RulesVersion::new) {
        assert!(versions.contains(&released), "no saved chain has rules {released}");
    }
}

#[test]
fn replay_notices_another_result_validity_or_audit() {
    let mut search = Search::default();
    let mut chains = (1..).filter_map(|seed| {
        SavedChain::of("a seed".into(), &run(&mut search, seed).world.network).unwrap()
    });
    let is_audited = |chain: &SavedChain| !chain.contents.is_empty();
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR"));
    saved_chain::write(&folder.join("chain.gz"), &[chains.find(is_audited).unwrap()]).unwrap();
    let chain = saved_chain::read(&folder.join("chain.gz")).unwrap().remove(0);
    assert_eq!(chain.first_difference().unwrap(), None);

    let changes: [fn(&mut SavedChain); 3] = [
        |chain| chain.blocks[0].outcome.as_mut().unwrap().results.push(ExecutionResult::Ok),
        |chain| chain.blocks[0].outcome = None,
        |chain| chain.blocks.last_mut().unwrap().audit = Some(vec!["a finding".into()]),
    ];
    for change in changes {
        let mut changed = chain.clone();
        change(&mut changed);
        assert!(changed.first_difference().unwrap().is_some());
    }
}

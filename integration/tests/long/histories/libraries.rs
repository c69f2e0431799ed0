//! Edits through the client libraries.

use std::process::Command;

use minidlt_client::{Client, block_on, keyed::Request};
use minidlt_integration::root;
use minidlt_simulator::{model::Member, world::convert};
use serde_json::Value;

use crate::network::{RealNetwork, Verdict};

/// `edits` are as in a file for `record apply`.
pub fn rust(network: &RealNetwork, author: Member, edits: &Value) -> Verdict {
    network.note(format!("Client::revise as {author}: {edits}"));
    let requests: Vec<Request> = convert(edits).unwrap();
    match block_on(async {
        Client::connect(network.directory_of(author)).await?.revise(&requests).await
    }) {
        Ok(Some(commit)) if commit.result.is_ok() => {
            Ok(format!("committed in block {}", commit.height))
        }
        Ok(Some(commit)) => Err(format!("{:?}", commit.result)),
        Ok(None) => Err("nothing would change".into()),
        Err(error) => Err(error.to_string()),
    }
}

pub fn python(network: &RealNetwork, signers: &[Member], edits: &Value) -> Verdict {
    let mut command =
        Command::new(std::env::var("TEST_PYTHON").expect("integration/test.sh sets TEST_PYTHON"));
    command.env("PYTHONPATH", root().join("node/clients/python/src"));
    run_script(network, command, "client.py", signers, edits)
}

pub fn typescript(network: &RealNetwork, signers: &[Member], edits: &Value) -> Verdict {
    run_script(network, Command::new("node"), "client.mjs", signers, edits)
}

fn run_script(
    network: &RealNetwork,
    mut command: Command,
    script: &str,
    signers: &[Member],
    edits: &Value,
) -> Verdict {
    command
        .arg(root().join("integration/tests/long/histories").join(script))
        .arg(edits.to_string());
    command.args(signers.iter().map(|signer| network.directory_of(*signer)));
    let printed = network.run(&mut command).expect("the script catches the library's errors");
    if printed.ends_with("accepted") { Ok(printed) } else { Err(printed) }
}

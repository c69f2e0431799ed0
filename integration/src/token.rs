//! Nodes whose keys are in SoftHSM. Files in a node's directory control its token: see `token.c`.

use std::{fs, process::Command};

use crate::{Cluster, program, root, run};

const CREATE: &str = r#"mkdir tokens; echo "directories.tokendir = $PWD/tokens" > softhsm2.conf; echo 8642 > pin
    SOFTHSM2_CONF=softhsm2.conf softhsm2-util --init-token --free --label "my hsm" --so-pin 0000 --pin 8642
    cc -shared -fPIC -o module.so -DHOME="\"$PWD\"" -DDELAY_MS="$1" "$0" -ldl"#;

impl Cluster {
    /// Gives each node a token and a new key in it, of these kinds in turn. Call it before the
    /// first start.
    pub fn use_tokens(&self, kinds: &[&str], delay_ms: u64) {
        for (node, kind) in (0..self.size()).zip(kinds.iter().cycle()) {
            let file = self.node(node).join("node.key");
            let source = root().join("integration/src/token.c");
            run(Command::new("sh")
                .args(["-ec", CREATE])
                .arg(source)
                .arg(delay_ms.to_string())
                .current_dir(self.node(node)));
            fs::remove_file(&file).expect("removed");
            let uri = self.token_uri(node, "node") + "&pin-source=pin";
            let key = run(program(&[])
                .args(["keygen", "--kind", kind, "--token", &uri, "--out"])
                .arg(file));
            self.change_genesis(|genesis| {
                genesis.nodes[node].public_key =
                    serde_json::from_value(key.trim().into()).expect("a key")
            });
        }
    }

    /// Without a PIN.
    pub fn token_uri(&self, node: usize, object: &str) -> String {
        format!(
            "pkcs11:token=my%20hsm;object={object}?module-path={}/module.so",
            self.node(node).display()
        )
    }
}

//! Keys and certificates through a network's life, handled as operators do.

mod added_node;
mod admin;
mod at_rest;
mod company_ca;
mod pki;
mod production;
mod revocation;
mod token_quirks;
mod tokens;

use minidlt_integration::Cluster;

use crate::manual::type_in;

/// `ca DIR KEY-OPTION…` makes a CA of Org01, and `sign DIR` answers a request with it.
const PRELUDE: &str = r#"cd network; umask 077; A="--as users/admin" T="--as users/trader"
EC="-newkey ec -pkeyopt ec_paramgen_curve:P-256"
ca() { d=$1; shift; mkdir $d; openssl req -x509 -nodes -days 900 -subj /O=Org01/CN=$d -keyout $d/ca.key -out $d/ca.crt "$@"; }
below() { ca $2 $EC -CA $1/ca.crt -CAkey $1/ca.key; }
sign() { openssl x509 -req -CA $1/ca.crt -CAkey $1/ca.key -days 90 -copy_extensions copy ${2:-}; }
"#;

/// Runs a script in the network's directory, and checks its exit code and its output.
#[track_caller]
fn sh(cluster: &Cluster, script: &str, code: i32, part: &str) -> String {
    let said = type_in(
        cluster,
        &format!("{PRELUDE}set +e; (set -e; {script}) </dev/null 2>&1; echo \"exit $?\""),
    );
    assert!(
        said.trim_end().ends_with(&format!("exit {code}")) && said.contains(part),
        "{script}: {code}, {part}:\n{said}"
    );
    said
}

//! `minidlt check-config`: checks whether a node would start, or a user could submit.

mod production;

use std::{io::Write, path::PathBuf};

use clap::Args;
use minidlt_actors::{api::Mailer, vault::Vault};
use minidlt_config::{
    Problem,
    tls::ExpiryNotice,
    user::{self, USER_FILE},
};
use thiserror::Error;

use self::production::Production;
use crate::{failure::Failure, flags::settings::NodeFlags, say};

/// Check the configuration of a node or user
///
/// Checks settings, keys, certificates and the genesis, and reports whether the node could start or
/// the user could submit. An expired certificate is reported as an error, although a node can start
/// with one.
#[derive(Debug, Args)]
pub struct CheckConfig {
    /// The node or user directory, such as network/node0 or network/users/admin
    #[arg(value_name = "DIR")]
    path: PathBuf,
    #[command(flatten)]
    flags: NodeFlags,
    #[command(flatten)]
    review: Production,
}

#[derive(Debug, Error)]
#[error("{} is a user's directory; --production and flags that override config.yaml apply only to \
         nodes", .0.display())]
struct NodesFlags(PathBuf);

#[derive(Debug, Error)]
#[error("{0}")]
struct RunOut(String);

impl CheckConfig {
    pub fn run(self) -> Result<(), Failure> {
        let (identity, genesis) = if self.path.join(USER_FILE).exists() {
            if self.flags != NodeFlags::default() || self.review.production {
                return Err(Failure::usage(NodesFlags(self.path)));
            }
            let mut user = user::load(&self.path)?;
            match user.signing_key() {
                Err(error) if matches!(error.problem(), Problem::NoKey(_)) => {
                    say::note(format_args!(
                        "{} does not exist: only a token can sign for this user",
                        user.key.display()
                    ))
                }
                found => user.warnings.extend(found?.1),
            }
            user.warnings.extend(user.former_issuer());
            user.warnings.iter().for_each(say::warn);
            (user.identity, user.genesis)
        } else {
            let mut node = minidlt_config::load(&self.path, self.flags.into())?;
            // A node starts with an expired certificate, but is of no use until it is renewed.
            match node.tls.lapse().map_err(Failure::failed)? {
                Some(ExpiryNotice::Over(problem)) => return Err(Failure::usage(RunOut(problem))),
                Some(ExpiryNotice::Soon(warning)) if node.renew_command.is_none() => {
                    node.warnings.push(warning)
                }
                _ => {}
            }
            node.warnings.extend(node.tls.without_hosts());
            Vault::check_wrapping(&node.data_dir, &node.wrapping).map_err(Failure::usage)?;
            if let Some(mail) = node.sign_in.as_ref().and_then(|sign_in| sign_in.mail.as_ref()) {
                Mailer::check(mail).map_err(Failure::usage)?;
            }
            node.warnings.iter().for_each(say::warn);
            if self.review.production {
                self.review.run(&node)?;
            }
            (node.identity, node.genesis)
        };

        writeln!(
            say::out(),
            "ok: {identity} of network {}, genesis {}",
            genesis.network,
            genesis.id()
        )?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt as _};

    use minidlt_config::network::{Local, Network};
    use minidlt_networks::layout::{Stop, lay_out};
    use minidlt_protocol::vote::ConsensusMode;

    use super::*;

    #[test]
    fn signing_key_of_a_user_is_checked_if_it_is_there() {
        let parent = tempfile::tempdir().unwrap();
        let network = parent.path().join("network");
        let local = Local { nodes: 1, consensus: ConsensusMode::Bft, base_port: 3401 };
        lay_out(&Network::local(local).unwrap(), &network, &Stop::default()).unwrap();
        let path = network.join("users/trader");
        let key = path.join("user.key");
        let check = || {
            CheckConfig {
                path: path.clone(),
                flags: NodeFlags::default(),
                review: Production::default(),
            }
            .run()
        };
        check().unwrap();
        let pem = fs::read(&key).unwrap();
        fs::write(&key, &pem[..40]).unwrap();
        let damaged = check().unwrap_err();
        assert!(
            damaged.code() == 2 && damaged.to_string().contains("holds no private key"),
            "{damaged}"
        );
        fs::write(&key, &pem).unwrap();
        fs::set_permissions(&key, fs::Permissions::from_mode(0o644)).unwrap();
        let open = check().unwrap_err();
        assert!(open.code() == 2 && open.to_string().contains("chmod 600"), "{open}");
        fs::remove_file(&key).unwrap();
        check().expect("a token may sign");
    }
}

//! Lays out a network: all keys, certificates and files with which its nodes and users start.
//!
//! Everything is written to a directory beside the target, which is renamed at the end. So a
//! network is there completely or not at all. SIGINT, SIGTERM and SIGHUP remove this directory,
//! because it holds private keys. If a SIGKILL leaves it behind, the next run reports it.
//!
//! ```text
//! DIR/genesis.yaml  DIR/ca.crt                        public, the same for everybody
//! DIR/organisations/Org01/{ca.crt,ca.key}             an organisation's CA
//! DIR/organisations/Farm/recovery.key                 a hosted member has this instead
//! DIR/organisations/*/{archive.crt,archive.key}       its nodes and users also get the first
//! DIR/node0/{config.yaml,node.key,tls.crt,tls.key,data/{signer-0.log,signer-1.log}}
//! DIR/users/admin/{user.yaml,user.key,tls.crt,tls.key,tls.p12}
//! ```

mod archive_key;
mod directory;
mod error;
mod files;
mod founding;
mod genesis;
mod joining;
mod members;
mod network;
mod user;

pub use self::{
    directory::{PRIVATE_DIRECTORY, Stop},
    error::LayoutError,
    files::{P12_PASSWORD, RECOVERY_KEY_FILE},
    founding::{found, lay_out_own},
    genesis::{assemble, hosted_organisation},
    joining::{Applicant, REQUEST_FILE, Seat, lay_out_applicant, lay_out_node},
    network::{lay_out, lay_out_joining},
    user::lay_out_user,
};

//! The example of a food chain: its network, record types and sheets. They are part of the program, and the user gets them as
//! files.

use std::{fs, io::Write as _, path::Path};

use minidlt_client::{
    ClientError, Session,
    api::{
        events::{Events, View},
        record_types::{existing_type, fields},
    },
    keyed::{Load, Sheet},
    signer::Signer,
    submission::input,
};
use minidlt_config::{Administrators, load_genesis, network::Network, typed};
use minidlt_import::Options;
use minidlt_protocol::{
    types::{Height, Name},
    vote::ConsensusMode,
};

use super::{error::DemoError, network::GENESIS_FILE, site::Site};
use crate::{failure::Failure, flags::input::look, say};

macro_rules! built_in {
    ($($name:literal),+) => {
        [$(($name, include_str!(concat!("../../../samples/food/", $name)))),+]
    };
}

const FILES: [(&str, &str); 11] = built_in!(
    "network.yaml",
    "lot.yaml",
    "shipment.yaml",
    "shipment.schema.json",
    "farm-lots.csv",
    "farm-lots-week-2.csv",
    "farm-shipments.csv",
    "mill-lots.csv",
    "mill-shipments.csv",
    "bakery-lots.csv",
    "bakery-shipments.csv"
);

/// Who loads which sheet, of which type. Records come after those that they name.
const SHEETS: [(&str, &str, &str); 6] = [
    ("farmer", "farm-lots.csv", "lot"),
    ("farmer", "farm-shipments.csv", "shipment"),
    ("miller", "mill-lots.csv", "lot"),
    ("miller", "mill-shipments.csv", "shipment"),
    ("baker", "bakery-lots.csv", "lot"),
    ("baker", "bakery-shipments.csv", "shipment"),
];

/// The name of the network, and of the folder with the files in its directory.
const NAME: &str = "food";
const LIFETIME_MILLIS: u64 = 3_600_000;

/// The network, as `minidlt init --network` reads it from the files.
pub fn network(consensus: Option<ConsensusMode>, base_port: u16) -> Result<Network, Failure> {
    // The network's directory must be empty until it is laid out.
    let directory = tempfile::tempdir()?;
    write_files(directory.path())?;
    let network = Network::load(&directory.path().join("network.yaml"), consensus, base_port)?;
    Ok(Network { administrators: Administrators::All, ..network })
}

/// Gives the user the files, if the network is that of the example.
pub fn hand_out(site: &Site) -> Result<(), DemoError> {
    if load_genesis(&site.directory.join(GENESIS_FILE))?.network.as_str() != NAME {
        return Err(DemoError::OtherExample(site.clone()));
    }
    write_files(&site.directory.join(NAME))
}

/// Files that are there stay: the user may have edited them.
fn write_files(directory: &Path) -> Result<(), DemoError> {
    let mut missing = FILES.iter().filter(|(name, _)| !directory.join(name).exists());
    fs::create_dir_all(directory)
        .and_then(|()| missing.try_for_each(|(name, text)| fs::write(directory.join(name), text)))
        .map_err(|reason| DemoError::File { path: directory.into(), reason })
}

/// Loads the sheets, each as the user of its organisation.
pub async fn load(site: &Site) -> Result<(), Failure> {
    let (users, files) = (site.directory.join("users"), site.directory.join(NAME));
    let mut reached = Height::GENESIS;
    for (user, sheet, of) in SHEETS {
        let own = Session::open(&users.join(user), None, &[], say::notices())?;
        let (node, _) = own.first_alive().await?;
        // This node may not have the block yet with the records that the sheet names.
        if reached > Height::GENESIS {
            Events::new(vec![node.clone()], View::Blocks, Some(reached)).next().await?;
        }
        let record_type: Name = of.parse().map_err(Failure::failed)?;
        let file = input::open(&files.join(sheet), None)?.whole().map_err(ClientError::from)?;
        let schema = Some(fields(&existing_type(&node, &record_type).await?));
        let layout = look(&file, &Options { schema, ..Options::default() })?;
        let rows = Sheet {
            node: &node,
            file: &file,
            layout: &layout,
            record_type: &record_type,
            amend: false,
            insist: false,
            holders: None,
            documents: &[],
        };
        let survey = rows.survey(&mut ()).await?;
        if survey.objections.count > 0 {
            say::note(format_args!("{sheet} now differs from the ledger, and is not loaded again"));
            continue;
        }
        let (mut load, signer) = (Load::new(&rows, survey), Signer::new(&own.user, LIFETIME_MILLIS)?);
        load.run(&own.nodes, signer, (usize::MAX, true), &mut ()).await.map_err(Failure::failed)?;
        writeln!(say::out(), "{} loads {sheet}: {}", own.user.identity, load.counts)?;
        reached = node.status().await?.height;
    }
    writeln!(say::out(), "the types and sheets are in {}", files.display())?;
    writeln!(say::out(), "the recall:  minidlt record links lot L-0042 --as {}", typed(&users.join("grocer")))?;
    Ok(())
}

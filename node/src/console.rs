//! The files that a node serves to browsers. `node/generate.sh` builds them.

use minidlt_actors::api::ConsoleFiles;

pub static FILES: ConsoleFiles = ConsoleFiles {
    page: include_bytes!("../console/generated/index.html"),
    styles: include_bytes!("../console/generated/app.css"),
    script: include_bytes!("../console/generated/app.js"),
    licences: include_bytes!("../console/generated/licences.txt"),
    verifier: include_bytes!("../clients/wasm/verifier.wasm"),
    reader: include_bytes!("../clients/wasm/reader.wasm"),
    auditors_page: include_str!("../console/generated/verify.html"),
};

//! Lists the files of the examples, so that the program has them built in.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
};

const SAMPLES: &str = "../samples";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    // Not the whole folder: the quick start writes a journal there. The README lists each new
    // example.
    println!("cargo::rerun-if-changed={SAMPLES}/README.md");
    let mut files = Vec::new();
    collect(Path::new(SAMPLES), &mut files)?;
    files.sort();
    let mut list = String::new();
    for path in &files {
        let name = path.strip_prefix(SAMPLES)?;
        if name.iter().count() > 1 {
            list += &format!(
                "({name:?}, include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", \
                 {path:?}))),\n"
            );
        }
    }
    Ok(fs::write(Path::new(&env::var("OUT_DIR")?).join("examples.rs"), format!("&[{list}]"))?)
}

/// Only folders of sources are entered: a demo that was started here has left its keys.
fn collect(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.join("network.yaml").is_file() || path.ends_with("scenarios") {
            println!("cargo::rerun-if-changed={}", path.display());
            collect(&path, files)?;
        } else if path
            .extension()
            .is_some_and(|found| ["yaml", "json", "csv", "xml"].iter().any(|known| found == *known))
        {
            files.push(path);
        }
    }
    Ok(())
}

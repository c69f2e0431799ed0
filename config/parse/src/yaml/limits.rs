//! Each YAML file is measured before it is read, and is refused if it exceeds a limit.

use std::collections::BTreeMap;

use super::events::{Event, EventKind, Events, Properties};

/// Limit: deepest nesting of a YAML file.
const MAX_DEPTH: usize = 128;
/// Limit: most bytes that all aliases of a YAML file stand for. Each value counts 64 besides its
/// text.
const MAX_ALIASED_BYTES: usize = 16 << 20;
const VALUE_BYTES: usize = 64;

pub fn check(text: &str) -> Result<(), String> {
    let mut meter = Meter::default();
    for Event { kind, line, column } in Events::of(text) {
        meter.add(kind).map_err(|cause| format!("{cause} at line {line} column {column}"))?;
    }
    Ok(())
}

#[derive(Default)]
struct Meter {
    /// The size of all values so far, with their aliases expanded.
    bytes: usize,
    aliased_bytes: usize,
    open: Vec<Collection>,
    /// The size of each anchor's value. `None` until that has ended.
    anchors: BTreeMap<String, Option<usize>>,
    /// An anchor that the document has defined twice.
    redefined: Option<String>,
}

/// A list or a mapping that has not ended.
struct Collection {
    anchor: Option<String>,
    bytes_before: usize,
}

impl Meter {
    fn add(&mut self, event: EventKind) -> Result<(), String> {
        match event {
            EventKind::DocumentStart => {
                self.anchors.clear();
                self.redefined = None;
            }
            EventKind::Scalar(properties, value) => {
                self.begin(properties)?;
                self.bytes += value.len();
                self.end();
            }
            EventKind::ListStart(properties) | EventKind::MappingStart(properties) => {
                if self.open.len() == MAX_DEPTH {
                    return Err(format!("it is nested more than {MAX_DEPTH} deep"));
                }
                self.begin(properties)?;
            }
            EventKind::End => self.end(),
            EventKind::Alias(anchor) => self.expand(&anchor)?,
        }
        Ok(())
    }

    fn begin(&mut self, Properties { anchor, tag }: Properties) -> Result<(), String> {
        if let Some(anchor) = &anchor {
            self.define(anchor)?;
        }
        self.open.push(Collection { anchor, bytes_before: self.bytes });
        self.bytes += VALUE_BYTES + tag.map_or(0, |tag| tag.len());
        Ok(())
    }

    fn define(&mut self, anchor: &str) -> Result<(), String> {
        // `yaml_serde` would give this value to the aliases of the redefined anchor, too.
        if let Some(redefined) = &self.redefined {
            return Err(format!(
                "the anchor &{redefined} is defined twice, so rename one; this was noticed"
            ));
        }
        if self.anchors.insert(anchor.into(), None).is_some() {
            self.redefined = Some(anchor.into());
        }
        Ok(())
    }

    fn end(&mut self) {
        let Some(Collection { anchor: Some(anchor), bytes_before }) = self.open.pop() else {
            return;
        };

        // A value within it may have taken its name, and an alias then means that one.
        let size = self.anchors.entry(anchor).or_default();
        size.get_or_insert(self.bytes - bytes_before);
    }

    fn expand(&mut self, anchor: &str) -> Result<(), String> {
        // An unknown anchor is a mistake that `yaml_serde` reports.
        let Some(size) = self.anchors.get(anchor) else { return Ok(()) };
        let size =
            size.ok_or_else(|| format!("the alias *{anchor} stands inside its own anchor"))?;

        self.bytes += size;
        self.aliased_bytes += size;
        if self.aliased_bytes > MAX_ALIASED_BYTES {
            let mebibytes = MAX_ALIASED_BYTES >> 20;
            return Err(format!("its aliases stand for more than {mebibytes} MiB; use fewer"));
        }
        Ok(())
    }
}

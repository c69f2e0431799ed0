//! The events of the parser that `yaml_serde` uses. Another parser might read a text differently,
//! and so miss an alias.

#![expect(unsafe_code, reason = "the parser has no safe interface")]

use std::{ffi::CStr, marker::PhantomData, mem::MaybeUninit, slice};

use libyaml_rs::{self as libyaml, yaml_event_t, yaml_parser_t};

pub struct Event {
    pub kind: EventKind,
    pub line: usize,
    pub column: usize,
}

pub enum EventKind {
    DocumentStart,
    Scalar(Properties, String),
    ListStart(Properties),
    MappingStart(Properties),
    /// The end of a list or a mapping.
    End,
    Alias(String),
}

pub struct Properties {
    pub anchor: Option<String>,
    pub tag: Option<String>,
}

/// It ends at the first mistake of syntax, which `yaml_serde` then reports.
pub struct Events<'a> {
    /// The parser points to itself, so it must not move. Only `drop` frees it.
    parser: *mut yaml_parser_t,
    text: PhantomData<&'a str>,
}

impl<'a> Events<'a> {
    pub fn of(text: &'a str) -> Self {
        let parser = Box::into_raw(Box::<yaml_parser_t>::new_uninit()).cast();
        // SAFETY: The first call fills the allocation, and the text outlives the parser.
        unsafe {
            assert!(libyaml::yaml_parser_initialize(parser).ok, "there is no memory for a parser");
            libyaml::yaml_parser_set_encoding(parser, libyaml::YAML_UTF8_ENCODING);
            libyaml::yaml_parser_set_input_string(parser, text.as_ptr(), text.len() as u64);
        }
        Self { parser, text: PhantomData }
    }
}

impl Iterator for Events<'_> {
    type Item = Event;

    fn next(&mut self) -> Option<Event> {
        loop {
            let mut raw = MaybeUninit::uninit();
            // SAFETY: The parser is initialised. It fills the event unless it fails, and after its
            // end it gives empty events. Each is copied before it is deleted.
            unsafe {
                if !libyaml::yaml_parser_parse(self.parser, raw.as_mut_ptr()).ok {
                    return None;
                }
                let raw = raw.assume_init_mut();
                let has_ended = raw.type_ == libyaml::YAML_NO_EVENT;
                let event = copy(raw);
                libyaml::yaml_event_delete(raw);
                if event.is_some() || has_ended {
                    return event;
                }
            }
        }
    }
}

impl Drop for Events<'_> {
    fn drop(&mut self) {
        // SAFETY: `of` has allocated and initialised it, and nothing uses it after this.
        unsafe {
            libyaml::yaml_parser_delete(self.parser);
            drop(Box::from_raw(self.parser.cast::<MaybeUninit<yaml_parser_t>>()));
        }
    }
}

/// `None` for an event that has no kind here. The event must come from the parser.
unsafe fn copy(raw: &yaml_event_t) -> Option<Event> {
    // SAFETY: The type tells which member of the union is set. Its names are null or end in zero.
    let kind = unsafe {
        let name = |bytes: *const u8| {
            (!bytes.is_null()).then(|| CStr::from_ptr(bytes.cast()).to_string_lossy().into_owned())
        };
        let properties = |anchor, tag| Properties { anchor: name(anchor), tag: name(tag) };
        match raw.type_ {
            libyaml::YAML_DOCUMENT_START_EVENT => EventKind::DocumentStart,
            libyaml::YAML_SCALAR_EVENT => {
                let scalar = &raw.data.scalar;
                let bytes = slice::from_raw_parts(scalar.value, scalar.length as usize);
                let value = String::from_utf8_lossy(bytes).into_owned();
                EventKind::Scalar(properties(scalar.anchor, scalar.tag), value)
            }
            libyaml::YAML_SEQUENCE_START_EVENT => {
                let start = &raw.data.sequence_start;
                EventKind::ListStart(properties(start.anchor, start.tag))
            }
            libyaml::YAML_MAPPING_START_EVENT => {
                let start = &raw.data.mapping_start;
                EventKind::MappingStart(properties(start.anchor, start.tag))
            }
            libyaml::YAML_SEQUENCE_END_EVENT | libyaml::YAML_MAPPING_END_EVENT => EventKind::End,
            libyaml::YAML_ALIAS_EVENT => EventKind::Alias(name(raw.data.alias.anchor)?),
            _ => return None,
        }
    };
    let start = raw.start_mark;
    Some(Event { kind, line: start.line as usize + 1, column: start.column as usize + 1 })
}

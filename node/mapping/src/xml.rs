//! Reads XML. A DTD is refused, so no entity is expanded and nothing is fetched.

use std::{borrow::Cow, fmt::Display, rc::Rc};

use encoding_rs::{Encoding, UTF_8};
use minidlt_parse::unicode::encoding_of;
use quick_xml::{
    NsReader, Reader, XmlVersion,
    escape::resolve_xml_entity,
    events::{BytesRef, BytesStart, Event},
    name::{NamespaceError, NamespaceResolver, ResolveResult},
};

use crate::{
    error::{DocumentError, excerpt, quoted},
    tree::{ROOT, Tree, TreeBuilder},
};

/// Limit: most bytes of the URI of a namespace.
const MAX_URI_BYTES: usize = 1 << 10;
/// The declaration of the encoding is looked for in so many bytes.
const DECLARATION_BYTES: usize = 200;

pub fn parse(bytes: &[u8]) -> Result<Tree, DocumentError> {
    let refusal = |what| DocumentError::new(format!("{what}; ask its sender for a corrected file"));
    let text = decode(bytes).map_err(refusal)?;
    let mut parser = Parser { tree: TreeBuilder::new(), open: ROOT, line: 1 };
    parser.read(&text).map_err(|what| refusal(format!("line {}: {what}", parser.line)))?;
    Ok(parser.tree.finish())
}

fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, String> {
    let encoding = encoding_of(bytes).map_or_else(|| declared_encoding(bytes), Ok)?;
    let (text, has_errors) = encoding.decode_with_bom_removal(bytes);
    let is_forbidden = |byte: &u8| *byte < b' ' && !b"\t\n\r".contains(byte);
    let line_at = |offset: usize| 1 + count_lines(&text.as_bytes()[..offset]);
    if has_errors {
        let line = line_at(text.find(char::REPLACEMENT_CHARACTER).unwrap_or_default());
        return Err(format!(
            "line {line} is not {} text, and the file declares no other encoding",
            encoding.name()
        ));
    }
    if let Some(offset) = text.as_bytes().iter().position(is_forbidden) {
        return Err(format!("line {} has a control character, which XML forbids", line_at(offset)));
    }
    Ok(text)
}

fn declared_encoding(bytes: &[u8]) -> Result<&'static Encoding, String> {
    let beginning = String::from_utf8_lossy(&bytes[..bytes.len().min(DECLARATION_BYTES)]);
    let Ok(Event::Decl(declaration)) = Reader::from_str(beginning.trim_start()).read_event() else {
        return Ok(UTF_8);
    };
    let Some(Ok(label)) = declaration.encoding() else { return Ok(UTF_8) };
    // A declaration that could be read is not UTF-16, whatever it says.
    let encoding =
        Encoding::for_label_no_replacement(label.as_bytes()).map(Encoding::output_encoding);
    encoding.ok_or_else(|| format!("its encoding {} is unknown", quoted(&label)))
}

fn count_lines(bytes: &[u8]) -> u32 {
    bytes.iter().map(|byte| u32::from(*byte == b'\n')).sum()
}

fn malformed(cause: impl Display) -> String {
    format!("it is not well-formed XML: {}", excerpt(&cause.to_string()))
}

fn unreadable(error: quick_xml::Error) -> String {
    match error {
        quick_xml::Error::Namespace(NamespaceError::TooManyBindings(limit)) => {
            format!("more than {limit} namespaces are declared at once")
        }
        other => malformed(other),
    }
}

struct Parser {
    tree: TreeBuilder,
    /// The innermost element that has not ended.
    open: usize,
    line: u32,
}

impl Parser {
    fn read(&mut self, text: &str) -> Result<(), String> {
        let mut reader = NsReader::from_str(text);
        reader.config_mut().expand_empty_elements = true;
        let mut counted = 0;
        loop {
            match reader.read_event().map_err(unreadable)? {
                Event::Start(element) => self.begin(&element, reader.resolver())?,
                Event::End(_) => self.open = self.tree.node(self.open).parent,
                Event::Text(text) => self.add_text(&text.xml10_content())?,
                Event::CData(text) => self.add_text(&text.xml10_content())?,
                Event::GeneralRef(reference) => self.add_text(&resolve(&reference)?)?,
                Event::DocType(_) => {
                    return Err("it has a DTD, which is not read for safety".into());
                }
                Event::Eof if self.open != ROOT || self.tree.is_empty() => {
                    return Err(malformed("it ends too early"));
                }
                Event::Eof => return Ok(()),
                Event::Empty(_) | Event::Comment(_) | Event::Decl(_) | Event::PI(_) => {}
            }
            let position = reader.buffer_position() as usize;
            self.line += text.as_bytes().get(counted..position).map_or(0, count_lines);
            counted = position;
        }
    }

    fn begin(
        &mut self,
        element: &BytesStart<'_>,
        resolver: &NamespaceResolver,
    ) -> Result<(), String> {
        if self.open == ROOT && !self.tree.is_empty() {
            return Err(malformed("it has a second root element"));
        }
        let (namespace, name) = resolver.resolve_element(element.name());
        self.open = self.add(namespace, name.as_ref())?;
        for attribute in element.attributes() {
            let attribute = attribute.map_err(malformed)?;
            if attribute.key.as_namespace_binding().is_some() {
                continue;
            }
            let (namespace, name) = resolver.resolve_attribute(attribute.key);
            let id = self.add(namespace, &format!("@{}", name.as_ref()))?;
            self.tree.node(id).text =
                attribute.normalized_value(XmlVersion::Implicit1_0).map_err(malformed)?.into();
        }
        Ok(())
    }

    fn add(&mut self, namespace: ResolveResult<'_>, name: &str) -> Result<usize, String> {
        let namespace = match namespace {
            ResolveResult::Unbound => None,
            ResolveResult::Bound(uri) => Some(self.intern(uri.0)?),
            ResolveResult::Unknown(_) => {
                return Err(malformed(format!("the prefix of {name} is not declared")));
            }
        };
        let id = self.tree.add(self.open, name)?;
        let node = self.tree.node(id);
        node.namespace = namespace;
        node.line = Some(self.line);
        Ok(id)
    }

    fn intern(&mut self, uri: &str) -> Result<Rc<str>, String> {
        if uri.len() > MAX_URI_BYTES {
            return Err(format!("a namespace has more than {MAX_URI_BYTES} bytes"));
        }
        Ok(self.tree.intern(uri))
    }

    fn add_text(&mut self, text: &str) -> Result<(), String> {
        let node = self.tree.node(self.open);
        if node.text.is_empty() && text.trim_ascii().is_empty() {
            return Ok(());
        }
        if self.open == ROOT {
            return Err(malformed("it has text outside its root element"));
        }
        node.text.push_str(text);
        Ok(())
    }
}

fn resolve(reference: &BytesRef<'_>) -> Result<String, String> {
    let letter = reference.resolve_char_ref().map_err(malformed)?.map(String::from);
    let text = letter.or_else(|| resolve_xml_entity(reference).map(String::from));
    text.ok_or_else(|| malformed(format!("&{}; is no entity", &**reference)))
}

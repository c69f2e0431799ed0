//! Answers as JSON text. A record is never turned into a `Value` on its way: that can take 100
//! times its size.

use actix_web::HttpResponse;
use minidlt_wire::{JSON, limits::PAGE_BYTES};
use serde::Serialize;

use super::problem::Problem;

pub fn encode(answer: &impl Serialize) -> Result<String, Problem> {
    serde_json::to_string(answer).map_err(|error| {
        log::error!(error:%; "an answer cannot be written as JSON: {error}");
        Problem::internal("the answer cannot be written; the node's log says why")
    })
}

/// Responds with JSON that is text already.
pub fn json_text(text: String) -> HttpResponse {
    HttpResponse::Ok().content_type(JSON).body(text)
}

/// The items of a page. Each is encoded when it is added, so that the page can end when it is large
/// enough.
#[derive(Default)]
pub struct PageItems(String);

impl PageItems {
    pub fn is_full(&self) -> bool {
        self.0.len() >= PAGE_BYTES
    }

    pub fn push(&mut self, json: &str) {
        if !self.0.is_empty() {
            self.0.push(',');
        }
        self.0.push_str(json);
    }

    /// The whole page. The items go into its first list, which must be empty and stand before any
    /// text.
    pub fn within(mut self, page: &impl Serialize) -> Result<String, Problem> {
        let page = encode(page)?;
        let (before, after) =
            page.split_once("[]").ok_or_else(|| Problem::internal("the page has no list"))?;
        self.0.insert_str(0, &format!("{before}["));
        self.0.extend(["]", after]);
        Ok(self.0)
    }
}

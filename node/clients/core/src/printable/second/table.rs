//! Tables that fit the width of A4. One with too many columns is continued in further tables.

use crate::printable::page::escape;

/// So many digits fit across the page, even in a wide font.
const PAGE_WIDTH: usize = 92;
/// The room between two columns, in digits.
const GAP: usize = 1;
/// A longer word is broken. No amount that a book can hold is longer.
const LONGEST_NUMBER: usize = 48;
const LONGEST_WORD: usize = 20;

pub struct Column {
    pub heading: String,
    pub is_number: bool,
    /// One for each row.
    pub cells: Vec<String>,
}

impl Column {
    /// The characters that it needs without breaking a word.
    fn width(&self) -> usize {
        let cells = self.cells.iter().map(|cell| longest_word(cell).min(self.longest_allowed()));
        let heading = longest_word(&self.heading).min(LONGEST_WORD);
        cells.fold(heading, usize::max) + GAP
    }

    fn longest_allowed(&self) -> usize {
        if self.is_number { LONGEST_NUMBER } else { LONGEST_WORD }
    }

    fn heading_html(&self) -> String {
        let class = if longest_word(&self.heading) > LONGEST_WORD {
            " class=\"long\""
        } else if self.is_number {
            " class=\"number\""
        } else {
            ""
        };
        format!("<th{class}>{}</th>", escape(&self.heading))
    }

    fn cell_html(&self, row: usize) -> String {
        let cell = &self.cells[row];
        let class = if longest_word(cell) > self.longest_allowed() {
            " class=\"long\""
        } else if self.is_number {
            " class=\"number\""
        } else if !cell.contains(' ') {
            // A browser would break a date at its hyphens.
            " class=\"word\""
        } else {
            ""
        };
        format!("<td{class}>{}</td>", escape(cell))
    }
}

/// All columns have the same number of cells.
pub fn tables(caption: &str, columns: &[Column]) -> String {
    if columns.iter().map(Column::width).sum::<usize>() <= PAGE_WIDTH {
        return table(caption, &columns.iter().collect::<Vec<_>>());
    }

    // The numbers of the rows connect the tables.
    let rows = columns.first().map_or(0, |column| column.cells.len());
    let numbers = Column {
        heading: "No.".into(),
        is_number: true,
        cells: (1..=rows).map(|row| row.to_string()).collect(),
    };

    let mut parts: Vec<Vec<&Column>> = Vec::new();
    let mut room = 0;
    for column in columns {
        let width = column.width();
        if let Some(part) = parts.last_mut()
            && width <= room
        {
            part.push(column);
            room -= width;
        } else {
            parts.push(vec![&numbers, column]);
            room = PAGE_WIDTH.saturating_sub(numbers.width() + width);
        }
    }

    let mut html = String::new();
    for (index, part) in parts.iter().enumerate() {
        let caption = format!("{caption} (part {} of {})", index + 1, parts.len());
        html += &table(caption.trim_start(), part);
    }
    html
}

fn table(caption: &str, columns: &[&Column]) -> String {
    let mut html =
        format!("<div class=\"wide\"><table class=\"columns\">{}", caption_html(caption));

    html += "\n<thead><tr>";
    html.extend(columns.iter().map(|column| column.heading_html()));
    html += "</tr></thead>\n";

    for row in 0..columns.first().map_or(0, |column| column.cells.len()) {
        html += "<tr>";
        html.extend(columns.iter().map(|column| column.cell_html(row)));
        html += "</tr>\n";
    }
    html + "</table></div>\n"
}

pub fn caption_html(caption: &str) -> String {
    if caption.is_empty() {
        return String::new();
    }
    format!("<caption>{}</caption>", escape(caption))
}

/// In widths of a digit. A character outside ASCII can be twice as wide, and is shown as eight if
/// it is invisible.
fn longest_word(text: &str) -> usize {
    let width = |word: &str| -> usize {
        let shown = word.replace(['&', '<', '>', '"'], "x");
        escape(&shown).chars().map(|letter| if letter < '\u{1100}' { 1 } else { 2 }).sum()
    };
    text.split([' ', '\n']).map(width).max().unwrap_or_default()
}

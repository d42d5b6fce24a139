//! Prints tables. On a terminal they fit its width. In a pipe or file, each row is one line and nothing is shortened.

use crate::escape::single_line;
use crate::stream::{Stream, is_closed};
use crate::text::{Style, Text, elide, truncate, wrap};
use unicode_width::UnicodeWidthStr;

/// The number of spaces between columns.
const GAP: usize = 2;
/// The widest column in a pipe. A longer cell shifts the rest of its row to the right.
const PIPED_WIDTH_MAX: usize = 40;
/// The least room in which the last column is wrapped beside the others. With less, it moves below its row.
const WRAP_WIDTH_MIN: usize = 30;
/// The first column identifies the row and gets copied into other commands, so it keeps room for a UUID as long as possible.
const FIRST_WIDTH_PREFERRED: usize = 36;
const WIDTH_PREFERRED: usize = 8;

type Cell = (Style, String);

/// Writes a table to stdout. The first column should identify the row, and the last one can be long text.
pub fn print_table<const N: usize>(heading: [&str; N], rows: impl IntoIterator<Item = [impl Into<Text>; N]>) {
    let table = Table::new(heading, rows, Stream::Stdout.width());
    table.lines().take_while(|_| !is_closed()).for_each(|line| Stream::Stdout.write_line(&line));
}

pub struct Table {
    /// The heading, then the rows.
    rows: Vec<Vec<Cell>>,
    /// The widths of the columns that share a row's first line.
    widths: Vec<usize>,
    terminal_width: Option<usize>,
}

impl Table {
    pub fn new<const N: usize>(
        heading: [&str; N],
        rows: impl IntoIterator<Item = [impl Into<Text>; N]>,
        terminal_width: Option<usize>,
    ) -> Table {
        let heading = heading.map(|name| Text::styled(Style::Strong, name));
        let cells = |row: [Text; N]| row.map(Text::flatten).map(|(style, text)| (style, single_line(&text))).to_vec();
        let rows: Vec<_> =
            [heading].into_iter().chain(rows.into_iter().map(|row| row.map(Into::into))).map(cells).collect();
        let natural = |column: usize| {
            let widths = rows.iter().map(|row| row[column].1.width());
            widths.filter(|width| terminal_width.is_some() || *width <= PIPED_WIDTH_MAX).max().unwrap_or_default()
        };
        let mut widths: Vec<usize> = (0..N).map(natural).collect();
        if let Some(available) = terminal_width {
            let headings: Vec<usize> = rows[0].iter().map(|(_, name)| name.width()).collect();
            fit(&mut widths, &headings, available);
        }
        Table { rows, widths, terminal_width }
    }

    pub fn lines(&self) -> impl Iterator<Item = Text> {
        self.rows.iter().flat_map(|row| self.row_lines(row))
    }

    fn row_lines(&self, row: &[Cell]) -> Vec<Text> {
        let (mut line, mut padding) = (Text::default(), 0);
        let mut more = Vec::new();
        for (column, (style, text)) in row.iter().enumerate() {
            let styled = |text: &str| Text::styled(*style, text);
            let indented = |indent: usize, text: &str| Text::from(" ".repeat(indent)).then(styled(text));
            let Some(&width) = self.widths.get(column) else {
                let room = self.terminal_width.unwrap_or_default().saturating_sub(GAP);
                more.extend(
                    wrap(text, room).into_iter().filter(|part| !part.is_empty()).map(|part| indented(GAP, part)),
                );
                continue;
            };
            let shown = match column {
                _ if self.terminal_width.is_none() => text.clone(),
                0 => elide(text, width),
                _ if column == row.len() - 1 && width >= WRAP_WIDTH_MIN => {
                    let parts = wrap(text, width);
                    more.extend(parts[1..].iter().map(|part| indented(total(&self.widths) - width, part)));
                    parts[0].to_owned()
                }
                _ => truncate(text, width),
            };
            line = line.then(indented(padding, &shown));
            padding = width.saturating_sub(shown.width()) + GAP;
        }
        [line].into_iter().chain(more).collect()
    }
}

fn total(widths: &[usize]) -> usize {
    widths.iter().sum::<usize>() + GAP * widths.len().saturating_sub(1)
}

/// Narrows the columns until they fit, shortening cells before headings. Columns that are removed from `widths` are printed below
/// their row.
fn fit(widths: &mut Vec<usize>, headings: &[usize], available: usize) {
    let excess = total(widths).saturating_sub(available);
    let preferred = |(column, width): (usize, &usize)| {
        (*width).min(if column == 0 { FIRST_WIDTH_PREFERRED } else { WIDTH_PREFERRED })
    };
    let is_crowded =
        widths.len() > 1 && total(&widths.iter().enumerate().map(preferred).collect::<Vec<_>>()) > available;
    match widths.last_mut() {
        _ if excess == 0 => return,
        Some(last) if *last >= WRAP_WIDTH_MIN + excess => return *last -= excess,
        Some(last) if is_crowded || *last > WIDTH_PREFERRED + GAP => drop(widths.pop()),
        _ => {}
    }
    while widths.len() > 1 && total(&vec![1; widths.len()]) > available {
        widths.pop();
    }
    let passes = [(FIRST_WIDTH_PREFERRED, WIDTH_PREFERRED, true), (1, 1, true), (1, 1, false)];
    for (first_min, other_min, keeps_headings) in passes {
        while total(widths) > available {
            let can_shrink = |(column, width): &(usize, &mut usize)| {
                let min = if *column == 0 { first_min } else { other_min };
                **width > if keeps_headings { min.max(headings[*column]) } else { min }
            };
            let Some((_, widest)) = widths.iter_mut().enumerate().filter(can_shrink).max_by_key(|(_, width)| **width)
            else {
                break;
            };
            *widest = (*widest - 1).min(available);
        }
    }
}

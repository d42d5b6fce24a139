//! A table as plain text. Its last column is not padded.

use std::io::{self, Write};

/// Spaces between two columns.
const GAP: usize = 2;
/// Characters up to which a column grows with its cells; a longer cell moves the rest of its row to the right.
const WIDTH_MAX: usize = 40;

/// Prints rows under a heading.
pub fn print<const N: usize>(out: &mut impl Write, heading: [&str; N], rows: Vec<[String; N]>) -> io::Result<()> {
    let rows: Vec<[String; N]> = std::iter::once(heading.map(str::to_owned)).chain(rows).collect();
    let width = |column: usize| {
        let widths = rows.iter().map(|row| row[column].chars().count());
        widths.filter(|width| *width <= WIDTH_MAX).max().unwrap_or_default()
    };
    let widths: [usize; N] = std::array::from_fn(width);
    for row in &rows {
        for (cell, width) in row.iter().zip(widths).take(N - 1) {
            write!(out, "{cell:width$}{:GAP$}", "")?;
        }
        writeln!(out, "{}", row[N - 1])?;
    }
    Ok(())
}

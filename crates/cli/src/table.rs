//! Prints plain-text tables. The last column is not padded.

use std::io::{self, Write};

/// The number of spaces between columns.
const GAP: usize = 2;
/// The maximum column width in characters. A longer cell shifts the rest of its row to the right.
const WIDTH_MAX: usize = 40;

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

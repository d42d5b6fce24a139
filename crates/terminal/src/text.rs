//! Styled text, and measuring and shortening text by display width.

use crate::escape::{escape, single_line};
use anstyle::AnsiColor;
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// The role of a piece of text, which determines its color on a terminal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Style {
    #[default]
    Plain,
    Strong,
    Dim,
    Good,
    Warning,
    Bad,
    Accent,
}

impl Style {
    fn ansi(self) -> anstyle::Style {
        match self {
            Style::Plain => anstyle::Style::new(),
            Style::Strong => anstyle::Style::new().bold(),
            Style::Dim => anstyle::Style::new().dimmed(),
            Style::Good => AnsiColor::Green.on_default(),
            Style::Warning => AnsiColor::Yellow.on_default(),
            Style::Bad => AnsiColor::Red.on_default(),
            Style::Accent => AnsiColor::Cyan.on_default(),
        }
    }
}

/// Unescaped text in one or more styles. Strings convert to plain text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Text(Vec<(Style, String)>);

impl Text {
    pub fn styled(style: Style, text: impl Into<String>) -> Text {
        Text(vec![(style, text.into())])
    }

    /// Appends more text.
    #[must_use]
    pub fn then(mut self, next: impl Into<Text>) -> Text {
        self.0.extend(next.into().0);
        self
    }

    /// Returns the escaped text, with color codes if `has_color` is set.
    pub(crate) fn render(&self, has_color: bool) -> String {
        let span = |(style, text): &(Style, String)| {
            let style = if has_color && !text.is_empty() { style.ansi() } else { anstyle::Style::new() };
            format!("{style}{}{style:#}", escape(text))
        };
        self.0.iter().map(span).collect()
    }

    /// Breaks the text into lines of at most `width` columns. Lines after the first are indented.
    pub(crate) fn wrapped(&self, width: usize) -> Vec<Text> {
        const INDENT: &str = "  ";
        let spans: Vec<(Style, String)> = self.0.iter().map(|(style, text)| (*style, single_line(text))).collect();
        let whole: String = spans.iter().map(|(_, text)| text.as_str()).collect();
        let room = if whole.width() <= width { width } else { width.saturating_sub(INDENT.len()) };
        let mut end = 0;
        let line = |part: &str| {
            let start = end + whole[end..].find(part).unwrap_or(0);
            let (mut line, mut span_start) = (Text::from(if end == 0 { "" } else { INDENT }), 0);
            end = start + part.len();
            for (style, text) in &spans {
                let clamp = |at: usize| at.saturating_sub(span_start).min(text.len());
                line = line.then(Text::styled(*style, &text[clamp(start)..clamp(end)]));
                span_start += text.len();
            }
            line
        };
        wrap(&whole, room).into_iter().map(line).collect()
    }

    /// Returns the first style and the whole text.
    pub(crate) fn flatten(self) -> (Style, String) {
        let style = self.0.first().map(|(style, _)| *style).unwrap_or_default();
        (style, self.0.into_iter().map(|(_, text)| text).collect())
    }
}

impl<T: AsRef<str>> From<T> for Text {
    fn from(text: T) -> Text {
        Text::styled(Style::Plain, text.as_ref())
    }
}

/// Returns the longest start of a text that fits in `width` columns.
fn head(text: &str, width: usize) -> &str {
    let mut used = 0;
    let overflow = text.char_indices().find(|(_, character)| {
        used += character.width().unwrap_or(0);
        used > width
    });
    let mut end = overflow.map_or(text.len(), |(at, _)| at);
    // A variation selector makes an emoji wider than the sum of its characters.
    while text[..end].width() > width {
        end = text.floor_char_boundary(end - 1);
    }
    &text[..end]
}

/// Returns the columns that a text takes.
pub fn width(text: &str) -> usize {
    text.width()
}

/// Shortens a text to `width` columns by cutting off its end.
pub fn truncate(text: &str, width: usize) -> String {
    match width {
        _ if text.width() <= width => text.to_owned(),
        0 => String::new(),
        _ => format!("{}…", head(text, width - 1)),
    }
}

/// Shortens a text to `width` columns by cutting out its middle, because keys and IDs often differ only at the end.
pub fn elide(text: &str, width: usize) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let starts = text.char_indices().rev().map(|(at, _)| at);
    let tail = &text[starts.take_while(|at| text[*at..].width() <= width / 2).last().unwrap_or(text.len())..];
    truncate(text, width - tail.width()) + tail
}

/// Breaks a text into lines of at most `width` columns, at spaces if possible. Returns at least one line.
pub fn wrap(mut text: &str, width: usize) -> Vec<&str> {
    let mut lines = Vec::new();
    loop {
        let fitting = head(text, width);
        if fitting.len() == text.len() || fitting.is_empty() {
            lines.push(fitting);
            return lines;
        }
        let space = if text[fitting.len()..].starts_with(' ') { None } else { fitting.rfind(' ') };
        let (line, rest) = text.split_at(space.filter(|at| *at > 0).unwrap_or(fitting.len()));
        lines.push(line.trim_end());
        text = rest.trim_start();
        if text.is_empty() {
            return lines;
        }
    }
}

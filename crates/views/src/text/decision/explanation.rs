//! The text that explains a decision, with the parts that the UI shows separately.

use crate::api::view::Chip;
use crate::text::words::{capitalize, chip_label};

/// A text such as "Deduplicated: job `7` holds this key." Append to it with `+`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    pub text: String,
    lead_len: usize,
    /// `None` if the decision's name is part of a longer phrase, and so cannot be left out.
    reason_start: Option<usize>,
}

impl Explanation {
    /// Starts an explanation with the words that name the decision.
    pub fn new(name: &str) -> Explanation {
        Explanation { text: name.to_owned(), lead_len: name.len(), reason_start: None }
    }

    /// Wraps a text that does not start with a decision's name, such as an error message.
    pub fn plain(text: String) -> Explanation {
        Explanation { text, lead_len: 0, reason_start: None }
    }

    /// Splits the explanation that a server has sent. Released Onceover versions send only the finished text, so this is the one
    /// place that reads it. Unrecognized wording is shown in full.
    pub(super) fn received(text: &str, chip: Chip) -> Explanation {
        let name = capitalize(chip_label(chip));
        match text.strip_prefix(&name).and_then(|rest| rest.split_at_checked(2)) {
            Some((": ", clause)) => Explanation::new(&name).because(clause),
            Some((". ", sentence)) => Explanation::new(&name).then(sentence),
            _ => Explanation { lead_len: text.find(' ').unwrap_or(text.len()), ..Explanation::plain(text.to_owned()) },
        }
    }

    /// Appends a colon and a clause.
    #[must_use]
    pub fn because(self, clause: impl AsRef<str>) -> Explanation {
        let lead_len = self.lead_len + usize::from(self.is_only_name());
        Explanation { lead_len, ..self.separate(": ") } + clause
    }

    /// Appends a period and another sentence.
    #[must_use]
    pub fn then(self, sentence: impl AsRef<str>) -> Explanation {
        self.separate(". ") + sentence
    }

    /// Returns the opening words that name the decision.
    pub fn lead(&self) -> &str {
        &self.text[..self.lead_len]
    }

    /// Returns the text to show below a heading that already names the decision.
    pub fn reason(&self) -> String {
        self.reason_start.map_or_else(|| self.text.clone(), |start| capitalize(&self.text[start..]))
    }

    fn is_only_name(&self) -> bool {
        self.text.len() == self.lead_len
    }

    fn separate(mut self, separator: &str) -> Explanation {
        if self.is_only_name() {
            self.reason_start = Some(self.text.len() + separator.len());
        }
        self + separator
    }
}

impl<T: AsRef<str>> std::ops::Add<T> for Explanation {
    type Output = Explanation;

    fn add(mut self, text: T) -> Explanation {
        self.text.push_str(text.as_ref());
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_omits_only_a_name_that_stands_alone() {
        let created = || Explanation::new("Created");
        let table = [
            (created().because("it was free."), "Created:", "It was free."),
            (created().then("It had no key."), "Created", "It had no key."),
            ((created() + " job `7`").because("it was free."), "Created", "Created job `7`: it was free."),
        ];
        for (explanation, lead, reason) in table {
            assert_eq!((explanation.lead(), &*explanation.reason()), (lead, reason));
            assert_eq!(Explanation::received(&explanation.text, Chip::Created), explanation);
        }
        assert_eq!(Explanation::received("delay: too long", Chip::Rejected).reason(), "delay: too long");
    }
}

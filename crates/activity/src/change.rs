//! Describes changes, in the same words for every front end.

use std::path::Path;

/// Characters of a name that a sentence repeats.
const NAME_CHARS_MAX: usize = 120;
/// The items that a sentence about many items names, and the characters of each. Together they fit in an entry.
const SELECTED_ITEMS_MAX: usize = 5;
const SELECTED_CHARS_MAX: usize = 32;

/// What is done to a change's object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verb {
    /// The entry's `action`.
    pub(crate) action: &'static str,
    imperative: &'static str,
    past: &'static str,
}

impl Verb {
    pub const RETRY: Verb = Verb::new("retry", "Retry", "Retried");
    pub const PROMOTE: Verb = Verb::new("promote", "Promote", "Promoted");
    pub const REMOVE: Verb = Verb::new("remove", "Remove", "Removed");
    pub const REQUEUE: Verb = Verb::new("return", "Requeue", "Requeued");
    pub const PAUSE: Verb = Verb::new("pause", "Pause", "Paused");
    pub const RESUME: Verb = Verb::new("resume", "Resume", "Resumed");
    pub const RELEASE: Verb = Verb::new("release", "Release", "Released");

    pub const fn new(action: &'static str, imperative: &'static str, past: &'static str) -> Verb {
        Verb { action, imperative, past }
    }
}

/// A change that is about to be made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub(crate) verb: Verb,
    object: String,
    /// For a change to many items, the singular noun that is counted in place of `object`.
    item: Option<String>,
    /// The words after the object.
    place: String,
    pub(crate) queue: Option<String>,
    pub(crate) target: Option<String>,
    pub(crate) is_confidential: bool,
}

impl Change {
    /// Creates a change that reads "VERB `object`".
    pub fn new(verb: Verb, object: impl Into<String>) -> Change {
        let object = object.into();
        Change { verb, object, item: None, place: String::new(), queue: None, target: None, is_confidential: false }
    }

    /// Creates a change to one named item, such as "job `42`".
    pub fn named(verb: Verb, noun: &str, name: &str) -> Change {
        Change::new(verb, format!("{noun} {}", quoted(name))).with_target(name)
    }

    /// Creates a change to many items, which the entry counts. `item` is singular, such as "failed job".
    pub fn many(verb: Verb, item: &str) -> Change {
        Change { item: Some(item.to_owned()), ..Change::new(verb, format!("{item}s")) }
    }

    /// Creates a change whose sentence ends with the queue's name, such as "the limits of `emails`".
    pub fn of_queue(verb: Verb, words: &str, queue: &str) -> Change {
        Change { queue: Some(queue.to_owned()), ..Change::new(verb, format!("{words} {}", quoted(queue))) }
    }

    /// Names the queue that contains the object, if it is known.
    #[must_use]
    pub fn in_queue<'a>(self, queue: impl Into<Option<&'a str>>) -> Change {
        let Some(queue) = queue.into() else { return self };
        Change { place: format!(" in {}", quoted(queue)), queue: Some(queue.to_owned()), ..self }
    }

    /// Names the first of the selected items, which are pairs of a queue and a name. Call it after [`Change::in_queue`].
    #[must_use]
    pub fn with_selection<'a>(self, items: impl ExactSizeIterator<Item = (&'a str, &'a str)>) -> Change {
        let (total, short) = (items.len(), |name| quoted(&shortened(name, SELECTED_CHARS_MAX)));
        let describe = |(queue, name)| match self.queue {
            Some(_) => short(name),
            None => format!("{} in {}", short(name), short(queue)),
        };
        let names = items.take(SELECTED_ITEMS_MAX).map(describe).collect::<Vec<_>>().join(", ");
        let more = match total {
            0 => return self,
            1..=SELECTED_ITEMS_MAX => String::new(),
            _ => format!(" and {} more", grouped((total - SELECTED_ITEMS_MAX) as u64)),
        };
        Change { place: format!("{} (selected: {names}{more})", self.place), ..self }
    }

    /// Replaces the queue's name, also in the sentence.
    pub(crate) fn with_queue_name(mut self, name: &str) -> Change {
        let Some(old) = self.queue.replace(name.to_owned()).map(|old| quoted(&old)) else {
            return Change { queue: None, ..self };
        };
        match self.place.contains(&old) {
            true => self.place = self.place.replacen(&old, &quoted(name), 1),
            false => self.object = self.object.replacen(&old, &quoted(name), 1),
        }
        self
    }

    /// Replaces the target, also in the sentence.
    pub(crate) fn with_target_name(mut self, name: &str) -> Change {
        if let Some(old) = self.target.replace(name.to_owned()) {
            self.object = self.object.replacen(&quoted(&old), &quoted(name), 1);
        }
        self
    }

    /// Sets the entry's target without repeating it in the sentence.
    #[must_use]
    pub fn with_target(self, target: impl ToString) -> Change {
        Change { target: Some(target.to_string()), ..self }
    }

    /// Marks a request that has a payload or a secret. Messages about its input could quote them, and are not recorded.
    #[must_use]
    pub fn confidential(self) -> Change {
        Change { is_confidential: true, ..self }
    }

    pub fn add(queue: &str) -> Change {
        Change::of_queue(Verb::new("add", "Add", "Added"), "a job to", queue).confidential()
    }

    pub fn replay(queue: Option<&str>, job: &str) -> Change {
        Change::named(Verb::new("replay", "Replay", "Replayed"), "the add of job", job).in_queue(queue).confidential()
    }

    pub fn replay_many(queue: Option<&str>) -> Change {
        Change::many(Verb::new("replay", "Replay", "Replayed"), "add").in_queue(queue).confidential()
    }

    pub fn replay_logged(queue: Option<&str>, seq: u64) -> Change {
        let change = Change::new(Verb::new("replay", "Replay", "Replayed"), format!("add #{seq}"));
        change.with_target(seq).in_queue(queue).confidential()
    }

    pub fn bring_back(queue: Option<&str>) -> Change {
        Change::many(Verb::new("replay", "Bring back", "Brought back"), "removed job").in_queue(queue).confidential()
    }

    /// `source` is the address of the job's server, without credentials.
    pub fn replay_locally(job: &str, source: &str) -> Change {
        let object = format!("job {} from {source}", quoted(job));
        Change::new(Verb::new("replay", "Replay", "Replayed"), object).with_target(job).confidential()
    }

    pub fn erase_saved(queue: Option<&str>) -> Change {
        Change::many(Verb::new("erase-saved", "Erase", "Erased"), "saved job").in_queue(queue)
    }

    pub fn set_paused(queue: &str, is_paused: bool) -> Change {
        Change::of_queue(if is_paused { Verb::PAUSE } else { Verb::RESUME }, "queue", queue)
    }

    /// `age` is the formatted minimum age of the jobs, if there is one.
    pub fn clean(queue: &str, state: &str, age: Option<String>) -> Change {
        let change = Change::many(Verb::new("clean", "Clean", "Cleaned"), &format!("{state} job")).in_queue(queue);
        let age = age.map(|age| format!(" older than {age}")).unwrap_or_default();
        Change { place: age + &change.place, ..change }
    }

    /// `is_dry_run` is `None` if the rule is removed.
    pub fn rule(queue: &str, is_dry_run: Option<bool>) -> Change {
        let (set, remove) = (Verb::new("rule", "Set", "Set"), Verb::new("rule", "Remove", "Removed"));
        match is_dry_run {
            Some(true) => Change::of_queue(set, "a dry-run deduplication rule on", queue),
            Some(false) => Change::of_queue(set, "a deduplication rule on", queue),
            None => Change::of_queue(remove, "the deduplication rule of", queue),
        }
    }

    pub fn backup(file: &Path) -> Change {
        Change::with_file(Verb::new("backup", "Back up", "Backed up"), "the database to", file)
    }

    pub fn restore(file: &Path) -> Change {
        Change::with_file(Verb::new("restore", "Restore", "Restored"), "the database from", file)
    }

    pub fn reset() -> Change {
        Change::new(Verb::new("reset", "Reset", "Reset"), "the database")
    }

    pub fn import(file: &Path) -> Change {
        Change::with_file(Verb::new("import", "Import", "Imported"), "the bunqueue database", file)
    }

    /// `destination` is an address without its token. It is only the target, which a read-only link is not shown.
    pub fn move_out(queue: Option<&str>, destination: Option<String>) -> Change {
        let verb = Verb::new("move", "Move", "Moved");
        let change =
            queue.map_or_else(|| Change::new(verb, "all queues"), |name| Change::of_queue(verb, "queue", name));
        Change { place: " to a bunqueue server".to_owned(), target: destination, ..change.confidential() }
    }

    fn with_file(verb: Verb, words: &str, file: &Path) -> Change {
        Change::named(verb, words, &file.display().to_string())
    }

    /// Returns the sentence for a change that was not made, or may not have been.
    pub(crate) fn intent(&self) -> String {
        format!("{} {}{}", self.verb.imperative, self.object, self.place)
    }

    /// Returns the sentence for a change that was made, to this many items if they were counted.
    pub(crate) fn result(&self, changed: Option<u64>) -> String {
        let counted = |(item, count)| format!("{} {item}{}", grouped(count), if count == 1 { "" } else { "s" });
        let object = self.item.as_ref().zip(changed).map_or_else(|| self.object.clone(), counted);
        format!("{} {object}{}", self.verb.past, self.place)
    }

    /// Counts the items that were certainly changed before a step whose outcome is unknown.
    pub(crate) fn unconfirmed_result(&self, changed: Option<u64>) -> String {
        if self.item.is_none() || changed.unwrap_or(0) == 0 {
            return self.intent();
        }
        format!("{}, and possibly more", self.result(changed))
    }
}

/// Puts a name between backticks. The name is shortened, and cannot end the quotation.
pub fn quoted(name: &str) -> String {
    format!("`{}`", shortened(name, NAME_CHARS_MAX).replace('`', "\u{2cb}"))
}

pub(crate) fn shortened(text: &str, chars_max: usize) -> String {
    text.char_indices().nth(chars_max).map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// Formats a number with thousands separators.
fn grouped(number: u64) -> String {
    if number < 1000 { number.to_string() } else { format!("{},{:03}", grouped(number / 1000), number % 1000) }
}

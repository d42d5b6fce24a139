//! Decides whether bringing a job back could repeat its work, and says what the user can do.

use super::presence::Presence;
use super::{SkipReason, text};
use onceover_activity::saved::SavedJob;
use onceover_backend::AddRequest;
use onceover_views::text::words::code;

const ORIGINAL: &str =
    "The server has a job with this ID and creation time. A failover or a restart may have undone the removal.";
const AMBIGUOUS: &str =
    "The server has a job with this ID and creation time, but another name or payload. It may be the same job, edited.";
const UNCHECKED: &str =
    "The removal was not confirmed, and Onceover cannot check whether the server still has the job.";
const MAY_BE_APPLIED: &str =
    "Onceover has no confirmation of the removal, so this deferred add may have become a job instead.";
pub(super) const KEEP_ORDER: &str = "To keep the order, do that before you bring back the remaining jobs.";

#[derive(Clone, Copy, strum::IntoStaticStr)]
enum Kind {
    /// See [`Presence::Original`].
    Original,
    /// See [`Presence::Earlier`].
    Earlier,
    /// See [`Presence::Twin`].
    Twin,
    /// The same, but the twin's job was not found.
    MissingTwin,
    /// See [`Presence::Ambiguous`].
    Ambiguous,
    /// The removal was not confirmed, and the lookup of the job has failed.
    Unchecked,
    /// The removal of a deferred add was not confirmed. Its absence proves nothing, because its job would have another ID.
    Deferred,
    /// See [`Presence::BroughtBack`]. Also if a broker's add log shows that the new job has completed.
    BroughtBack,
    /// See [`Presence::RemovedAgain`].
    RemovedAgain,
    /// The job was removed again, and has come back from that later copy.
    BackAgain,
    /// The job was brought back, but was not found. Usually it has run.
    Missing,
    /// The job was brought back, and its fate is unknown.
    Replayed,
    /// Only a broker's add log shows a replay, whose job is pending or has completed.
    Logged,
    /// An add was sent, but not confirmed.
    Sent,
}

pub(super) struct Repetition {
    kind: Kind,
    reason: String,
    /// The flags that select the latest copy of a job that was removed again.
    later_copy: String,
}

impl Repetition {
    /// `logged_replay` is the add that has replayed the job according to a broker's add log.
    pub fn find(
        saved: &SavedJob,
        request: &AddRequest,
        presence: Option<&Presence>,
        logged_replay: Option<u64>,
    ) -> Option<Repetition> {
        let logged = logged_replay.map(text::replayed_by);
        let reason = if saved.replayed_as.is_some() { text::replayed(saved) } else { logged.or(text::replayed(saved)) };
        let (kind, reason) = match (presence, reason) {
            (Some(Presence::Original), _) => (Kind::Original, ORIGINAL.to_owned()),
            (Some(Presence::Earlier(id)), _) => {
                let reason = format!(
                    "The job had been brought back from job {}, which the server has again. A failover or a restart may have undone \
                     that job's removal.",
                    code(id)
                );
                (Kind::Earlier, reason)
            }
            (Some(Presence::Twin { change, id, is_on_server }), reason) if *is_on_server || reason.is_none() => {
                let reason = format!(
                    "Change {} removed the same job too, and its copy was brought back as job {}.",
                    code(change),
                    code(id)
                );
                (if *is_on_server { Kind::Twin } else { Kind::MissingTwin }, reason)
            }
            // With a custom ID, the add's own prediction names the other job.
            (Some(Presence::Ambiguous), None) if request.job.id.is_none() => (Kind::Ambiguous, AMBIGUOUS.to_owned()),
            (Some(Presence::Unknown(cause)), None) if !saved.is_confirmed => {
                (Kind::Unchecked, format!("{UNCHECKED} {}.", cause.trim_end_matches('.')))
            }
            (_, None) if saved.copy.is_deferred_add && !saved.is_confirmed => {
                (Kind::Deferred, MAY_BE_APPLIED.to_owned())
            }
            (_, None) => return None,
            (Some(Presence::BroughtBack), Some(reason)) => (Kind::BroughtBack, reason),
            (Some(Presence::RemovedAgain { id, change, back_as }), Some(mut reason)) => {
                reason +=
                    &format!(" A later change, {}, removed job {} with the same payload.", code(change), code(id));
                reason.extend(back_as.iter().map(|job| format!(" That copy came back as job {}.", code(job))));
                (if back_as.is_some() { Kind::BackAgain } else { Kind::RemovedAgain }, reason)
            }
            (None, Some(reason)) if saved.replayed_as.is_some() && !saved.was_deferred() => {
                (if logged_replay.is_some() { Kind::BroughtBack } else { Kind::Missing }, reason)
            }
            (_, Some(reason)) if saved.replayed_as.is_some() => (Kind::Replayed, reason),
            (_, Some(reason)) if logged_replay.is_some() => (Kind::Logged, reason),
            (_, Some(reason)) => (Kind::Sent, reason),
        };
        let later_copy = match presence {
            Some(Presence::RemovedAgain { id, change, .. }) => text::flags_of_copy(change, id),
            _ => String::new(),
        };
        Some(Repetition { kind, reason, later_copy })
    }

    pub fn name(&self) -> &'static str {
        self.kind.into()
    }

    /// Returns whether the job is added if the user asks to repeat it. `is_single` is false for a whole change.
    pub fn can_be_repeated(&self, is_single: bool) -> bool {
        match self.kind {
            // The later copy would not show that its work has come back.
            Kind::RemovedAgain | Kind::BackAgain => false,
            Kind::Original
            | Kind::Earlier
            | Kind::Twin
            | Kind::Unchecked
            | Kind::Deferred
            | Kind::BroughtBack
            | Kind::Logged
            | Kind::Sent => is_single,
            Kind::Ambiguous | Kind::Missing | Kind::MissingTwin | Kind::Replayed => true,
        }
    }

    pub fn skip_reason(&self) -> SkipReason {
        match self.kind {
            Kind::Ambiguous | Kind::Unchecked | Kind::Deferred | Kind::Sent => SkipReason::MayBeBack,
            Kind::RemovedAgain => SkipReason::RemovedAgain,
            _ => SkipReason::AlreadyBack,
        }
    }

    /// Explains the risk of adding the job anyway.
    pub fn warning(&self, saved: &SavedJob, is_single: bool) -> String {
        if !matches!(self.kind, Kind::Missing | Kind::MissingTwin) {
            return format!("{} Its work may run twice.", self.reason);
        }
        let mut warning = format!(
            "{} {}. If it was lost in a failover or restart, add it again. If it has run or was edited instead, its work will run twice.",
            self.reason,
            text::MISSING
        );
        if is_single {
            let flags = format!("--change {} --again", saved.change);
            warning += &format!(
                " To add all missing jobs of its change, even those that have run, use `onceoverd replay` with `{flags}`."
            );
        }
        warning
    }

    /// Explains why the job is skipped. `is_single` is false if the user has selected a whole change.
    pub fn with_advice(&self, saved: &SavedJob, is_single: bool) -> String {
        let advice = match self.kind {
            Kind::Sent if is_single => &unconfirmed_advice(saved),
            Kind::Sent => &format!("{} {KEEP_ORDER}", unconfirmed_advice(saved)),
            Kind::Unchecked => &format!("Try again later. To add it without that check, {}.", only_that_job(saved)),
            Kind::Deferred => &format!(
                "If no later job has had its key and payload, and no newer add has made it obsolete, {}.",
                only_that_job(saved)
            ),
            Kind::Ambiguous => "If it is a different job, use `onceoverd replay` with `--again`.",
            Kind::Missing | Kind::MissingTwin => &format!(
                "{}, so it may have run, or been replaced. If it was lost in a failover or restart instead, use `onceoverd replay` with `--again`, \
                 which also repeats any such job that has run or was edited.",
                text::MISSING
            ),
            Kind::RemovedAgain => &format!(
                "If the job is still needed, use the later copy: on the Removed tab, or with `{}`.",
                self.later_copy
            ),
            Kind::BackAgain => &format!(
                "If that job was lost, use the later copy: on the Removed tab, or with `{} --again`.",
                self.later_copy
            ),
            _ if is_single => "To add it a second time, use `onceoverd replay` with `--again`.",
            Kind::Original | Kind::Earlier | Kind::Twin | Kind::Replayed | Kind::Logged => {
                &format!("To add it anyway, {}.", only_that_job(saved))
            }
            Kind::BroughtBack => return self.reason.clone(),
        };
        format!("{} {advice}", self.reason)
    }
}

/// Says what to do about a job whose add was sent, but not confirmed.
pub(super) fn unconfirmed_advice(saved: &SavedJob) -> String {
    let deferred = if saved.copy.job.key.is_some() { " Also check whether its key has a deferred add." } else { "" };
    format!(
        "Search for its payload, because only a custom ID is kept.{deferred} If it is not in the queue and has not run, {}.",
        only_that_job(saved)
    )
}

fn only_that_job(saved: &SavedJob) -> String {
    let flags = text::selection(saved);
    format!("bring back only that job: on the Removed tab, or with `onceoverd replay` and `{flags} --again`")
}

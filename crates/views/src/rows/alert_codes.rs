//! The codes of key alerts, their order of severity, and the alert for a stuck key.

use crate::api::view::{KeyAlert, KeyAlertCode, Severity};
use crate::text::key::{doubt, holder, listed_doubt};
use onceover_backend::{JobState, Key, KeyKind, Owner, StuckReason};
use strum::VariantArray;

/// Returns the position of `code` in order of severity. Lower is more severe.
pub fn severity_index(code: KeyAlertCode) -> u32 {
    code as u32
}

/// A bit set of alert codes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AlertCodes {
    bits: u16,
    is_stuck: bool,
}

impl AlertCodes {
    /// Returns whether the key is stuck, as [`Key::stuck`] defines it.
    pub fn is_stuck(self) -> bool {
        self.is_stuck
    }

    /// Adds the alert of a key that is stuck, or may be.
    pub fn insert_stuck(&mut self, key: &Key) {
        self.insert_if(KeyAlertCode::MayBeStuck, listed_doubt(key).is_some());
        if let Some(code) = stuck_code(key) {
            self.insert_if(code, true);
            self.is_stuck = true;
        }
    }

    pub fn insert_if(&mut self, code: KeyAlertCode, condition: bool) {
        self.bits |= u16::from(condition) << severity_index(code);
    }

    pub fn is_empty(self) -> bool {
        self.bits == 0
    }

    /// Iterates over the codes, most severe first.
    pub fn iter(self) -> impl Iterator<Item = KeyAlertCode> {
        KeyAlertCode::VARIANTS.iter().copied().filter(move |code| self.bits >> severity_index(*code) & 1 == 1)
    }

    /// Returns the highest severity in the set, from 1 (info) to 3 (error), or 0 if the set is empty.
    pub fn rank(self) -> u8 {
        match self.iter().next().map(severity) {
            None => 0,
            Some(Severity::Info) => 1,
            Some(Severity::Warn) => 2,
            Some(Severity::Error) => 3,
        }
    }
}

pub fn severity(code: KeyAlertCode) -> Severity {
    match code {
        KeyAlertCode::OwnerMissing
        | KeyAlertCode::OwnerEnded
        | KeyAlertCode::Retained
        | KeyAlertCode::Renewed
        | KeyAlertCode::Blocked => Severity::Error,
        KeyAlertCode::MayBeStuck
        | KeyAlertCode::WorkerGone
        | KeyAlertCode::LeaseLost
        | KeyAlertCode::Twin
        | KeyAlertCode::NoWorker
        | KeyAlertCode::Starving => Severity::Warn,
        KeyAlertCode::Paused | KeyAlertCode::LongHold | KeyAlertCode::DataLost => Severity::Info,
    }
}

/// Returns the alert code for a stuck key or job ID.
pub fn stuck_code(key: &Key) -> Option<KeyAlertCode> {
    let is_finished = |owner: &Owner| matches!(owner.state, JobState::Completed | JobState::Failed);
    Some(match key.stuck()? {
        StuckReason::Stray if key.owner.as_ref().is_some_and(is_finished) => KeyAlertCode::OwnerEnded,
        StuckReason::Stray => KeyAlertCode::OwnerMissing,
        StuckReason::Retained => KeyAlertCode::Retained,
        StuckReason::Renewed { .. } => KeyAlertCode::Renewed,
        StuckReason::Blocked(_) => KeyAlertCode::Blocked,
    })
}

/// Returns the alert for a key or job ID that is stuck, or may be.
pub fn stuck_alert(key: &Key) -> Option<KeyAlert> {
    if let Some(reason) = listed_doubt(key) {
        let (code, title, text) = (KeyAlertCode::MayBeStuck, "May be stuck".to_owned(), doubt(reason).to_owned());
        return Some(KeyAlert { code, severity: severity(code), title, text, since: None, heals_at: None });
    }
    let (alert_code, owner) = (stuck_code(key)?, key.owner.as_ref()?);
    let title = match (key.stuck()?, key.kind) {
        (StuckReason::Stray, _) => "Stuck key",
        (StuckReason::Retained, _) => "Job ID is held by a retained job",
        (StuckReason::Renewed { .. }, _) => "Key is kept alive by duplicates",
        (StuckReason::Blocked(_), KeyKind::Key) => "Key is held by a blocked job",
        (StuckReason::Blocked(_), KeyKind::JobId) => "Job ID is held by a blocked job",
    };
    let (title, text, since) = (title.to_owned(), holder(key), owner.finished_at);
    Some(KeyAlert { code: alert_code, severity: severity(alert_code), title, text, since, heals_at: None })
}

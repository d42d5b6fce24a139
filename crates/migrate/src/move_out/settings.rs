//! Copies the limits and settings of queues and groups, unless the server has its own.

use super::Mover;
use super::report::Problem;
use super::server::{MAX_REQUESTS, Response};
use crate::Error;
use onceover_broker::CoreView;
use onceover_engine::api::view::GroupView;
use onceover_engine::model::settings::{DlqConfig, QueueSettings, StallConfig};
use onceover_engine::time::Timestamp;
use serde_json::{Value, json};
use std::sync::Arc;

/// bunqueue's default for `maxEntries`. The local default is no limit.
const DEFAULT_MAX_DEAD_LETTERS: u32 = 10_000;

/// A setting that differs from its default locally.
struct Setting {
    /// For example `rate limit of queue "mail"`.
    label: String,
    /// The command that reads the server's value, and the JSON pointer to that value in its response.
    read: (Value, &'static str),
    kind: Kind,
    write: Value,
    /// The command that counts the server's dead letters, if the setting could delete them.
    count_at_risk: Option<Value>,
}

enum Kind {
    /// Copied if the server has the default.
    Value { local: Value, default: Value },
    /// A pause or a temporary rate limit of a group. Copied if the command counts no jobs of that group on the server.
    Stop { count_jobs: Value, until: Option<Timestamp> },
}

/// The queue or group that settings belong to.
struct Owner<'a> {
    queue: &'a str,
    group: Option<&'a str>,
}

impl Mover {
    /// Reports the settings that collide. A preview plans the others, and a move copies those that were planned.
    pub(super) async fn copy_settings(&mut self, queues: &[Arc<str>], is_preview: bool) -> Result<(), Error> {
        let queues = queues.to_vec();
        let mut all: Vec<Setting> =
            self.broker.view(move |core| queues.iter().flat_map(|queue| local(core, queue)).collect()).await?;
        if is_preview {
            self.targets.settings.extend(all.iter().map(|setting| (setting.label.clone(), (setting.value(), false))));
        } else {
            all.retain(|setting| self.is_planned(setting));
        }
        for settings in all.chunks(MAX_REQUESTS) {
            if self.progress.is_canceled() {
                break;
            }
            let requests = settings.iter().flat_map(|setting| match &setting.kind {
                Kind::Value { .. } => [&setting.read.0].into_iter().chain(&setting.count_at_risk).cloned().collect(),
                Kind::Stop { count_jobs, .. } => vec![setting.read.0.clone(), count_jobs.clone()],
            });
            let mut responses = self.server.send(requests.collect()).await?.into_iter();
            let mut missing = Vec::new();
            for setting in settings {
                match setting.is_missing(&mut responses) {
                    Ok(true) if is_preview => {
                        drop(self.targets.settings.insert(setting.label.clone(), (setting.value(), true)))
                    }
                    Ok(true) => missing.push(setting),
                    Ok(false) => {}
                    Err((problem, detail)) => self.report.skip(problem, &setting.label, &detail),
                }
            }
            let responses = self.server.send(missing.iter().map(|setting| setting.write.clone()).collect()).await?;
            for (setting, response) in missing.into_iter().zip(responses) {
                match response {
                    Ok(_) => self.report.settings += 1,
                    Err(reason) => self.report.skip(Problem::SettingRefused, &setting.label, &reason),
                }
            }
        }
        Ok(())
    }

    /// Returns whether the preview has planned to copy this value. Reports a value that it has not seen.
    fn is_planned(&mut self, setting: &Setting) -> bool {
        match self.targets.settings.get(&setting.label) {
            Some((seen, is_planned)) if *seen == setting.value() => *is_planned,
            Some(_) | None => {
                self.report.skip(Problem::SettingNotPreviewed, &setting.label, "");
                false
            }
        }
    }
}

impl Setting {
    /// Returns the local value in a form that does not change as time passes.
    fn value(&self) -> Value {
        match &self.kind {
            Kind::Value { local, .. } => local.clone(),
            Kind::Stop { until, .. } => json!(until),
        }
    }

    /// Takes this setting's responses and returns whether it has to be written, or why it must not be.
    fn is_missing(&self, responses: &mut impl Iterator<Item = Response>) -> Result<bool, (Problem, String)> {
        let mut next = |pointer: &str| {
            let response = responses.next().unwrap_or(Ok(Value::Null));
            let value =
                response.and_then(|response| response.pointer(pointer).cloned().ok_or("unexpected response".into()));
            value.map_err(|reason| (Problem::SettingRefused, reason))
        };
        let remote = next(self.read.1);
        let at_risk = if self.count_at_risk.is_some() { next("/counts/failed")? } else { json!(0) };
        match &self.kind {
            Kind::Value { local, default } => match remote? {
                remote if remote == *local => Ok(false),
                remote if remote == *default && at_risk == 0 => Ok(true),
                remote if remote == *default => Err((
                    Problem::SettingDeletesJobs,
                    format!(
                        "dead letters on the server: {at_risk}; to apply it anyway, send SetDlqConfig there with the config {local}"
                    ),
                )),
                remote => Err((Problem::SettingDiffers, format!("the server has {remote}"))),
            },
            Kind::Stop { .. } => {
                let (jobs, remote) = (next("/data/count")?, remote?);
                if remote == true || remote.as_f64().is_some_and(|ttl| ttl > 0.0) {
                    Ok(false)
                } else if jobs == 0 {
                    Ok(true)
                } else {
                    Err((
                        Problem::SettingDiffers,
                        "the server's group has jobs and is running, so moved jobs can run".into(),
                    ))
                }
            }
        }
    }
}

impl Owner<'_> {
    fn command(&self, name: &str, mut fields: Value) -> Value {
        (fields["cmd"], fields["queue"]) = (json!(name), json!(self.queue));
        if let Some(group) = self.group {
            fields["groupId"] = json!(group);
        }
        fields
    }

    fn setting(&self, what: &str, read: (&str, &'static str), kind: Kind, write: (&str, Value)) -> Setting {
        let group = self.group.map(|group| format!("group {group:?} in ")).unwrap_or_default();
        Setting {
            label: format!("{what} of {group}queue {:?}", self.queue),
            read: (self.command(read.0, json!({})), read.1),
            kind,
            write: self.command(write.0, write.1),
            count_at_risk: None,
        }
    }
}

pub(super) fn is_paused(core: &CoreView<'_>, queue: &str) -> bool {
    core.engine.settings_of(queue).is_some_and(|settings| settings.paused)
}

fn local(core: &CoreView<'_>, queue: &str) -> Vec<Setting> {
    let mut settings =
        core.engine.settings_of(queue).map(|settings| queue_settings(queue, settings)).unwrap_or_default();
    settings.extend(core.engine.groups(queue).flat_map(|group| group_settings(queue, &group, core.now)));
    settings
}

fn limit(local: Value) -> Kind {
    Kind::Value { local, default: Value::Null }
}

fn queue_settings(queue: &str, settings: &QueueSettings) -> Vec<Setting> {
    let (owner, defaults) = (Owner { queue, group: None }, QueueSettings::default());
    let rate = settings.limits.rate.map(|rate| {
        let kind = limit(json!({ "max": rate.max, "duration": rate.duration }));
        let write = ("RateLimit", json!({ "limit": rate.max, "duration": rate.duration }));
        owner.setting("rate limit", ("GetQueueLimits", "/data/limits/rateLimit"), kind, write)
    });
    let concurrency = settings.limits.concurrency.map(|max| {
        let write = ("SetConcurrency", json!({ "limit": max }));
        owner.setting(
            "concurrency limit",
            ("GetQueueLimits", "/data/limits/concurrencyLimit"),
            limit(json!(max)),
            write,
        )
    });
    let config = |what, read, write, local: Value, default: Value| {
        let fields = json!({ "config": local });
        (local != default)
            .then(|| owner.setting(what, (read, "/config"), Kind::Value { local, default }, (write, fields)))
    };
    let stall = (stall_config(&settings.stall), stall_config(&defaults.stall));
    let stall = config("stall settings", "GetStallConfig", "SetStallConfig", stall.0, stall.1);
    let dlq = (dlq_config(&settings.dlq), dlq_config(&defaults.dlq));
    let dlq = config("dead-letter settings", "GetDlqConfig", "SetDlqConfig", dlq.0, dlq.1);
    let count_at_risk = keeps_fewer(&settings.dlq, &defaults.dlq).then(|| owner.command("GetJobCounts", json!({})));
    let dlq = dlq.map(|setting| Setting { count_at_risk, ..setting });
    [rate, concurrency, stall, dlq].into_iter().flatten().collect()
}

fn keeps_fewer(local: &DlqConfig, default: &DlqConfig) -> bool {
    let expires_sooner = local.max_age.is_some_and(|age| default.max_age.is_none_or(|default| age < default));
    expires_sooner || local.max_entries.is_some_and(|limit| limit < DEFAULT_MAX_DEAD_LETTERS)
}

fn stall_config(stall: &StallConfig) -> Value {
    json!({
        "enabled": stall.enabled, "stallInterval": stall.stall_interval, "maxStalls": stall.max_stalls,
        "gracePeriod": stall.grace_period,
    })
}

fn dlq_config(dlq: &DlqConfig) -> Value {
    json!({
        "autoRetry": dlq.auto_retry, "autoRetryInterval": dlq.auto_retry_interval, "maxAutoRetries": dlq.max_auto_retries,
        "maxAge": dlq.max_age, "maxEntries": dlq.max_entries.unwrap_or(DEFAULT_MAX_DEAD_LETTERS),
    })
}

fn group_settings(queue: &str, group: &GroupView, now: Timestamp) -> Vec<Setting> {
    let (owner, settings) = (Owner { queue, group: Some(&group.name) }, group.settings);
    let stop = |until| Kind::Stop { count_jobs: owner.command("GetGroupJobsCount", json!({})), until };
    let pause = settings
        .paused
        .then(|| owner.setting("pause", ("IsGroupPaused", "/data/paused"), stop(None), ("PauseGroup", json!({}))));
    let concurrency = settings.concurrency.map(|max| {
        let write = ("SetGroupConcurrency", json!({ "concurrency": max }));
        owner.setting("concurrency limit", ("GetGroupConcurrency", "/data/concurrency"), limit(json!(max)), write)
    });
    let rate = settings.rate.map(|rate| {
        let fields = json!({ "max": rate.max, "duration": rate.duration });
        owner.setting(
            "rate limit",
            ("GetGroupRateLimit", "/data/limit"),
            limit(fields.clone()),
            ("SetGroupRateLimit", fields),
        )
    });
    let hold = settings.held_until.map(|end| end.since(now)).filter(|left| left.0 > 0).map(|left| {
        let write = ("RateLimitGroup", json!({ "duration": left }));
        owner.setting("temporary rate limit", ("GetGroupRateLimitTtl", "/data/ttl"), stop(settings.held_until), write)
    });
    [pause, concurrency, rate, hold].into_iter().flatten().collect()
}

//! What is set for a queue and its groups, as commands for another broker. What nobody has set here stays as it is there.

use crate::observe::core_view::CoreView;
use onceover_engine::api::view::GroupView;
use onceover_engine::model::settings::{QueueSettings, default_settings};
use onceover_engine::time::Timestamp;
use serde_json::{Value, json};

pub(super) fn is_paused(core: &CoreView<'_>, queue: &str) -> bool {
    core.engine.settings_of(queue).is_some_and(|settings| settings.paused)
}

pub(super) fn commands(core: &CoreView<'_>, queue: &str) -> Vec<Value> {
    let mut commands = core.engine.settings_of(queue).map(of_queue).unwrap_or_default();
    commands.extend(core.engine.groups(queue).flat_map(|group| of_group(&group, core.now)));
    commands.iter_mut().for_each(|command| command["queue"] = json!(queue));
    commands
}

fn of_queue(settings: &QueueSettings) -> Vec<Value> {
    let (QueueSettings { limits, stall, dlq, .. }, usual) = (settings, default_settings());
    let mut commands = Vec::new();
    commands
        .extend(limits.rate.map(|rate| json!({ "cmd": "RateLimit", "limit": rate.max, "duration": rate.duration })));
    commands.extend(limits.concurrency.map(|limit| json!({ "cmd": "SetConcurrency", "limit": limit })));
    if *stall != usual.stall {
        let config = json!({
            "enabled": stall.enabled, "stallInterval": stall.stall_interval, "maxStalls": stall.max_stalls,
            "gracePeriod": stall.grace_period,
        });
        commands.push(json!({ "cmd": "SetStallConfig", "config": config }));
    }
    if *dlq != usual.dlq {
        let mut config = json!({
            "autoRetry": dlq.auto_retry, "autoRetryInterval": dlq.auto_retry_interval,
            "maxAutoRetries": dlq.max_auto_retries, "maxAge": dlq.max_age,
        });
        if let Some(most) = dlq.max_entries {
            config["maxEntries"] = json!(most);
        }
        commands.push(json!({ "cmd": "SetDlqConfig", "config": config }));
    }
    commands
}

fn of_group(group: &GroupView, now: Timestamp) -> Vec<Value> {
    let (id, set) = (&group.name, group.settings);
    let held_for = set.held_until.map(|end| end.since(now)).filter(|left| left.0 > 0);
    let commands = [
        set.paused.then(|| json!({ "cmd": "PauseGroup", "groupId": id })),
        set.concurrency.map(|most| json!({ "cmd": "SetGroupConcurrency", "groupId": id, "concurrency": most })),
        set.rate.map(
            |rate| json!({ "cmd": "SetGroupRateLimit", "groupId": id, "max": rate.max, "duration": rate.duration }),
        ),
        held_for.map(|left| json!({ "cmd": "RateLimitGroup", "groupId": id, "duration": left })),
    ];
    commands.into_iter().flatten().collect()
}

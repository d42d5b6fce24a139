//! Webhooks as they are stored: who is called when something happens to jobs.

use crate::time::Timestamp;
use std::fmt;
use std::sync::Arc;

/// Webhooks that may be set at the same time.
pub const WEBHOOKS_MAX: usize = 100;

/// What a webhook is called for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WebhookEvent {
    /// `job.pushed`
    Pushed,
    /// `job.started`
    Started,
    /// `job.completed`
    Completed,
    /// `job.failed`: every failed attempt.
    Failed,
    /// `job.progress`
    Progress,
    /// `alarm.raised`, which bunqueue does not have.
    Alarm,
}

impl WebhookEvent {
    /// All of them, in the order in which errors list them.
    pub const ALL: [WebhookEvent; 6] = [
        WebhookEvent::Pushed,
        WebhookEvent::Started,
        WebhookEvent::Completed,
        WebhookEvent::Failed,
        WebhookEvent::Progress,
        WebhookEvent::Alarm,
    ];

    /// Its name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            WebhookEvent::Pushed => "job.pushed",
            WebhookEvent::Started => "job.started",
            WebhookEvent::Completed => "job.completed",
            WebhookEvent::Failed => "job.failed",
            WebhookEvent::Progress => "job.progress",
            WebhookEvent::Alarm => "alarm.raised",
        }
    }

    pub fn parse(name: &str) -> Option<WebhookEvent> {
        WebhookEvent::ALL.into_iter().find(|event| event.as_str() == name)
    }
}

/// Where a URL or an address leads, as far as it matters for who may be called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// To the world, or to a name that has to be looked up.
    World,
    /// `localhost`, 127.0.0.1, ::1.
    Localhost,
    /// The rest of 127/8, and such addresses inside of IPv6.
    Loopback,
    /// 10/8, 172.16/12, 192.168/16, and what else is not routed.
    Private,
    /// fc00::/7.
    UniqueLocal,
    /// 169.254/16, fe80::/10: on rented machines the keys of their owner are there.
    LinkLocal,
    /// 0/8, ::.
    Unspecified,
    /// `*.internal`.
    Metadata,
}

impl Reach {
    /// Whether it may be called. A broker on a developer's machine calls receivers beside it; one that is strict calls
    /// only the world.
    pub fn is_allowed(self, strict: bool) -> bool {
        match self {
            Reach::World => true,
            Reach::Localhost | Reach::Loopback | Reach::Private | Reach::UniqueLocal => !strict,
            Reach::LinkLocal | Reach::Unspecified | Reach::Metadata => false,
        }
    }
}

impl fmt::Display for Reach {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Reach::World => "public address",
            Reach::Localhost => "localhost",
            Reach::Loopback => "loopback IP",
            Reach::Private => "private IP",
            Reach::UniqueLocal => "private (ULA) IP",
            Reach::LinkLocal => "link-local IP",
            Reach::Unspecified => "unspecified IP",
            Reach::Metadata => "cloud metadata endpoints",
        })
    }
}

/// A text that is never printed.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(pub Arc<str>);

impl fmt::Debug for Secret {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Secret")
    }
}

/// A webhook as it stands.
#[derive(Clone, Debug, PartialEq)]
pub struct Webhook {
    /// A UUID of version 7, so that they sort by age.
    pub id: Arc<str>,
    /// Whom to call.
    pub url: Arc<str>,
    pub events: Vec<WebhookEvent>,
    /// Of which queue; none = of all.
    pub queue: Option<Arc<str>>,
    /// Calls are signed with it.
    pub secret: Option<Secret>,
    /// When it was added.
    pub created_at: Timestamp,
    /// When a call ended last.
    pub last_triggered: Option<Timestamp>,
    /// Calls that were taken.
    pub successes: u64,
    /// Calls that were given up.
    pub failures: u64,
    /// Whether it is called.
    pub enabled: bool,
}

impl Webhook {
    /// Whether it is called for this event of this queue.
    pub fn wants(&self, queue: &str, event: WebhookEvent) -> bool {
        self.enabled && self.events.contains(&event) && self.queue.as_deref().is_none_or(|own| own == queue)
    }
}

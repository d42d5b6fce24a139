//! Stored webhooks: the URLs that are called for job events.

use crate::time::Timestamp;
use std::fmt;
use std::sync::Arc;
use strum::VariantArray;

pub const WEBHOOKS_MAX: usize = 100;

/// An event that can trigger a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
pub enum WebhookEvent {
    /// `job.pushed`
    Pushed,
    /// `job.started`
    Started,
    /// `job.completed`
    Completed,
    /// `job.failed`, sent for every failed attempt.
    Failed,
    /// `job.progress`
    Progress,
    /// `alarm.raised`, which bunqueue does not have.
    Alert,
}

impl WebhookEvent {
    /// All events, in the order in which error messages list them.
    pub const ALL: [WebhookEvent; Self::VARIANTS.len()] = *Self::VARIANTS.as_array().expect("the lengths are equal");

    /// Returns the name used in the protocol.
    pub fn as_str(self) -> &'static str {
        match self {
            WebhookEvent::Pushed => "job.pushed",
            WebhookEvent::Started => "job.started",
            WebhookEvent::Completed => "job.completed",
            WebhookEvent::Failed => "job.failed",
            WebhookEvent::Progress => "job.progress",
            WebhookEvent::Alert => "alarm.raised",
        }
    }

    pub fn parse(name: &str) -> Option<WebhookEvent> {
        WebhookEvent::ALL.into_iter().find(|event| event.as_str() == name)
    }
}

/// The class of a URL's host or an IP address, which determines whether a webhook may call it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub enum AddressClass {
    /// A public address, or a host name that has yet to be resolved.
    #[strum(to_string = "public address")]
    Public,
    /// `localhost`, 127.0.0.1, ::1.
    #[strum(to_string = "localhost")]
    Localhost,
    /// The rest of 127/8, and such addresses embedded in IPv6.
    #[strum(to_string = "loopback IP")]
    Loopback,
    /// 10/8, 172.16/12, 192.168/16, and other addresses that are not publicly routed.
    #[strum(to_string = "private IP")]
    Private,
    /// fc00::/7.
    #[strum(to_string = "private (ULA) IP")]
    UniqueLocal,
    /// 169.254/16 and fe80::/10. Cloud hosts serve their account credentials in this range.
    #[strum(to_string = "link-local IP")]
    LinkLocal,
    /// 0/8, ::.
    #[strum(to_string = "unspecified IP")]
    Unspecified,
    /// `*.internal`.
    #[strum(to_string = "cloud metadata endpoints")]
    Metadata,
}

impl AddressClass {
    /// Returns whether a webhook may call this class of address. Local and private addresses are allowed for development, unless
    /// `strict` is set.
    pub fn is_allowed(self, strict: bool) -> bool {
        match self {
            AddressClass::Public => true,
            AddressClass::Localhost | AddressClass::Loopback | AddressClass::Private | AddressClass::UniqueLocal => {
                !strict
            }
            AddressClass::LinkLocal | AddressClass::Unspecified | AddressClass::Metadata => false,
        }
    }
}

/// A string that is redacted in debug output.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(pub Arc<str>);

impl fmt::Debug for Secret {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Secret")
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Webhook {
    /// A UUIDv7, so that IDs sort by creation time.
    pub id: Arc<str>,
    pub url: Arc<str>,
    pub events: Vec<WebhookEvent>,
    /// `None` selects all queues.
    pub queue: Option<Arc<str>>,
    /// The key for signing requests.
    pub secret: Option<Secret>,
    pub created_at: Timestamp,
    /// When the last call finished.
    pub last_triggered: Option<Timestamp>,
    /// Number of calls that the receiver accepted.
    pub successes: u64,
    /// Number of calls that failed permanently.
    pub failures: u64,
    pub enabled: bool,
}

impl Webhook {
    /// Returns whether the webhook should be called for this event in this queue.
    pub fn subscribes_to(&self, queue: &str, event: WebhookEvent) -> bool {
        self.enabled && self.events.contains(&event) && self.queue.as_deref().is_none_or(|own| own == queue)
    }
}

//! Publishes feed events, webhook calls and metrics. Like responses, they are held until the turn is committed.

use crate::add_log::sample_jobs::is_sample;
use crate::common::client::{Client, INVALID_TOKEN, Problem, RATE_LIMITED};
use crate::core::payloads::load_event;
use crate::core::rule_cache::RuleCache;
use crate::observe::event_feed::{EventFeed, FeedItem, without_data};
use crate::observe::metrics::{LatencySample, Metrics};
use crate::webhook::delivery::WebhookDispatcher;
use onceover_engine::Engine;
use onceover_engine::api::effects::Effects;
use onceover_engine::api::event::Event;
use onceover_engine::api::notice::{DashboardEvent, Field};
use onceover_engine::model::ids::ConnId;
use onceover_engine::time::Timestamp;
use onceover_store::Storage;
use onceover_wire::request::Monitor;
use std::sync::Arc;

#[derive(Default)]
pub(crate) struct Publisher {
    pub(crate) event_feed: EventFeed,
    /// Assigns rule keys to adds.
    pub(crate) rule_cache: RuleCache,
    /// Metrics since startup.
    pub(crate) metrics: Metrics,
    pending_items: Vec<FeedItem>,
    /// Calls webhooks. `None` for a core without sockets.
    pub(crate) dispatcher: Option<WebhookDispatcher>,
    webhook_events: Vec<Arc<Event>>,
}

impl Publisher {
    /// Returns empty effects for a new turn.
    pub(crate) fn effects(&self) -> Effects {
        Effects { notices_enabled: self.event_feed.has_subscribers(), ..Effects::default() }
    }

    /// Queues an event for the feed and for webhooks.
    pub(crate) fn event(&mut self, engine: &Engine, event: &Event, watched: bool) {
        if watched {
            self.pending_items.push(FeedItem::Event(without_data(event)));
        }
        let Some(dispatcher) = &mut self.dispatcher else { return };
        dispatcher.sync_webhooks(engine);
        if dispatcher.is_subscribed(event) && !is_about_sample(engine, event) {
            self.webhook_events.push(Arc::new(event.clone()));
        }
    }

    /// Queues the turn's dashboard events.
    pub(crate) fn notices(&mut self, effects: &mut Effects) {
        self.pending_items.extend(effects.notices.drain(..).map(FeedItem::Notice));
    }

    /// Queues the dashboard event for a monitoring command, if it has one.
    pub(crate) fn monitored(&mut self, now: Timestamp, query: &Monitor, watched: bool) {
        if watched && *query == Monitor::CompactMemory {
            let notice = DashboardEvent { at: now, name: "memory:compacted", fields: Vec::new() };
            self.pending_items.push(FeedItem::Notice(notice));
        }
    }

    /// Queues a dashboard event for a client that connected or disconnected.
    pub(crate) fn client(&mut self, now: Timestamp, client: &Client, name: &'static str, watched: bool) {
        if watched {
            let fields = vec![client_id(client.conn), ("transport", client.transport.as_str().into())];
            self.pending_items.push(FeedItem::Notice(DashboardEvent { at: now, name, fields }));
        }
    }

    /// Queues a dashboard event for an authentication or rate limit problem.
    pub(crate) fn problem(&mut self, now: Timestamp, conn: ConnId, problem: &Problem, watched: bool) {
        let name = match problem.label {
            INVALID_TOKEN => "auth:failed",
            RATE_LIMITED => "ratelimit:hit",
            _ => return,
        };
        if watched {
            self.pending_items.push(FeedItem::Notice(DashboardEvent { at: now, name, fields: vec![client_id(conn)] }));
        }
    }

    pub(crate) fn load_payloads(&mut self, storage: &dyn Storage) {
        for event in &mut self.webhook_events {
            // A call without its payload is better than no call.
            if let Err(error) = load_event(event, storage) {
                tracing::error!(%error, "cannot read a payload");
            }
        }
    }

    /// Publishes everything that the committed turn has queued.
    pub(crate) fn release(&mut self, now: Timestamp, engine: &Engine, timed: &[LatencySample]) {
        if let Some(dispatcher) = &mut self.dispatcher {
            for event in self.webhook_events.drain(..) {
                dispatcher.call(&event);
            }
            dispatcher.sync_webhooks(engine);
        }
        self.metrics.record_turn(now, engine.totals(), timed);
        self.pending_items.drain(..).for_each(|item| self.event_feed.publish(item));
    }

    /// Discards everything that is queued, before the engine is reloaded or replaced.
    pub(crate) fn discard(&mut self, engine: &Engine) {
        self.pending_items.clear();
        self.webhook_events.clear();
        if let Some(dispatcher) = &mut self.dispatcher {
            dispatcher.invalidate();
        }
        self.metrics.retire_engine(engine.worker_totals());
    }
}

fn is_about_sample(engine: &Engine, event: &Event) -> bool {
    event.job.as_ref().and_then(|id| engine.job_by_id(id)).is_some_and(|job| is_sample(&job.spec))
}

fn client_id(conn: ConnId) -> (&'static str, Field) {
    ("clientId", conn.0.to_string().as_str().into())
}

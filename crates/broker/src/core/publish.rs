//! Publishes feed events, webhook calls and metrics. Like responses, they are held until the turn is committed.

use crate::common::client::{Client, Problem, REFUSED_AUTH, TOO_FAST};
use crate::core::payloads::fill_event;
use crate::core::rule_book::RuleBook;
use crate::observe::event_feed::{EventFeed, FeedItem, without_data};
use crate::observe::metrics::{Metrics, Timed};
use crate::webhook::delivery::Courier;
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
    pub(crate) rule_book: RuleBook,
    /// Metrics since startup.
    pub(crate) figures: Metrics,
    told: Vec<FeedItem>,
    /// Calls webhooks. `None` for a core without sockets.
    pub(crate) courier: Option<Courier>,
    to_call: Vec<Arc<Event>>,
}

impl Publisher {
    /// Returns empty effects for a new turn.
    pub(crate) fn effects(&self) -> Effects {
        Effects { notices_enabled: self.event_feed.is_watched(), ..Effects::default() }
    }

    /// Queues an event for the feed and for webhooks.
    pub(crate) fn event(&mut self, engine: &Engine, event: &Event, watched: bool) {
        if watched {
            self.told.push(FeedItem::Event(without_data(event)));
        }
        let Some(courier) = &mut self.courier else { return };
        courier.learn(engine);
        if courier.wants(event) {
            self.to_call.push(Arc::new(event.clone()));
        }
    }

    /// Queues the turn's dashboard events.
    pub(crate) fn notices(&mut self, effects: &mut Effects) {
        self.told.extend(effects.notices.drain(..).map(FeedItem::Notice));
    }

    /// Queues the dashboard event for a monitoring command, if it has one.
    pub(crate) fn monitored(&mut self, now: Timestamp, question: &Monitor, watched: bool) {
        if watched && *question == Monitor::CompactMemory {
            let notice = DashboardEvent { at: now, name: "memory:compacted", fields: Vec::new() };
            self.told.push(FeedItem::Notice(notice));
        }
    }

    /// Queues a dashboard event for a client that connected or disconnected.
    pub(crate) fn client(&mut self, now: Timestamp, client: &Client, name: &'static str, watched: bool) {
        if watched {
            let fields = vec![client_id(client.conn), ("transport", client.transport.as_str().into())];
            self.told.push(FeedItem::Notice(DashboardEvent { at: now, name, fields }));
        }
    }

    /// Queues a dashboard event for an authentication or rate limit problem.
    pub(crate) fn problem(&mut self, now: Timestamp, conn: ConnId, problem: &Problem, watched: bool) {
        let name = match problem.label {
            REFUSED_AUTH => "auth:failed",
            TOO_FAST => "ratelimit:hit",
            _ => return,
        };
        if watched {
            self.told.push(FeedItem::Notice(DashboardEvent { at: now, name, fields: vec![client_id(conn)] }));
        }
    }

    /// Publishes everything that the committed turn has queued.
    pub(crate) fn release(&mut self, now: Timestamp, engine: &Engine, storage: &dyn Storage, timed: &[Timed]) {
        if let Some(courier) = &mut self.courier {
            for mut event in self.to_call.drain(..) {
                // A call without its payload is better than no call.
                if let Err(error) = fill_event(&mut event, storage, engine) {
                    tracing::error!(%error, "cannot read a payload");
                }
                courier.call(&event);
            }
            courier.learn(engine);
        }
        self.figures.turned(now, engine.totals(), timed);
        self.told.drain(..).for_each(|told| self.event_feed.tell(told));
    }

    /// Discards everything that is queued, before the engine is reloaded or replaced.
    pub(crate) fn discard(&mut self, engine: &Engine) {
        self.told.clear();
        self.to_call.clear();
        if let Some(courier) = &mut self.courier {
            courier.forget();
        }
        self.figures.engine_ends(engine.worker_totals());
    }
}

fn client_id(conn: ConnId) -> (&'static str, Field) {
    ("clientId", conn.0.to_string().as_str().into())
}

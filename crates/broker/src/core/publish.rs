//! What leaves the core besides replies: events for watchers, calls of webhooks, and metrics. Held back until the turn's
//! commit, like replies.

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

/// All of it.
#[derive(Default)]
pub(crate) struct Publisher {
    /// Who watches.
    pub(crate) event_feed: EventFeed,
    /// Who gives keys to adds.
    pub(crate) rule_book: RuleBook,
    /// Since the start.
    pub(crate) figures: Metrics,
    told: Vec<FeedItem>,
    /// Calls webhooks; a core without sockets has none.
    pub(crate) courier: Option<Courier>,
    to_call: Vec<Arc<Event>>,
}

impl Publisher {
    /// The effects of a new turn.
    pub(crate) fn effects(&self) -> Effects {
        Effects { watched: self.event_feed.is_watched(), ..Effects::default() }
    }

    /// An event of the turn.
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

    /// What else the turn has to tell.
    pub(crate) fn notices(&mut self, effects: &mut Effects) {
        self.told.extend(effects.notices.drain(..).map(FeedItem::Notice));
    }

    /// A question about the broker was answered.
    pub(crate) fn monitored(&mut self, now: Timestamp, question: &Monitor, watched: bool) {
        if watched && *question == Monitor::CompactMemory {
            let notice = DashboardEvent { at: now, name: "memory:compacted", fields: Vec::new() };
            self.told.push(FeedItem::Notice(notice));
        }
    }

    /// A client came or went.
    pub(crate) fn client(&mut self, now: Timestamp, client: &Client, name: &'static str, watched: bool) {
        if watched {
            let fields = vec![client_id(client.conn), ("transport", client.transport.as_str().into())];
            self.told.push(FeedItem::Notice(DashboardEvent { at: now, name, fields }));
        }
    }

    /// Something a client's author should know of.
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

    /// The turn was committed.
    pub(crate) fn release(&mut self, now: Timestamp, engine: &Engine, storage: &dyn Storage, timed: &[Timed]) {
        if let Some(courier) = &mut self.courier {
            for mut event in self.to_call.drain(..) {
                // Without its payload the call is better than none.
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

    /// The turn did not happen, and the engine makes place for one that is read anew.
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

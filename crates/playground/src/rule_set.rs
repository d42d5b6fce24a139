//! The rule sets that a lane can follow: their names, sources and strategies. The engine has their decision tables.

use onceover_engine::model::rule_set::{self as engine, Rules};
use onceover_views::api::scenario::{LaneStrategy, RuleSet};
use onceover_views::api::view::{RuleSetView, StrategyOption};
use strum::IntoEnumIterator;

pub(crate) trait RuleSetExt: Sized {
    const ALL: [RuleSet; 4];
    fn engine_rules(self) -> engine::RuleSet;
    fn table(self) -> &'static Rules;
    /// Names the system. "Onceover" alone would be ambiguous, because BullMQ keeps its own rules there.
    fn name(self) -> &'static str;
    /// Returns the name of an option that the strategy needs and the system lacks.
    fn missing_option(self, strategy: LaneStrategy) -> Option<&'static str>;
    fn view(self) -> RuleSetView;
}

impl RuleSetExt for RuleSet {
    const ALL: [RuleSet; 4] = [RuleSet::Onceover, RuleSet::BullMq, RuleSet::Bunqueue, RuleSet::Conveyor];

    fn engine_rules(self) -> engine::RuleSet {
        match self {
            RuleSet::Onceover => engine::RuleSet::Onceover,
            RuleSet::BullMq => engine::RuleSet::BullMq,
            RuleSet::Bunqueue => engine::RuleSet::Bunqueue,
            RuleSet::Conveyor => engine::RuleSet::Conveyor,
        }
    }

    fn table(self) -> &'static Rules {
        self.engine_rules().rules()
    }

    fn name(self) -> &'static str {
        match self {
            RuleSet::Onceover => "bunqueue on Onceover",
            RuleSet::BullMq => "BullMQ",
            RuleSet::Bunqueue => "bunqueue server",
            RuleSet::Conveyor => "Conveyor",
        }
    }

    fn missing_option(self, strategy: LaneStrategy) -> Option<&'static str> {
        let table = self.table();
        match strategy {
            LaneStrategy::Extend | LaneStrategy::ExtendReplace if table.extend.is_none() => Some("extend"),
            LaneStrategy::Replace | LaneStrategy::ExtendReplace if table.replace.is_none() => Some("replace"),
            LaneStrategy::Reschedule if !table.has_reschedule => Some("reschedule"),
            LaneStrategy::Hash if !table.has_hash => Some("hash"),
            LaneStrategy::KeepLast | LaneStrategy::KeepLastReplace if !table.has_keep_last => Some("keepLastIfActive"),
            _ => None,
        }
    }

    fn view(self) -> RuleSetView {
        let source = match self {
            RuleSet::Onceover => "The rules of Onceover's bunqueue queues, with the default settings.",
            RuleSet::BullMq => "Derived from BullMQ's source, and tested against BullMQ 5 and 6.",
            RuleSet::Bunqueue => "Derived from bunqueue's source, and tested against bunqueue 2.9.5.",
            RuleSet::Conveyor => {
                "Derived from the guide and source of Conveyor 1.5 with a SQL store, and not tested against Conveyor."
            }
        };
        // `Ttl` is only a file's name for `Plain` with a TTL.
        let offered = LaneStrategy::iter().filter(|strategy| *strategy != LaneStrategy::Ttl);
        let strategies = offered.filter(|strategy| self.missing_option(*strategy).is_none());
        RuleSetView {
            id: self,
            label: self.name().to_owned(),
            source: source.to_owned(),
            strategies: strategies
                .map(|strategy| StrategyOption { strategy, label: strategy.label().to_owned() })
                .collect(),
            retains_job_ids: self.table().retains_job_ids,
        }
    }
}

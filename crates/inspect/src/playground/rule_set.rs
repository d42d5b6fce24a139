//! The rule sets that a lane can follow: their names, sources and strategies. The engine has their decision tables.

use crate::api::scenario::{LaneStrategy, RuleSet};
use crate::api::view::{RuleSetView, StrategyOption};
use onceover_backend::System;
use onceover_engine::model::rule_set::{self as engine, Rules};

/// The strategies to choose from, in display order. `Ttl` is only a file's name for `Plain` with a TTL.
const STRATEGIES: [LaneStrategy; 8] = [
    LaneStrategy::None,
    LaneStrategy::JobId,
    LaneStrategy::Plain,
    LaneStrategy::Extend,
    LaneStrategy::Replace,
    LaneStrategy::ExtendReplace,
    LaneStrategy::Hash,
    LaneStrategy::KeepLast,
];

impl LaneStrategy {
    pub(super) fn label(self) -> &'static str {
        match self {
            LaneStrategy::None => "No deduplication",
            LaneStrategy::JobId => "Job ID",
            LaneStrategy::Plain | LaneStrategy::Ttl => "Default",
            LaneStrategy::Extend => "Extend",
            LaneStrategy::Replace => "Replace",
            LaneStrategy::ExtendReplace => "Extend + replace",
            LaneStrategy::Hash => "Payload hash",
            LaneStrategy::KeepLast => "keepLastIfActive",
        }
    }
}

impl RuleSet {
    pub(super) const ALL: [RuleSet; 4] = [RuleSet::Onceover, RuleSet::BullMq, RuleSet::Bunqueue, RuleSet::Conveyor];

    pub(super) fn engine_rules(self) -> engine::RuleSet {
        match self {
            RuleSet::Onceover => engine::RuleSet::Onceover,
            RuleSet::BullMq => engine::RuleSet::BullMq,
            RuleSet::Bunqueue => engine::RuleSet::Bunqueue,
            RuleSet::Conveyor => engine::RuleSet::Conveyor,
        }
    }

    pub(super) fn table(self) -> &'static Rules {
        self.engine_rules().rules()
    }

    /// Names the system in a sentence.
    pub(super) fn name(self) -> &'static str {
        match self {
            RuleSet::Onceover => "Onceover",
            RuleSet::BullMq => "BullMQ",
            RuleSet::Bunqueue => "bunqueue",
            RuleSet::Conveyor => "Conveyor",
        }
    }

    /// Names the rule set in menus and headings.
    pub(super) fn label(self) -> &'static str {
        if self == RuleSet::Bunqueue { "bunqueue 2.9.5" } else { self.name() }
    }

    /// Returns the name of an option that the strategy needs and the system lacks.
    pub(super) fn missing_option(self, strategy: LaneStrategy) -> Option<&'static str> {
        let table = self.table();
        match strategy {
            LaneStrategy::Extend | LaneStrategy::ExtendReplace if table.extend.is_none() => Some("extend"),
            LaneStrategy::Replace | LaneStrategy::ExtendReplace if table.replace.is_none() => Some("replace"),
            LaneStrategy::Hash if !table.has_hash => Some("hash"),
            LaneStrategy::KeepLast if !table.has_keep_last => Some("keepLastIfActive"),
            _ => None,
        }
    }

    pub(super) fn view(self) -> RuleSetView {
        let source = match self {
            RuleSet::Onceover => "The rules of Onceover's own broker, with its default settings.",
            RuleSet::BullMq => "Derived from BullMQ's source, and tested against BullMQ 5 and 6.",
            RuleSet::Bunqueue => "Derived from bunqueue's source, and tested against bunqueue 2.9.5.",
            RuleSet::Conveyor => {
                "Derived from the guide and source of Conveyor 1.5 with a SQL store, and not tested against Conveyor."
            }
        };
        let strategies = STRATEGIES.into_iter().filter(|strategy| self.missing_option(*strategy).is_none());
        RuleSetView {
            id: self,
            label: self.label().to_owned(),
            source: source.to_owned(),
            strategies: strategies
                .map(|strategy| StrategyOption { strategy, label: strategy.label().to_owned() })
                .collect(),
            retains_job_ids: self.table().retains_job_ids,
        }
    }
}

impl From<System> for RuleSet {
    fn from(system: System) -> RuleSet {
        match system {
            // Bull has no rule set of its own.
            System::BullMq | System::Bull => RuleSet::BullMq,
            System::Bunqueue => RuleSet::Bunqueue,
            System::Onceover => RuleSet::Onceover,
        }
    }
}

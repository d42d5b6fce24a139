//! What adds jobs by the clock.

use crate::fields::{self, Selection};
use crate::finder::Finder;
use crate::jobs::label;
use crate::link::Link;
use crate::names::Names;
use crate::owners::AT_ONCE;
use crate::value::{list, text};
use onceover_backend::{Error, Page, Pages, Schedule, async_trait};
use redis::Pipeline;

/// All schedules, queue by queue, in each the next one first.
pub struct Schedules(pub Finder);

#[async_trait]
impl Pages<Schedule> for Schedules {
    async fn next(&mut self) -> Result<Option<Page<Schedule>>, Error> {
        let Some((link, found)) = self.0.next().await? else { return Ok(None) };
        let mut rows = Vec::new();
        for names in &found {
            rows.extend(read(&link, names).await.inspect_err(|_| self.0.begin_anew(&found))?);
        }
        Ok(Some(Page { rows, scanned: self.0.seen, total: self.0.of }))
    }
}

async fn read(link: &Link, names: &Names) -> Result<Vec<Schedule>, Error> {
    let (mut rows, mut from) = (Vec::new(), 0);
    loop {
        let mut command = Pipeline::new();
        command.cmd("ZRANGE").arg(names.at("repeat")).arg(from).arg(from + AT_ONCE - 1).arg("WITHSCORES");
        let answers = link.all(&command).await?;
        let found: Vec<Option<String>> = answers.first().map_or(&[][..], list).iter().map(text).collect();
        let found: Vec<(String, String)> =
            found.chunks(2).filter_map(|pair| Some((pair[0].clone()?, pair.get(1)?.clone()?))).collect();
        if found.is_empty() {
            return Ok(rows);
        }
        let hashes: Vec<String> = found.iter().map(|(id, _)| names.at(&format!("repeat:{id}"))).collect();
        let selection =
            Selection { short: &["pattern", "tz", "every"], values: &["name"], sizes: &[], allow_stale: true };
        for ((id, next), mut record) in found.iter().zip(fields::read(link, &hashes, selection).await?) {
            rows.push(Schedule {
                queue: names.queue(),
                id: id.clone(),
                name: record.take("name").map(label),
                pattern: record.text("pattern").map(str::to_owned),
                time_zone: record.text("tz").map(str::to_owned),
                every_ms: record.text("every").and_then(|every| every.parse().ok()),
                next_at: next.parse::<f64>().ok().map(|next| next as i64),
            });
        }
        from += AT_ONCE;
    }
}

//! Answers the UI's search for a key or job ID.

use crate::ui::details::DetailSource;
use crate::why::{EMPTY_TEXT, Facts, search_result, server};
use onceover_backend::{BoxFuture, QueueName};
use onceover_views::api::result::bad_request;
use onceover_views::api::view::{ApiError, WhySearch};

/// Answers for the queues with one name, or for those in which the text is in use. The answers name queues by their IDs.
pub fn search(
    source: &dyn DetailSource,
    queue: Option<String>,
    text: String,
) -> BoxFuture<'_, Result<WhySearch, ApiError>> {
    Box::pin(async move {
        let known = source.known(&text).await?;
        let remember = |facts: &Facts| facts.key.iter().chain(&facts.job_id).for_each(|row| source.remember(row));
        let mut search = match queue {
            Some(_) if text.is_empty() => return Err(bad_request(EMPTY_TEXT)),
            Some(queue) => {
                let namesakes = known.queues.iter().filter(|other| other.name == queue);
                let mut names: Vec<String> = namesakes.map(ToString::to_string).collect();
                if names.len() < 2 {
                    names = vec![source.queue_name(&queue)];
                }
                let mut answers = Vec::new();
                for name in names {
                    let facts = server::read_queue(source.backend(), &name, &text, &known).await?;
                    remember(&facts);
                    answers.push(facts.brief_answer());
                }
                answers.sort_by_key(|why| !why.diagnosis.blocked);
                WhySearch { answers, note: None }
            }
            None => {
                let (found, checked) = server::search(source.backend(), &text, &known).await?;
                found.iter().for_each(remember);
                search_result(&text, found, checked, known.queues.len())
            }
        };
        for why in &mut search.answers {
            why.queue = source.queue_id(&QueueName { prefix: why.prefix.take(), name: why.queue.clone() });
        }
        Ok(search)
    })
}

//! Answers the UI's search for a key or job ID.

use crate::ui::details::DetailSource;
use crate::why::{EMPTY_TEXT, Facts, search_result, server};
use onceover_backend::{BoxFuture, QueueName};
use onceover_explain::api::result::bad_request;
use onceover_explain::api::view::{ApiError, WhySearch};

/// Answers for one queue, or for the queues in which the text is in use. The answers name queues by their IDs.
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
                let facts = server::read_queue(source.backend(), &source.queue_name(&queue), &text, &known).await?;
                remember(&facts);
                WhySearch { answers: vec![facts.brief_answer()], note: None }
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

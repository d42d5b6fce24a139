//! Removes all jobs of a flow in one step.

use crate::changes::change::{outcome, removal_args};
use crate::changes::script::{self, source};
use crate::layout::waiting::SEARCH_DEPTH;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use onceover_backend::{Error, Job, Outcome};

pub async fn remove(servers: &Servers, jobs: &[Job]) -> Result<Outcome, Error> {
    let Some(root) = jobs.first().map(|job| Keyspace::from(&job.queue)) else { return Ok(Outcome::Stale) };
    let mut args = vec![SEARCH_DEPTH.to_owned()];
    for job in jobs {
        args.push(Keyspace::from(&job.queue).key(""));
        args.extend(removal_args(job));
    }
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let conn = servers.for_queue(&root).await?;
    Ok(outcome(&script::run(&conn, source!("remove_flow.lua"), &[root.key("")], &args).await?))
}

//! `onceoverd mcp`: answers the questions of an assistant, by the Model Context Protocol over stdin and stdout.
//!
//! An answer is text with the sentences of the app. Tools that change something are there only with `--allow-changes`.

mod answer;
mod change;
mod look;

use onceover_backend::{Backend, Error, ErrorKind, Guarded, WriteAccess};
use rmcp::handler::server::router::tool::ToolRouter;
use rmcp::model::{Implementation, ServerCapabilities, ServerConfig};
use rmcp::transport::stdio;
use rmcp::{ServerHandler, ServiceExt, tool_handler};
use std::sync::Arc;

/// What an assistant is told before its first question.
const INSTRUCTIONS: &str = "\
Onceover explains the decision for each add (a request to create a job in a queue). An add with a deduplication key normally creates \
no job while another job holds that key. A stuck key never expires, and blocks new jobs until it is released. Call explain_key first \
if an add with a known key created no job. Call list_keys with stuck: true if jobs are missing.";

/// One place, for one assistant.
#[derive(Clone)]
struct Assistant {
    place: Arc<Guarded>,
    tools: ToolRouter<Assistant>,
}

#[tool_handler(router = self.tools)]
impl ServerHandler for Assistant {
    fn get_info(&self) -> ServerConfig {
        let title = format!("Onceover: {}", self.place.title());
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
            .with_server_info(Implementation::new("onceover", env!("CARGO_PKG_VERSION")).with_title(title))
            .with_instructions(INSTRUCTIONS)
    }
}

/// Answers until the assistant hangs up.
pub async fn serve(place: Box<dyn Backend>, allow_changes: bool) -> Result<u8, Error> {
    let place = Guarded::new(Arc::from(place));
    let mut tools = Assistant::looking();
    if allow_changes {
        place.allow(WriteAccess::Always);
        tools += Assistant::changing();
    }
    let assistant = Assistant { place: Arc::new(place), tools };
    let failed =
        |error: &dyn std::fmt::Display| Error::new(ErrorKind::Other, format!("MCP connection failed: {error}"));
    let service = assistant.serve(stdio()).await.map_err(|error| failed(&error))?;
    service.waiting().await.map_err(|error| failed(&error))?;
    Ok(0)
}

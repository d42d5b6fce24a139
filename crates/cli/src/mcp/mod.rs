//! `onceoverd mcp`: a Model Context Protocol server on stdin and stdout.
//!
//! Responses are text, in the same words as the UI. Tools that make changes are offered only with `--allow-changes`.

mod change;
mod read;
mod response;

use onceover_backend::{Backend, Error, ErrorKind, Guarded, WriteAccess};
use rmcp::handler::server::router::tool::ToolRouter;
use rmcp::model::{Implementation, ServerCapabilities, ServerConfig};
use rmcp::transport::stdio;
use rmcp::{ServerHandler, ServiceExt, tool_handler};
use std::sync::Arc;

const INSTRUCTIONS: &str = "\
Onceover explains the decision for each add (a request to create a job in a queue). An add with a deduplication key normally creates \
no job while another job holds that key. A stuck key never expires, and blocks new jobs until it is released. Call explain_key first \
if an add with a known key created no job. Call list_keys with stuck: true if jobs are missing.";

#[derive(Clone)]
struct McpServer {
    backend: Arc<Guarded>,
    tools: ToolRouter<McpServer>,
}

#[tool_handler(router = self.tools)]
impl ServerHandler for McpServer {
    fn get_info(&self) -> ServerConfig {
        let title = format!("Onceover: {}", self.backend.title());
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
            .with_server_info(Implementation::new("onceover", env!("CARGO_PKG_VERSION")).with_title(title))
            .with_instructions(INSTRUCTIONS)
    }
}

/// Serves requests until the client disconnects.
pub async fn serve(backend: Guarded, allow_changes: bool) -> Result<u8, Error> {
    let mut tools = McpServer::read_tools();
    if allow_changes {
        backend.set_write_access(WriteAccess::Always);
        tools += McpServer::change_tools();
    }
    let server = McpServer { backend: Arc::new(backend), tools };
    let error_message =
        |error: &dyn std::fmt::Display| Error::new(ErrorKind::Other, format!("MCP connection failed: {error}"));
    let service = server.serve(stdio()).await.map_err(|error| error_message(&error))?;
    service.waiting().await.map_err(|error| error_message(&error))?;
    Ok(0)
}

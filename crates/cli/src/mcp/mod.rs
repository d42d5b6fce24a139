//! `onceoverd mcp`: a Model Context Protocol server on stdin and stdout.
//!
//! Responses are text, in the same words as the UI. Tools that make changes are offered only with `--allow-changes`.
//!
//! Every call passes through [`Session`], which normalizes the arguments, connects, and escapes and limits the result.

mod arguments;
mod change;
mod guard;
mod read;
mod relay;
mod response;
mod saved;
mod size;
mod suggest;

use crate::mcp::guard::with_warnings;
use crate::mcp::response::{Response, error_message};
use crate::recorder::{Completion, Recorder};
use onceover_actions::saved::server_key;
use onceover_activity::Source;
use onceover_activity::saved::{Archive, SavedJobs};
use onceover_backend::interrupt::StopFlag;
use onceover_backend::saved::with_store;
use onceover_backend::{Backend, Error, ErrorKind, interrupt};
use onceover_broker::signals::{Signals, StopSignal};
use onceover_connect::{AllQueues, NamedQueue, ServerUrl};
use onceover_terminal as terminal;
use rmcp::handler::server::router::tool::ToolRouter;
use rmcp::handler::server::tool::ToolCallContext;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ContentBlock, Implementation, ServerCapabilities,
    ServerConfig,
};
use rmcp::service::RequestContext;
use rmcp::{ErrorData, RoleServer, ServerHandler, ServiceExt, tool_handler};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::Mutex;

const INSTRUCTIONS: &str = "\
Onceover explains the decision for each add (a request to create a job in a queue). An add with a deduplication key normally creates \
no job while another job holds that key. A stuck key never expires, and blocks new jobs until it is released. Call explain_key first \
if an add with a known key or job ID created no job. Otherwise, call check to find out what is wrong.";

const SERVER_CHANGED: &str = "The server at this address was restarted or replaced since this session began, so earlier \
results may not apply to it. Changes are refused until the MCP server is restarted.";

/// The tools of a connected server.
#[derive(Clone)]
struct McpServer {
    backend: Arc<AllQueues>,
    /// Set for a call that may make changes.
    recorder: Option<Arc<Recorder>>,
    /// Each call has its own.
    archive: Arc<Archive>,
    address: ServerUrl,
    allows_changes: bool,
}

impl McpServer {
    /// Runs a change on the one queue that `typed` names, and adds a note about its namesakes to the result.
    async fn in_queue<F: Future<Output = Response>>(
        &self,
        typed: &str,
        change: impl FnOnce(NamedQueue) -> F,
    ) -> Response {
        let (mut named, namesakes) = self.backend.for_change(typed).await.map_err(error_message)?;
        if let Some(recorder) = &self.recorder {
            named.backend = recorder.writable(&named.backend);
        }
        let with_note = |text: String| with_warnings(&text, namesakes.as_slice());
        change(named).await.map(with_note).map_err(with_note)
    }
}

/// One client's session. It connects on first use, so the client can start before the server does.
struct Session {
    address: ServerUrl,
    address_hint: Option<&'static str>,
    allows_changes: bool,
    tools: ToolRouter<McpServer>,
    saved_jobs: SavedJobs,
    server: Mutex<Option<McpServer>>,
    /// The permission to make changes was given for the first server only.
    has_server_changed: AtomicBool,
    /// Held while a call brings jobs back, so that a repeated call waits for the last step of a canceled one.
    undo_lock: Mutex<()>,
}

impl Session {
    /// Returns the connection. Opens one if there is none yet, or if its server has changed.
    async fn connect(&self) -> Result<McpServer, Error> {
        let mut server = self.server.lock().await;
        if let Some(server) = &mut *server {
            match server.backend.refreshed().await {
                Err(error) if error.kind == ErrorKind::ServerChanged => {}
                refreshed => server.backend = Arc::new(refreshed?),
            }
        }
        if server.take_if(|server| server.backend.has_server_changed()).is_some() {
            self.has_server_changed.store(true, Ordering::Relaxed);
        }
        if let Some(server) = &*server {
            return Ok(server.clone());
        }
        let backend = crate::open(&self.address, self.address_hint, true).await?;
        Ok(server
            .insert(McpServer {
                backend: Arc::new(backend),
                recorder: None,
                archive: Archive::new(&self.saved_jobs),
                address: self.address.clone(),
                allows_changes: self.allows_changes,
            })
            .clone())
    }

    async fn connect_with(&self, archive: &Arc<Archive>) -> Result<McpServer, Error> {
        let server = self.connect().await?;
        archive.set_server(server_key(&self.address, server.backend.server_ids()));
        Ok(McpServer { archive: Arc::clone(archive), ..server })
    }

    /// Makes an open connection notice an outage, a restart or a failover. Copies are selected by the server's last known identity.
    async fn check_server(&self) -> Result<(), Error> {
        let Some(backend) = self.server.lock().await.as_ref().map(|server| Arc::clone(&server.backend)) else {
            return Ok(());
        };
        match backend.now().await {
            Err(error) if error.kind == ErrorKind::Unreachable => Err(error),
            _ => Ok(()),
        }
    }

    /// Prepares the activity log's entry for a call, if it makes changes.
    async fn recorder(&self, request: &CallToolRequestParams, archive: &Arc<Archive>) -> Option<Recorder> {
        let tools = McpServer::change_tools();
        let (tool, given) = (tools.get(&request.name)?, request.arguments.clone().unwrap_or_default());
        let tool = self.tools.get(&request.name).unwrap_or(tool);
        let given = arguments::normalize(tool, given).ok().filter(|given| !change::is_preview(given))?;
        let change = change::describe(&request.name, &given);
        Some(Recorder::new(Source::Mcp, &self.address, change, archive).await)
    }

    /// Runs a tool whose arguments are valid. Only a call that is recorded gets write access.
    async fn run(
        &self,
        request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
        recorder: Option<Recorder>,
        archive: &Arc<Archive>,
    ) -> Result<CallToolResponse, ErrorData> {
        let uses_copies = request.arguments.as_ref().is_some_and(saved::uses_copies);
        let _undo = if uses_copies && recorder.is_some() { Some(self.undo_lock.lock().await) } else { None };
        let connected = async {
            if uses_copies {
                self.check_server().await?;
            }
            self.connect_with(archive).await
        };
        let server = match connected.await {
            Ok(server) => server,
            Err(error) => {
                recorder.inspect(|recorder| recorder.finish(Completion::Error(error.clone())));
                return Ok(error_response(error.message));
            }
        };
        let Some(recorder) = recorder else {
            let response = self.tools.call(ToolCallContext::new(&server, request.clone(), context.clone())).await;
            if !server.backend.has_server_changed() {
                return response;
            }
            // A read is safe to repeat on the new server.
            return match self.connect_with(&Archive::new(&self.saved_jobs)).await {
                Ok(server) => self.tools.call(ToolCallContext::new(&server, request, context)).await,
                Err(error) => Ok(error_response(error.message)),
            };
        };
        if self.has_server_changed.load(Ordering::Relaxed) {
            recorder.refuse_as_read_only();
            return Ok(error_response(SERVER_CHANGED.to_owned()));
        }
        let recorder = Arc::new(recorder);
        let server = McpServer { recorder: Some(Arc::clone(&recorder)), ..server };
        let stop = StopFlag::default();
        let canceled = context.ct.clone();
        let mut call = pin!(stop.scope(self.tools.call(ToolCallContext::new(&server, request, context))));
        let response = tokio::select! {
            biased;
            () = canceled.cancelled() => {
                stop.set();
                call.await
            }
            response = &mut call => response,
        };
        recorder.finish(match &response {
            // A preview can follow the first line, and the log must not contain its payload.
            Ok(CallToolResponse::Complete(result)) if result.is_error == Some(true) => Completion::Refused(
                result.content.iter().filter_map(|block| block.as_text()?.text.lines().next()).collect(),
            ),
            _ => Completion::Normal,
        });
        response
    }
}

#[tool_handler(router = self.tools)]
impl ServerHandler for Session {
    fn get_info(&self) -> ServerConfig {
        let title = format!("Onceover: {}", self.address);
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
            .with_server_info(Implementation::new("onceover", env!("CARGO_PKG_VERSION")).with_title(title))
            .with_instructions(INSTRUCTIONS)
    }

    async fn call_tool(
        &self,
        mut request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        // The user can change the connection's setting while this server runs.
        let archive = Archive::new(&self.saved_jobs.clone().turned_off(crate::saved::is_turned_off(&self.address)));
        let recorder = self.recorder(&request, &archive).await;
        let Some(tool) = self.tools.get(&request.name) else {
            recorder.inspect(Recorder::refuse_as_read_only);
            let needs_flag = McpServer::change_tools().has_route(&request.name);
            let message = if needs_flag { "tool not found: it requires --allow-changes" } else { "tool not found" };
            return Err(ErrorData::invalid_params(message, None));
        };
        let mut response = match arguments::normalize(tool, request.arguments.take().unwrap_or_default()) {
            Ok(arguments) => {
                request.arguments = Some(arguments);
                with_store(archive.clone(), self.run(request, context, recorder, &archive)).await?
            }
            Err(message) => error_response(message),
        };
        if let CallToolResponse::Complete(result) = &mut response {
            let mut texts: Vec<String> =
                result.content.iter().filter_map(|block| Some(block.as_text()?.text.clone())).collect();
            // An assistant does not see stderr, and a warning can mean that a list is incomplete.
            let backend = self.server.lock().await.as_ref().map(|server| Arc::clone(&server.backend));
            let mut warnings = Vec::new();
            if tool.annotations.as_ref().is_some_and(|hints| hints.read_only_hint == Some(true)) {
                warnings.extend(backend.iter().flat_map(|backend| backend.warnings()));
            }
            let has_server_changed = self.has_server_changed.load(Ordering::Relaxed)
                || backend.is_some_and(|backend| backend.has_server_changed());
            if has_server_changed && !texts.iter().any(|text| text == SERVER_CHANGED) {
                warnings.push(SERVER_CHANGED.to_owned());
            }
            texts.extend(warnings.iter().map(|warning| format!("Warning: {warning}")));
            result.content = vec![ContentBlock::text(size::limit(terminal::escape(&texts.join("\n"))))];
        }
        Ok(response)
    }
}

fn error_response(message: String) -> CallToolResponse {
    CallToolResult::error(vec![ContentBlock::text(message)]).into()
}

/// Serves requests until the client disconnects or a signal arrives.
pub async fn serve(
    address: ServerUrl,
    address_hint: Option<&'static str>,
    allow_changes: bool,
    no_save: bool,
) -> Result<u8, Error> {
    let mut tools = McpServer::read_tools();
    if allow_changes {
        tools += McpServer::change_tools();
    }
    for route in tools.map.values_mut() {
        route.attr.input_schema = Arc::new(arguments::portable(&route.attr.input_schema));
    }
    let saved_jobs = SavedJobs::from_env().turned_off(no_save);
    saved_jobs.limit_warning().inspect(|warning| onceover_terminal::warn(warning));
    let session = Session {
        address,
        address_hint,
        allows_changes: allow_changes,
        tools,
        saved_jobs,
        server: Mutex::default(),
        has_server_changed: false.into(),
        undo_lock: Mutex::default(),
    };
    let result = tokio::select! {
        biased;
        Ok(signal) = wait_for_signal(), if allow_changes => Ok(signal.exit_code()),
        result = serve_stdio(session) => result,
    };
    interrupt::begin_exit();
    interrupt::wait_for_changes().await;
    result
}

async fn wait_for_signal() -> std::io::Result<StopSignal> {
    Ok(Signals::listen()?.receive().await)
}

async fn serve_stdio(session: Session) -> Result<u8, Error> {
    let error_message =
        |error: &dyn std::fmt::Display| Error::new(ErrorKind::Other, format!("MCP connection failed: {error}"));
    let (transport, writer) = relay::start();
    let result = match session.serve(transport).await {
        Ok(service) => service.waiting().await.map_err(|error| error_message(&error)),
        Err(error) => Err(error_message(&error)),
    };
    // A write fails if the client has disconnected, which is how a session ends.
    let _ = writer.await;
    result.map(|_| 0)
}

//! Detects a server's type and tests a login, for the connection form.

use super::fields::form_problem;
use crate::saved::Editor;
use crate::saved::editor::entered_secrets;
use crate::saved::fields::{FormAddress, problem, read_form, to_fields};
use onceover_backend::budget::time_limit;
use onceover_backend::{ErrorKind, Guarded, System};
use onceover_connect::{Detected, Problem, ServerUrl, Survey, TlsOptions};
use onceover_views::api::request::ConnectionDraft;
use onceover_views::api::view::{ConnectionTest, Detection, FormField, FormProblem, ServerFields, ServerSummary};
use onceover_views::text::words::plural;
use std::time::Duration;

/// How long a test counts queues. A large Redis database takes longer to scan.
const COUNT_TIME: Duration = Duration::from_secs(3);

impl Editor<'_> {
    /// Probes the server without sending a password.
    pub async fn detect(&self, fields: &ServerFields) -> Detection {
        match self.probe(fields).await {
            Ok(Detected { url, system }) => Detection { server: detected_fields(fields, &url, system), problem: None },
            Err(failed) => *failed,
        }
    }

    /// Logs in on a connection of its own, which is closed afterward.
    pub async fn test(&self, draft: &ConnectionDraft) -> ConnectionTest {
        let Detected { url, system } = match self.probe(&draft.server).await {
            Ok(detected) => detected,
            Err(failed) => return ConnectionTest { server: failed.server, success: None, problem: failed.problem },
        };
        let survey = async {
            let (_, backend) = self.log_in(draft, &url).await?;
            onceover_connect::survey(&backend, time_limit(COUNT_TIME))
                .await
                .map_err(|error| problem(FormField::Url, error.message))
        };
        match survey.await {
            Ok(survey) => ConnectionTest {
                server: to_fields(&url, Some(survey.system)),
                success: Some(summarize(&survey)),
                problem: survey.empty_reason.map(|reason| problem(FormField::Url, reason)),
            },
            Err(problem) => {
                let server = detected_fields(&draft.server, &url, system);
                ConnectionTest { server, success: None, problem: Some(problem) }
            }
        }
    }

    /// Reads the form, and checks that this UI may use the files that it names.
    pub(super) fn read(&self, fields: &ServerFields) -> Result<FormAddress, FormProblem> {
        let address = read_form(fields)?;
        let check = |url: &ServerUrl, field| {
            self.connections.check_files(&url.to_string()).map_err(|error| problem(field, error.message))
        };
        check(&address.url, FormField::CertFile).or_else(|refused| {
            let only_ca = address.url.tls().map(|tls| TlsOptions { cert: None, key: None, ..tls.clone() });
            address.url.clone().with_tls(only_ca).iter().try_for_each(|url| check(url, FormField::CaFile))?;
            Err(refused)
        })?;
        Ok(address)
    }

    pub(super) async fn probe(&self, fields: &ServerFields) -> Result<Detected, Box<Detection>> {
        let failed = |server, problem| Box::new(Detection { server, problem: Some(problem) });
        // An invalid URL is returned as it was typed, so that the user can correct it.
        let address = self.read(fields).map_err(|problem| failed(fields.clone(), problem))?;
        onceover_connect::detect(address.url, address.needs_detection).await.map_err(|error| {
            let (url, problem) = *error;
            let mut server = ServerFields { server_type: fields.server_type, ..to_fields(&url, None) };
            if address.needs_detection {
                server.url = url.location();
            }
            failed(server, form_problem(problem))
        })
    }

    /// Connects with the form's passwords, or else with those that are known for this server. Returns the address with them.
    /// The form cannot clear a known password, so one that the server rejects is dropped if the server now needs none.
    pub(super) async fn log_in(
        &self,
        draft: &ConnectionDraft,
        url: &ServerUrl,
    ) -> Result<(ServerUrl, Guarded), FormProblem> {
        let login = self.with_passwords(draft, url).await.map_err(|message| problem(FormField::Password, message))?;
        let backend = self.connections.connect(login.clone()).await;
        let known = self.connections.known_secrets(url);
        if backend.as_ref().is_err_and(|error| error.kind == ErrorKind::Unauthenticated)
            && !known.is_empty()
            && entered_secrets(draft, url).is_empty()
            && let Ok(backend) = self.connections.connect(url.clone()).await
        {
            return Ok((url.clone(), backend));
        }
        let backend = backend.map_err(|error| form_problem(Problem::of_login(&login, &error)))?;
        Ok((login, backend))
    }
}

/// Leaves the type as it is in the form if the broker has not identified itself.
fn detected_fields(form: &ServerFields, url: &ServerUrl, system: Option<System>) -> ServerFields {
    let fields = to_fields(url, system);
    ServerFields { server_type: if system.is_some() { fields.server_type } else { form.server_type }, ..fields }
}

fn summarize(survey: &Survey) -> ServerSummary {
    let label = survey.system.name();
    let is_redis = matches!(survey.system, System::BullMq | System::Bull);
    let noun = if is_redis { format!("{label} queue") } else { "queue".to_owned() };
    let queues = match (survey.queues, survey.is_complete) {
        (0, true) => "no queues".to_owned(),
        (0, false) => "number of queues unknown".to_owned(),
        (count, true) => plural(count, &noun),
        (count, false) => format!("at least {}", plural(count, &noun)),
    };
    let product = survey.version.as_deref().unwrap_or(if is_redis { "Redis" } else { label });
    let latency_ms = u64::try_from(survey.latency.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX);
    ServerSummary {
        label: label.to_owned(),
        version: survey.version.clone(),
        queues: survey.is_complete.then_some(survey.queues),
        latency_ms,
        text: format!("{product}, {queues}, {latency_ms}ms."),
    }
}

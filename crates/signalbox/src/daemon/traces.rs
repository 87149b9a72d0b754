//! Exports a trace of each run to the OpenTelemetry collector at `OTEL_EXPORTER_OTLP_ENDPOINT`.
//!
//! A run can outlive the daemon that started it, so the trace is built from the journal after the run finishes. It has
//! a root span for the run, and a child span for each state.

use std::time::SystemTime;

use jiff::Timestamp;
use opentelemetry::trace::{SpanContext, SpanId, SpanKind, Status, TraceFlags, TraceId, TraceState};
use opentelemetry::{InstrumentationScope, KeyValue};
use opentelemetry_otlp::{SpanExporter, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::resource::{EnvResourceDetector, ResourceDetector as _};
use opentelemetry_sdk::trace::{SpanData, SpanExporter as _};
use store::{Change, Digest, JournalEntry, Records, Run};
use tokio::sync::broadcast::error::RecvError;

/// The exporter applies these variables only to a client that it builds itself.
fn timeout() -> std::time::Duration {
    let names = ["OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "OTEL_EXPORTER_OTLP_TIMEOUT"];
    let milliseconds = names.iter().find_map(|name| std::env::var(name).ok()?.parse().ok());
    milliseconds
        .map_or(opentelemetry_otlp::OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT, std::time::Duration::from_millis)
}

/// Exports the trace of each finished run until the daemon stops. An unresponsive collector does not block runs.
pub(super) async fn send(records: Records) {
    let client = http_client::build(|builder| builder.timeout(timeout())).map_err(|error| error.to_string());
    let exporter = client.and_then(|client| {
        SpanExporter::builder()
            .with_http()
            .with_http_client(client)
            .build()
            .map_err(|error| error.to_string())
    });
    let mut exporter = match exporter {
        Ok(exporter) => exporter,
        Err(error) => {
            tracing::error!(%error, "no traces are sent");
            return;
        }
    };
    // OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override the default service name.
    let named = std::env::var_os("OTEL_SERVICE_NAME").is_some()
        || EnvResourceDetector::new().detect().get(&"service.name".into()).is_some();
    let resource = Resource::builder();
    let resource = if named { resource } else { resource.with_service_name("signalbox") };
    exporter.set_resource(
        &resource.with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION"))).build(),
    );
    tracing::info!("a trace of each run is sent to the OpenTelemetry collector");
    let (since, mut last) = (Timestamp::now(), 0);
    let mut changes = records.changes();
    loop {
        let run = match changes.recv().await {
            Ok(Change::Run { run, .. }) => run,
            Ok(Change::Workspace { .. }) => continue,
            Err(RecvError::Lagged(missed)) => {
                tracing::warn!(missed, "some runs may have no trace");
                continue;
            }
            Err(RecvError::Closed) => return,
        };
        let ended = match ended(&records, run, since, last).await {
            Ok(Some(ended)) => ended,
            Ok(None) => continue,
            Err(error) => {
                tracing::warn!(%run, %error, "it has no trace");
                continue;
            }
        };
        last = ended.journal.last().map_or(last, |entry| entry.seq);
        if let Err(error) = exporter.export(ended.spans()).await {
            tracing::warn!(%run, %error, "its trace could not be sent");
        }
    }
}

/// A finished run and its journal.
struct FinishedRun {
    run: Run,
    workspace: String,
    journal: Vec<JournalEntry>,
}

/// Loads the run if it finished at or after `since`, and after journal entry `last`.
async fn ended(
    records: &Records,
    run: lifecycle::id::RunId,
    since: Timestamp,
    last: i64,
) -> Result<Option<FinishedRun>, store::Error> {
    let run = records.run(run).await?;
    if !run.state.is_final() {
        return Ok(None);
    }
    let journal = records.journal(run.id).await?;
    if !journal.last().is_some_and(|end| end.at >= since && end.seq > last) {
        return Ok(None);
    }
    let workspace = records.workspace(run.workspace).await?.name;
    Ok(Some(FinishedRun { run, workspace, journal }))
}

impl FinishedRun {
    /// Builds the spans, root first. IDs derive from the run ID, so a trace is easy to find and a repeated export is
    /// identical.
    fn spans(&self) -> Vec<SpanData> {
        let Self { run, workspace, journal } = self;
        let Some(end) = journal.last() else { return Vec::new() };
        let whole = span_id(run, 0);
        let mut attributes = vec![
            KeyValue::new("signalbox.run", run.id.to_string()),
            KeyValue::new("signalbox.workspace", workspace.clone()),
            KeyValue::new("signalbox.state", run.state.name()),
            KeyValue::new("signalbox.user", run.created_by.clone()),
        ];
        if let Some(plan) = &run.plan {
            attributes.push(KeyValue::new("signalbox.has_changes", plan.facts.has_changes));
        }
        let status = run.error().map_or(Status::Ok, Status::error);
        let mut spans =
            vec![span(run, whole, SpanId::INVALID, "run", (run.created_at, end.at), attributes, status)];
        // One span per state name, so the time that an execution was queued counts towards its state.
        let mut begun: Option<(&'static str, Timestamp)> = None;
        for entry in journal {
            match begun {
                Some((name, _)) if name == entry.to.name() => {}
                Some((name, since)) => {
                    let id = span_id(run, spans.len());
                    spans.push(span(run, id, whole, name, (since, entry.at), Vec::new(), Status::Unset));
                    begun = Some((entry.to.name(), entry.at));
                }
                None => begun = Some((entry.to.name(), entry.at)),
            }
        }
        spans
    }
}

fn span(
    run: &Run,
    id: SpanId,
    parent: SpanId,
    name: &'static str,
    (from, to): (Timestamp, Timestamp),
    attributes: Vec<KeyValue>,
    status: Status,
) -> SpanData {
    let trace = TraceId::from_bytes(first(&Digest::of(run.id.to_string().as_bytes())));
    SpanData {
        span_context: SpanContext::new(trace, id, TraceFlags::SAMPLED, false, TraceState::NONE),
        parent_span_id: parent,
        parent_span_is_remote: false,
        span_kind: SpanKind::Internal,
        name: name.into(),
        start_time: SystemTime::try_from(from).unwrap_or(SystemTime::UNIX_EPOCH),
        end_time: SystemTime::try_from(to).unwrap_or(SystemTime::UNIX_EPOCH),
        attributes,
        dropped_attributes_count: 0,
        events: Default::default(),
        links: Default::default(),
        status,
        instrumentation_scope: InstrumentationScope::builder("signalbox").build(),
    }
}

fn span_id(run: &Run, number: usize) -> SpanId {
    SpanId::from_bytes(first(&Digest::of(format!("{} {number}", run.id).as_bytes())))
}

/// The first bytes of a digest.
fn first<const N: usize>(digest: &Digest) -> [u8; N] {
    std::array::from_fn(|at| digest.as_bytes()[at])
}

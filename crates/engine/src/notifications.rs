//! Run notifications: triggers, subscribers and payloads.

use chat::{ChangeLink, RunEvent, RunTrigger, Service};
use checks::{Finding, Report, Source};
use lifecycle::next_step::{Audience, NextStep, Situation};
use lifecycle::readiness::Readiness;
use lifecycle::wire::run_status;
use lifecycle::{Facts, Rule, State, WorkspacePermissionSet};
use serde_json::{Value, json};
use store::{Delivery, Destination, JournalEntry, Notification, Object, ObjectFilter, Run, Workspace};
use webhooks::{DeliveryResult, NOTIFICATION_SIGNATURE};

use crate::check_results;
use crate::context::Context;

/// The most findings of a failed hook in a chat message.
const MAX_FINDINGS: usize = 3;

/// Maps a journal entry to a notification trigger and title.
fn trigger_for(entry: &JournalEntry, facts: Facts) -> Option<(RunTrigger, &'static str)> {
    let is_new_state = entry.from.is_none_or(|from| from.name() != entry.to.name());
    match (entry.rule, entry.to) {
        (None, _) => Some((RunTrigger::Created, "Run Created")),
        (Some(Rule::Launched), State::Planning(_)) => Some((RunTrigger::Planning, "Run Planning")),
        (Some(Rule::Launched), State::Applying(_)) => Some((RunTrigger::Applying, "Run Applying")),
        // A run that continues automatically needs no attention.
        (_, state) if is_new_state && state.waits_for_person() && lifecycle::due(state, facts).is_none() => {
            Some((RunTrigger::NeedsAttention, "Run Needs Attention"))
        }
        (_, State::Applied | State::NoChanges | State::PlannedAndFinished) => {
            Some((RunTrigger::Completed, "Run Completed"))
        }
        (_, State::PlanErrored(_) | State::ApplyErrored | State::PolicySoftFailed | State::Canceled(_)) => {
            Some((RunTrigger::Errored, "Run Errored"))
        }
        _ => None,
    }
}

/// Builds the notification deliveries for a journal entry.
pub(crate) async fn deliveries_for(
    context: &Context,
    entry: &JournalEntry,
    run: &Run,
    workspace: &Workspace,
) -> Result<Vec<Delivery>, store::Error> {
    // Plan-only runs send no notifications.
    let Some((trigger, words)) =
        trigger_for(entry, context.facts_now(run).await?).filter(|_| !run.facts.plan_only)
    else {
        return Ok(Vec::new());
    };
    if trigger != RunTrigger::Completed || !run.has_failed_hook() {
        return deliveries(context, entry, (run, workspace), trigger, words).await;
    }
    // The run has both failed and completed, and each subscriber hears of it once.
    let mut all = Vec::new();
    for trigger in [RunTrigger::Errored, trigger] {
        let mut more =
            deliveries(context, entry, (run, workspace), trigger, "Hook Failed After Apply").await?;
        more.retain(|new| all.iter().all(|old: &Delivery| old.notification != new.notification));
        all.extend(more);
    }
    Ok(all)
}

async fn deliveries(
    context: &Context,
    entry: &JournalEntry,
    (run, workspace): (&Run, &Workspace),
    trigger: RunTrigger,
    words: &'static str,
) -> Result<Vec<Delivery>, store::Error> {
    let told = subscribed(&context.store, workspace, trigger.as_str()).await?;
    let readiness = match trigger == RunTrigger::NeedsAttention && !told.is_empty() {
        true => context.readiness_of(run, workspace).await?,
        false => Readiness::default(),
    };
    // No one has to act on a plan that the daemon ends, and nothing has failed.
    if readiness.ending.is_some() || trigger == RunTrigger::Errored && run.was_withdrawn() {
        return Ok(Vec::new());
    }
    let commit = match run.configuration_version.filter(|_| !told.is_empty()) {
        Some(id) => context.store.configuration_version(id).await?.commit,
        None => None,
    };
    let has_failed =
        trigger == RunTrigger::Errored || trigger == RunTrigger::Completed && run.has_failed_hook();
    let is_for_chat = told.iter().any(|one| Service::of(one.data.destination).is_some());
    let error = if has_failed && is_for_chat { error_for_chat(context, run).await? } else { None };
    let words = approval_title(&readiness).unwrap_or(words);
    let permitted = |action| context.authorizer().permitted_users(workspace, action);
    let team = Audience { name: "", access: WorkspacePermissionSet::NONE, permitted: &permitted };
    let next_step = (trigger == RunTrigger::NeedsAttention && !told.is_empty()).then(|| {
        let mut step = NextStep::of(entry.to, Situation::of(entry.to, &readiness), &readiness, team);
        // A warning's own words can name a workspace that the recipients may not read.
        step.warnings = readiness
            .warnings()
            .map(|warning| format!("Warning: {}.", warning.kind().description().summary))
            .collect();
        step
    });
    let unmet = Vec::from_iter(readiness.unmet().map(ToString::to_string));
    let message = |notification: Object<Notification>| {
        let organization = context.authorizer().organization_name(workspace.organization).to_owned();
        let message = Message {
            title: words,
            about: Some(RunDetails {
                trigger,
                entry,
                run,
                workspace,
                next_step: next_step.as_ref(),
                unmet: &unmet,
                error: error.as_deref(),
                commit_author: commit.as_ref().and_then(|commit| commit.author.as_deref()),
                organization: &organization,
                address: context.address(),
            }),
        };
        let (id, destination) = (notification.id, notification.data.destination);
        let event =
            Service::of(destination).and(message.about.as_ref()).map(|about| json!(about.event(words)));
        Delivery {
            event,
            ..Delivery::new(format!("{}/{id}", entry.id), id, message.body(id, destination), context.now())
        }
    };
    Ok(told.into_iter().map(message).collect())
}

/// A run's own secrets may be gone by now, so whatever its error quotes was masked when it was recorded. This also masks
/// Signalbox's own words, which can contain a setting.
async fn error_for_chat(context: &Context, run: &Run) -> Result<Option<String>, store::Error> {
    let Some(error) = run.error() else { return Ok(None) };
    let checks = check_results::of(&context.store, &[run]).await?.concat();
    let failed = checks.iter().filter(|check| check.source == Source::Hook && check.result.is_failure());
    let lines =
        [text::without_colours(&error)].into_iter().chain(failed.flat_map(|check| gist(&check.report)));
    let error = Vec::from_iter(lines.filter(|line| !line.is_empty())).join("\n");
    match context.outbound_mask(run).await {
        Ok(mask) => Ok(Some(chat::excerpt(&mask.message(error)))),
        Err(error) if error.is_transient() => Err(error),
        Err(error) => {
            tracing::error!(run = %run.id, %error, "can't read the run's secrets, so chat messages lack its error");
            Ok(None)
        }
    }
}

/// What a failed hook has said: its worst findings, or else its text.
fn gist(Report { summary, findings, .. }: &Report) -> Vec<String> {
    let finding = |one: &Finding| match &one.place {
        Some(place) => format!("{place}: {}", one.message),
        None => one.message.clone(),
    };
    match &findings[..] {
        [] => vec![summary.line.clone(), summary.text.clone()],
        all => all.iter().take(MAX_FINDINGS).map(finding).collect(),
    }
}

/// The title of a run that waits for approvals.
fn approval_title(readiness: &Readiness) -> Option<&'static str> {
    let title = if readiness.is_deadlocked() { "Run Cannot Be Approved" } else { "Run Needs Approval" };
    readiness.needs_approval().then_some(title)
}

/// The enabled notifications of a workspace and its project that have this trigger.
pub async fn subscribed(
    store: &store::Records,
    workspace: &Workspace,
    trigger: &str,
) -> Result<Vec<Object<Notification>>, store::Error> {
    let parents = Some(vec![workspace.id.to_string(), workspace.project.to_string()]);
    let mut all: Vec<Object<Notification>> =
        store.all_matching(&ObjectFilter { parents, ..ObjectFilter::default() }).await?;
    all.retain(|one| one.data.enabled && one.data.triggers.iter().any(|known| known == trigger));
    Ok(all)
}

/// The content of a notification.
pub(crate) struct Message<'a> {
    title: &'a str,
    /// `None` for a verification message.
    about: Option<RunDetails<'a>>,
}

struct RunDetails<'a> {
    trigger: RunTrigger,
    entry: &'a JournalEntry,
    run: &'a Run,
    workspace: &'a Workspace,
    /// Set if the run needs attention.
    next_step: Option<&'a NextStep>,
    /// The state of each approval rule that is not met.
    unmet: &'a [String],
    /// Masked, and only for chat messages.
    error: Option<&'a str>,
    commit_author: Option<&'a str>,
    organization: &'a str,
    /// The daemon's base URL, without a trailing slash.
    address: &'a str,
}

impl RunDetails<'_> {
    /// What a chat channel is told. It has the plan only if the run had one at the time of the entry.
    fn event(&self, title: &str) -> RunEvent {
        let commit = self.commit_author.map(|author| format!(", commit by {author}")).unwrap_or_default();
        let was_planned = self.entry.from.is_some() && !matches!(self.entry.to, State::Planning(_));
        let plan = self.run.plan.as_ref().filter(|_| was_planned);
        let notes = self
            .next_step
            .into_iter()
            .flat_map(|step| std::iter::once(step.with_notes()).chain(step.warnings.clone()));
        RunEvent {
            trigger: self.trigger,
            title: title.to_owned(),
            at: self.entry.at,
            run: self.run.id,
            url: self.url(),
            change: self.run.options.change.zip(self.change_url()).map(|(id, url)| ChangeLink { id, url }),
            organization: self.organization.to_owned(),
            workspace: self.workspace.name.clone(),
            state: self.entry.to.name().to_owned(),
            subject: self.run.options.message.lines().next().unwrap_or_default().to_owned(),
            origin: format!("Queued by {}{commit}", self.run.created_by),
            plan: plan.map(|plan| plan.facts.in_one_line()),
            destroys: plan.is_some_and(|plan| plan.facts.counts.destructions > 0),
            notes: notes.collect(),
            error: self.error.map(str::to_owned),
        }
    }

    fn url(&self) -> String {
        format!(
            "{}/app/{}/workspaces/{}/runs/{}",
            self.address, self.organization, self.workspace.name, self.run.id
        )
    }

    fn change_url(&self) -> Option<String> {
        Some(format!("{}/app/{}/changes/{}", self.address, self.organization, self.run.options.change?))
    }
}

/// Returns the message that verifies a notification's URL.
pub(crate) const fn verification() -> Message<'static> {
    Message { title: "Verification of the notification", about: None }
}

impl Message<'_> {
    /// Renders the request body for `destination`.
    pub(crate) fn body(
        &self,
        notification: lifecycle::id::NotificationId,
        destination: Destination,
    ) -> String {
        match (Service::of(destination), &self.about) {
            (None, _) => self.payload(notification).to_string(),
            (Some(service), None) => service.body(&chat::Message::plain(self.title)),
            (Some(service), Some(about)) => service.body(&about.event(self.title).message()),
        }
    }

    /// The payload of Terraform Enterprise, version 1, with `change_id`, `change_url` and `next_step` added.
    fn payload(&self, notification: lifecycle::id::NotificationId) -> Value {
        let about = self.about.as_ref();
        let run = about.map(|about| about.run);
        let message = match about.map(|about| about.unmet) {
            None | Some([]) => self.title.to_owned(),
            Some(unmet) => format!("{} ({})", self.title, unmet.join(", and ")),
        };
        json!({
            "payload_version": 1,
            "notification_configuration_id": notification,
            "run_url": about.map(RunDetails::url),
            "run_id": run.map(|run| run.id),
            "run_message": run.map(|run| &run.options.message),
            "run_created_at": run.map(|run| run.created_at),
            "run_created_by": run.map(|run| &run.created_by),
            "change_id": run.and_then(|run| run.options.change),
            "change_url": about.and_then(RunDetails::change_url),
            "workspace_id": about.map(|about| about.workspace.id),
            "workspace_name": about.map(|about| &about.workspace.name),
            "organization_name": about.map(|about| about.organization),
            "notifications": [{
                "message": message,
                "next_step": about.and_then(|about| about.next_step).map(NextStep::with_notes),
                "trigger": about.map_or("verification", |about| about.trigger.as_str()),
                "run_status": about.map(|about| run_status(about.entry.to)),
                "run_updated_at": about.map(|about| about.entry.at),
                "run_updated_by": about.and_then(|about| about.entry.by.user()),
            }],
        })
    }
}

/// Posts `body` to the notification's URL.
pub(crate) async fn send(
    context: &Context,
    notification: &Notification,
    body: &str,
) -> Result<DeliveryResult, store::Error> {
    let url = context.store.blobs().read_secret(notification.url).await?;
    let token = match notification.token {
        Some(token) => context.store.blobs().read_secret(token).await?,
        None => String::new(),
    };
    let signed = (notification.destination == Destination::Generic)
        .then_some((NOTIFICATION_SIGNATURE, token.as_str()));
    Ok(match url.parse() {
        Ok(url) => context.webhooks.post(&url, body.to_owned(), signed, context.now()).await,
        // The URL was validated when it was stored.
        Err(error) => DeliveryResult {
            body: format!("this is not a URL: {error}"),
            code: None,
            headers: Default::default(),
            sent_at: context.now(),
            successful: false,
        },
    })
}

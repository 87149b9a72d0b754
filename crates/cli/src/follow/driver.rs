//! The event loop that follows a run.

use std::time::Duration;

use apply_progress::ApplyProgress;
use client::{Client, ClientError, LogChunk, Run, RunAction, RunState, Stage, Update};
use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use lifecycle::State;
use review::Review;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::Instant;
use wire::{Offer, ShownPlan};

use super::super::context::Context;
use super::super::failure::{Exit, Failure};
use super::super::next_steps::next_steps;
use super::super::{progress, terminal};
use super::closing_warning::{self, ClosingWarning};
use super::log_order::{LogOrder, Next};
use super::prompt::{Decision, Input, LineReader, Question};
use super::{Options, PromptMode, View, connection_lost_message};

/// How long to delay the prompt for an auto-apply run, which may only appear to need confirmation.
const SETTLING: Duration = Duration::from_secs(2);

/// How often the status line of an apply is updated.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

type Updates<T> = BoxStream<'static, Result<Update<T>, ClientError>>;

/// The event loop that follows one run.
pub(super) struct Driver<'a> {
    id: &'a str,
    options: Options,
    context: &'a Context,
    log_order: LogOrder,
    run: Option<Run>,
    runs: Updates<Run>,
    log: Option<(Stage, Updates<LogChunk>)>,
    notice: ClosingWarning,
    /// Polled only while a terminal shows the apply log.
    progress: BoxStream<'a, Option<ApplyProgress>>,
    connected: bool,
    cancel_reported: bool,
    /// The last state name shown, and its wait reason.
    shown: Option<(String, Option<String>)>,
    waiting: Waiting,
    answers: LineReader,
    /// The plan summary, fetched on first use.
    review: Option<Review>,
}

/// The prompt state for a run that needs a user's decision.
enum Waiting {
    /// No decision is needed.
    No,
    /// The run may still be auto-applied, so the prompt is delayed until this time.
    Settling(Instant),
    /// A prompt is open. The last field identifies what it showed.
    Prompted(RunState, Question, ShownPlan),
    /// The wait was reported, or the decision was sent.
    Reported(RunState),
}

impl<'a> Driver<'a> {
    pub(super) fn new(id: &'a str, options: Options, context: &'a Context) -> Self {
        Self {
            id,
            options,
            context,
            log_order: LogOrder::new(options.first),
            run: None,
            runs: context.client.follow_run(id),
            log: None,
            notice: ClosingWarning::default(),
            progress: poll_progress(&context.client, id),
            connected: true,
            cancel_reported: false,
            shown: None,
            waiting: Waiting::No,
            answers: LineReader::default(),
            review: None,
        }
    }

    pub(super) async fn run(mut self, view: &mut dyn View) -> Result<Exit, Failure> {
        let mut interrupts = signal(SignalKind::interrupt())
            .map_err(|error| Failure::Local(format!("can't listen for Ctrl-C: {error}")))?;
        loop {
            if let Some(exit) = self.advance(view).await? {
                return Ok(exit);
            }
            match self.next(&mut interrupts).await {
                Event::Interrupt => {
                    view.close();
                    self.context.output.note(&self.detach_message());
                    return Ok(Exit::Interrupted);
                }
                Event::Run(update) => self.run_update((*update)?, view)?,
                Event::RunStreamClosed => {
                    if !self.run.as_ref().is_some_and(Run::is_final) {
                        let message = format!("the daemon sent no more events for {}", self.id);
                        return Err(Failure::Local(message));
                    }
                }
                Event::Log(stage, Some(update)) => self.log_update(stage, update?, view)?,
                Event::Log(stage, None) => {
                    self.log = None;
                    show_plan_log(&self.notice.take_fragment(), view)?;
                    view.log_end(stage)?;
                }
                Event::Answer(answer) => self.answered(answer, view).await?,
                Event::Progress(progress) => {
                    if let (Some(run), Some(progress)) = (&self.run, progress) {
                        view.progress(run, &progress);
                    }
                }
                Event::Settled => {}
            }
        }
    }

    /// The message shown when the user stops following an unfinished run.
    fn detach_message(&self) -> String {
        let mut text = format!("\n{}: stopped following; ", self.id);
        match &self.run {
            Some(run) if run.awaits_user() => {
                text.push_str("waiting for a decision:");
                for step in next_steps(run) {
                    text.push_str(&format!("\n  {}  ({})", terminal::line(&step.command), step.description));
                }
            }
            _ => text.push_str(&format!("the run continues. Stop it with: signalbox run cancel {}", self.id)),
        }
        text
    }

    /// Advances the display. Returns the exit status once the run has finished and all logs were shown.
    async fn advance(&mut self, view: &mut dyn View) -> Result<Option<Exit>, Failure> {
        // Finish the current log before showing later states.
        let (Some(run), None) = (self.run.clone(), &self.log) else { return Ok(None) };
        if matches!(&self.waiting, Waiting::Prompted(state, ..) if *state != run.signalbox.state || run.is_confirmed())
        {
            self.waiting = Waiting::No;
            self.report_other_decision(view).await;
        }
        let shown = (run.label().to_owned(), run.waits_for().map(str::to_owned));
        if self.shown.as_ref() != Some(&shown) {
            self.shown = Some(shown);
            view.state(&run)?;
            // A plan's first step follows its summary. Later ones, such as after an approval, are news here.
            let is_reported =
                matches!(&self.waiting, Waiting::Reported(state) if *state == run.signalbox.state);
            if let Some(sentence) = run.wait_sentence().filter(|_| is_reported && run.awaits_user()) {
                view.note(&format!("  {}", terminal::line(&sentence)));
            }
        }
        let next = self.log_order.next(&run);
        let holds_other_warning = run.signalbox.plan_facts.is_some() && !closing_warning::ends_log_of(&run);
        // The run may have gone on without a step that would have had the warning.
        if holds_other_warning || matches!(next, Next::Log(Stage::Apply) | Next::Done) {
            show_plan_log(&self.notice.take(), view)?;
        }
        match next {
            Next::Log(stage) => {
                self.log = Some((stage, self.context.client.follow_log(self.id, stage, 0)));
                Ok(None)
            }
            Next::Done => {
                let exit = Exit::of(&run);
                if matches!(run.state(), Some(State::ApplyErrored | State::Canceled(Stage::Apply)))
                    && let Some(progress) = progress::fetch(&self.context.client, &run).await
                {
                    view.apply_summary(&progress)?;
                }
                view.end(&run, exit)?;
                view.close();
                Ok(Some(exit))
            }
            Next::Wait => {
                self.wait(&run, view).await?;
                Ok(None)
            }
        }
    }

    /// Prompts for a decision, or reports that the run needs one.
    async fn wait(&mut self, run: &Run, view: &mut dyn View) -> Result<(), Failure> {
        if !run.awaits_user() {
            self.waiting = Waiting::No;
            return Ok(());
        }
        match &self.waiting {
            Waiting::Prompted(state, ..) | Waiting::Reported(state) if *state == run.signalbox.state => {
                return Ok(());
            }
            Waiting::Settling(until) if *until > Instant::now() => return Ok(()),
            Waiting::No | Waiting::Reported(_) if run.auto_apply && !run.waits_for_override() => {
                self.waiting = Waiting::Settling(Instant::now() + SETTLING);
                return Ok(());
            }
            Waiting::No | Waiting::Reported(_) | Waiting::Settling(_) | Waiting::Prompted(..) => {}
        }
        self.waiting = Waiting::Reported(run.signalbox.state.clone());
        let notice = self.notice.take();
        if !closing_warning::ends_log_of(run) {
            show_plan_log(&notice, view)?;
        }
        if self.review.is_none() {
            // The summary is optional, because the log has the same information.
            self.review = self.context.client.review(self.id).await.ok().flatten();
            if let Some(review) = &self.review {
                view.review(review)?;
            }
        }
        match (Question::of(run), self.options.answer) {
            (Some(question), PromptMode::AutoApprove) => {
                for warning in &run.next_step().warnings {
                    view.note(&terminal::line(warning));
                }
                self.decide(question.yes(), run, None, view).await
            }
            (Some(question), PromptMode::Interactive) if self.context.output.can_prompt => {
                self.ask(question, run, view);
                Ok(())
            }
            _ => view.waits(run),
        }
    }

    fn ask(&mut self, question: Question, run: &Run, view: &mut dyn View) {
        let step = run.next_step();
        if step.offer != Some(Offer::Apply) || !step.notes.is_empty() {
            view.note(&format!("\n{}", terminal::line(&step.with_notes())));
        }
        self.answers.expect();
        view.ask(&question.text(run, self.review.as_ref()));
        self.waiting =
            Waiting::Prompted(run.signalbox.state.clone(), question, run.signalbox.standing.shown());
    }

    /// Reports that another user decided while the prompt was open.
    async fn report_other_decision(&self, view: &mut dyn View) {
        let events = self.context.client.run_events(self.id).await.unwrap_or_default();
        let decided = events.iter().rev().find(|event| event.actor.is_some());
        let what = decided.map(|event| match &event.comment {
            Some(comment) => format!(": {} “{comment}”", event.description),
            None => format!(": {}", event.description),
        });
        let text = format!("another user has decided{}", what.unwrap_or_default());
        view.note(&format!("\n{}", terminal::line(&text)));
    }

    async fn answered(&mut self, answer: Option<Input>, view: &mut dyn View) -> Result<(), Failure> {
        let (Waiting::Prompted(_, question, seen), Some(run)) = (&self.waiting, self.run.clone()) else {
            return Ok(());
        };
        let (question, seen) = (*question, seen.clone());
        self.waiting = Waiting::Reported(run.signalbox.state.clone());
        let decision = answer.map(|answer| match answer {
            Input::Line(line) => question.decision(&line),
            Input::End => Decision::Unclear,
        });
        match decision {
            // Stdin is closed.
            None => view.waits(&run),
            Some(Decision::Unclear) => {
                view.note(&format!("\n{}", question.hint()));
                self.ask(question, &run, view);
                Ok(())
            }
            Some(Decision::Confirm) => {
                let now = self.context.client.run(self.id).await?;
                if now.can_confirm() && now.signalbox.standing.shown() != seen {
                    self.ask(question, &now, view);
                    return Ok(());
                }
                self.decide(Decision::Confirm, &run, Some(seen), view).await
            }
            Some(decision) => self.decide(decision, &run, None, view).await,
        }
    }

    async fn decide(
        &self,
        decision: Decision,
        run: &Run,
        shown: Option<ShownPlan>,
        view: &mut dyn View,
    ) -> Result<(), Failure> {
        let client = &self.context.client;
        let decided = match (decision, run.policy_check_id()) {
            (Decision::Confirm, _) => client.confirm_run(self.id, None, shown).await,
            (Decision::Discard, _) => client.act_on_run(self.id, RunAction::Discard, None).await,
            (Decision::Override, Some(check)) => client.override_policy_check(check, None).await.map(drop),
            (Decision::Override, None) | (Decision::Unclear, _) => Ok(()),
        };
        match decided {
            // Another user decided first.
            Err(error @ ClientError::Conflict(_)) => {
                view.note(&terminal::line(&error.to_string()));
                Ok(())
            }
            other => Ok(other?),
        }
    }

    fn run_update(&mut self, update: Update<Run>, view: &mut dyn View) -> Result<(), Failure> {
        match update {
            Update::New(run) => {
                self.on_connect(view);
                view.update(&run)?;
                if run.is_canceling() && !std::mem::replace(&mut self.cancel_reported, true) {
                    view.note("cancel requested: terraform finishes its current operations, and stops");
                }
                self.run = Some(run);
            }
            Update::Interrupted(why) => self.on_disconnect(&why, view),
        }
        Ok(())
    }

    fn log_update(
        &mut self,
        stage: Stage,
        update: Update<LogChunk>,
        view: &mut dyn View,
    ) -> Result<(), Failure> {
        match update {
            Update::New(chunk) => {
                self.on_connect(view);
                if stage == Stage::Plan && !self.context.output.json {
                    show_plan_log(&self.notice.push(&chunk.bytes), view)?;
                } else {
                    view.log(stage, &chunk.bytes)?;
                }
            }
            Update::Interrupted(why) => self.on_disconnect(&why, view),
        }
        Ok(())
    }

    /// Reports an outage once, although both streams notice it.
    fn on_disconnect(&mut self, why: &ClientError, view: &mut dyn View) {
        if std::mem::replace(&mut self.connected, false) {
            view.note(&connection_lost_message(why));
        }
    }

    fn on_connect(&mut self, view: &mut dyn View) {
        if !std::mem::replace(&mut self.connected, true) {
            view.note("connected again");
        }
    }

    /// Waits for the next event.
    async fn next(&mut self, interrupts: &mut Signal) -> Event {
        let is_over = self.run.as_ref().is_some_and(Run::is_final);
        let settled = match &self.waiting {
            Waiting::Settling(until) if self.log.is_none() => Some(*until),
            _ => None,
        };
        let is_asked = matches!(self.waiting, Waiting::Prompted(..));
        let shows_progress =
            self.context.output.is_interactive && matches!(self.log, Some((Stage::Apply, _)));
        tokio::select! {
            _ = interrupts.recv() => Event::Interrupt,
            update = self.runs.next(), if !is_over => update.map_or(Event::RunStreamClosed, |update| Event::Run(Box::new(update))),
            (stage, update) = next_of(&mut self.log), if self.log.is_some() => Event::Log(stage, update),
            progress = self.progress.next(), if shows_progress && !is_over => Event::Progress(progress.flatten()),
            answer = self.answers.next(), if is_asked => Event::Answer(answer),
            () = tokio::time::sleep_until(settled.unwrap_or_else(Instant::now)), if settled.is_some() => Event::Settled,
        }
    }
}

fn show_plan_log(bytes: &[u8], view: &mut dyn View) -> Result<(), Failure> {
    if bytes.is_empty() { Ok(()) } else { view.log(Stage::Plan, bytes) }
}

/// An input to the event loop.
enum Event {
    Interrupt,
    Run(Box<Result<Update<Run>, ClientError>>),
    RunStreamClosed,
    Log(Stage, Option<Result<Update<LogChunk>, ClientError>>),
    Answer(Option<Input>),
    Progress(Option<ApplyProgress>),
    Settled,
}

/// Fetches an apply's progress at intervals. The other streams report errors.
fn poll_progress<'a>(client: &'a Client, id: &'a str) -> BoxStream<'a, Option<ApplyProgress>> {
    let poll = move |()| async move {
        tokio::time::sleep(PROGRESS_INTERVAL).await;
        client.apply_progress(id, Some(1)).await.ok().flatten()
    };
    stream::repeat(()).then(poll).boxed()
}

async fn next_of(
    log: &mut Option<(Stage, Updates<LogChunk>)>,
) -> (Stage, Option<Result<Update<LogChunk>, ClientError>>) {
    match log {
        Some((stage, log)) => (*stage, log.next().await),
        None => std::future::pending().await,
    }
}

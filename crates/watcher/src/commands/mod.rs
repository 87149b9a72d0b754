//! Reads the commands in a repository's comments, and carries each out at most once, as its author.

mod apply;
mod plan;

use std::collections::HashMap;
use std::time::Duration;

use authz::{Principal, new_token};
use engine::repositories::Error;
use forge_client::Comment;
use store::{AuditEvent, AuditResource, Tracked as _};
use vcs_types::command::{Command, Mistake};
use watcher_rules::commands::{Answer, Inbox, Refused, Reply, Validity};
use watcher_rules::{PostedComment, PullRequest};

use crate::Watcher;
use crate::pull_requests::PullRequests;

/// How long a command waits for the forge to say whether its pull request is merged.
const LISTING_TIME_LIMIT: Duration = Duration::from_secs(25);

/// A command that its author is known to have written.
struct Order<'a> {
    watcher: &'a Watcher,
    of: &'a PullRequests<'a>,
    comment: &'a Comment,
    user: &'a str,
    record: &'a PullRequest,
}

/// Handles the new commands. One that a failure leaves undecided stays unread, and delays no other. Only one task of a repository
/// may call this.
pub(crate) async fn read(watcher: &Watcher, of: &PullRequests<'_>) -> Result<(), Error> {
    let (store, key, now) = (of.context.store(), &of.repository.key, of.context.now());
    let stored = store.tracked::<Inbox>(key).await?.pop();
    if stored.is_some() {
        for reply in store.tracked::<Reply>(key).await?.into_iter().filter(|reply| reply.text.is_none()) {
            answer(of, reply, &Answer::Interrupted).await?;
        }
    }
    let mut inbox = match (stored, of.repository.takes_commands()) {
        (Some(inbox), true) => inbox,
        (None, true) => {
            let inbox = Inbox::open(new_token().map_err(Error::Other)?, now);
            store.track(vec![inbox.saved(key)]).await?;
            inbox
        }
        (Some(inbox), false) => return Ok(store.track(vec![inbox.removed(key)]).await?),
        (None, false) => return Ok(()),
    };
    of.link.check_reach().await?;
    let listed = of.forge.comments_since(inbox.since(now)).await?;
    let unread = inbox.unread(&listed, now);
    if !unread.is_empty() {
        let users = match of.context.repositories().linked_users(of.repository, of.forge).await {
            Err(Error::Forge(error)) if error.is_refusal() => None,
            users => Some(users?),
        };
        let mut listing = None;
        let mut failure = None;
        for (comment, command) in unread {
            let prepared = async {
                let accepted = accept(of, users.as_ref(), comment, command).await?;
                let record = match &accepted {
                    Ok((_, command @ (Command::Plan { .. } | Command::Apply { .. }))) => {
                        current_record(of, comment.number, command, &mut listing).await?
                    }
                    _ => None,
                };
                Ok::<_, Error>((accepted, record))
            };
            match prepared.await {
                Ok((accepted, record)) => handle(watcher, of, &mut inbox, comment, accepted, record).await?,
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        failure.map_or(Ok(()), Err)?;
    }
    let before = inbox.clone();
    inbox.finish(now);
    Ok(store.track(Vec::from_iter((inbox != before).then(|| inbox.saved(key)))).await?)
}

/// The user and the command, or why the comment is not carried out.
type Accepted<'a> = Result<(&'a str, Command), Refused>;

/// `users` is `None` if the forge does not let Signalbox look up accounts.
async fn accept<'a>(
    of: &PullRequests<'_>,
    users: Option<&'a HashMap<i64, Vec<String>>>,
    comment: &Comment,
    command: Result<Command, Mistake>,
) -> Result<Accepted<'a>, Error> {
    let user = users.zip(comment.account).and_then(|(users, id)| match users.get(&id)?.as_slice() {
        [name] => Some(name.as_str()),
        _ => None,
    });
    Ok(match (user, command) {
        (None, Err(_)) => Err(Refused::Chatter),
        (None, Ok(_)) if users.is_none() => Err(Refused::NoAccounts),
        (None, Ok(_)) => Err(Refused::Unlinked),
        (_, Err(mistake)) => Err(Refused::Mistake(mistake)),
        _ if comment.is_by_proxy => Err(Refused::ByProxy),
        (Some(user), Ok(command)) => {
            let is_original = of.forge.is_original(comment).await;
            let error = is_original.as_ref().err().map(ToString::to_string);
            match Validity::of(comment, is_original, of.context.now()) {
                Validity::Valid => Ok((user, command)),
                Validity::Undecided(error) => return Err(error.into()),
                Validity::Refused(why) => {
                    if let Some(error) = error {
                        tracing::warn!(comment = comment.id, error, "cannot check a command for edits");
                    }
                    Err(why)
                }
            }
        }
    })
}

/// A merge or a push may have come between the last listing and the command. `listing` is the result of the one that all new
/// commands share.
async fn current_record(
    of: &PullRequests<'_>,
    number: u64,
    command: &Command,
    listing: &mut Option<Result<(), String>>,
) -> Result<Option<PullRequest>, Error> {
    let is_merged =
        |record: &PullRequest| record.closed.as_ref().is_some_and(|closed| closed.merged_as.is_some());
    if !of.one(number).await?.as_ref().is_some_and(is_merged) && listing.is_none() {
        *listing = Some(of.repository.live.listings.complete(LISTING_TIME_LIMIT).await);
    }
    if of.one(number).await?.is_none() {
        match of.adopt(number).await {
            Err(Error::Forge(error)) if error.is_refusal() => {}
            adopted => adopted?,
        }
    }
    let record = of.one(number).await?;
    match (command, listing) {
        // Older facts would refuse it as not merged.
        (Command::Apply { .. }, Some(Err(why))) if !record.as_ref().is_some_and(is_merged) => {
            Err(Error::Other(why.clone()))
        }
        _ => Ok(record),
    }
}

async fn handle(
    watcher: &Watcher,
    of: &PullRequests<'_>,
    inbox: &mut Inbox,
    comment: &Comment,
    accepted: Accepted<'_>,
    record: Option<PullRequest>,
) -> Result<(), Error> {
    let key = &of.repository.key;
    let reply = inbox.take(comment, accepted.as_ref().err(), of.context.now());
    of.context
        .store()
        .track(reply.iter().map(|reply| reply.saved(key)).chain([inbox.saved(key)]).collect())
        .await?;
    let Some(reply) = reply else { return Ok(()) };
    let result = match (accepted, &record) {
        (Err(why), _) => Answer::Refused(why),
        (Ok((_, Command::Help)), _) => Answer::Help,
        (_, None) => Answer::Refused(Refused::Untracked),
        (Ok((user, Command::Plan { workspaces })), Some(record)) => {
            Box::pin(Order { watcher, of, comment, user, record }.plan(&workspaces)).await?
        }
        (Ok((user, Command::Apply { shown, workspaces })), Some(record)) => {
            Box::pin(Order { watcher, of, comment, user, record }.apply(shown.as_deref(), &workspaces))
                .await?
        }
    };
    Ok(answer(of, reply, &result).await?)
}

async fn answer(of: &PullRequests<'_>, reply: Reply, answer: &Answer) -> Result<(), store::Error> {
    let own: Option<PostedComment> =
        of.context.store().tracked_named(&of.repository.key, &reply.number.to_string()).await?;
    let url = own
        .and_then(|own| Some(of.link.connection.site.comment_url(&of.link.identifier, own.number, own.id?)));
    let reply =
        Reply { text: Some(url.map_or_else(|| answer.render(), |url| answer.render_linking(&url))), ..reply };
    of.context.store().track(vec![reply.saved(&of.repository.key)]).await?;
    of.repository.live.report.notify_one();
    Ok(())
}

impl Order<'_> {
    const fn caller(&self) -> Principal<'_> {
        Principal::User(self.user)
    }

    /// The audit log's entry, with the action of the API's route, so that a search for that finds commands too.
    fn audit_event(&self, route: &str, variable: &str, id: &str) -> AuditEvent {
        let facts = [("pull-request", self.comment.number), ("forge-comment", self.comment.id)];
        AuditEvent {
            actor: self.user.to_owned(),
            action: format!("POST {route}"),
            target: route.replace(variable, id),
            facts: facts.map(|(name, value)| (name.to_owned(), value.into())).into(),
            resources: vec![AuditResource::new(id)],
            ..AuditEvent::default()
        }
    }
}

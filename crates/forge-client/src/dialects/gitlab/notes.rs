//! Reads a project's comments from its events. The `updated_at` of a merge request can miss one.

use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;

use crate::client::{Client, Page};
use crate::documents::Comment;
use crate::error::Error;
use crate::graphql;

/// `after` is a date in the server's time zone, and excludes that day.
const DATE_MARGIN: SignedDuration = SignedDuration::from_hours(48);

#[derive(Deserialize)]
struct Event {
    created_at: Timestamp,
    note: Option<Note>,
}

#[derive(Deserialize)]
struct Note {
    id: u64,
    body: String,
    author: Option<Author>,
    noteable_type: Option<String>,
    noteable_iid: Option<u64>,
    #[serde(default)]
    imported: bool,
    created_at: Timestamp,
    updated_at: Timestamp,
}

#[derive(Deserialize)]
struct Author {
    id: i64,
    username: String,
}

impl Event {
    fn read(self) -> Option<Comment> {
        let note = self.note.filter(|note| note.noteable_type.as_deref() == Some("MergeRequest"))?;
        Some(Comment {
            id: note.id,
            node: format!("gid://gitlab/Note/{}", note.id),
            number: note.noteable_iid?,
            account: note.author.as_ref().map(|author| author.id),
            login: note.author.map(|author| author.username).unwrap_or_default(),
            is_by_proxy: note.imported,
            body: note.body,
            created_at: note.created_at,
            updated_at: note.updated_at,
        })
    }
}

/// The newest events come first.
pub(super) async fn since(
    client: &Client,
    since: Timestamp,
    known: &[Page<Comment>],
) -> Result<Vec<Page<Comment>>, Error> {
    let after = since.checked_sub(DATE_MARGIN).unwrap_or(since).strftime("%F");
    let path = format!("/events?action=commented&after={after}&");
    client.pages_until(&path, known, Event::read, |event| event.created_at < since).await
}

/// A reaction or a reply changes `updated_at` too, and `lastEditedAt` falls back to that.
pub(super) async fn is_original(client: &Client, comment: &Comment) -> Result<bool, Error> {
    if comment.updated_at == comment.created_at {
        return Ok(true);
    }
    let query = "query($id: NoteID!) { note(id: $id) { lastEditedBy { id } } }";
    graphql::is_null(&client.query(query, Some(&comment.node)).await?["note"], "lastEditedBy")
}

//! Step 19. Up to format 8, only a note of an apply named the user who had uploaded its code.

use serde_json::{Map, Value};

use crate::Error;
use crate::db::{Db, query};

/// A damaged record is left as it is.
pub(super) async fn separate(db: &mut Db) -> Result<(), Error> {
    let ids: Vec<String> =
        query("SELECT id FROM applies WHERE data LIKE '%was uploaded by%'").all(db).await?;
    for id in ids {
        let data: String = query("SELECT data FROM applies WHERE id = $1").bind(&id).one(db).await?;
        let Some(data) = with_uploader(&data) else { continue };
        query("UPDATE applies SET data = $2 WHERE id = $1").bind(&id).bind(data).execute(db).await?;
    }
    Ok(())
}

fn with_uploader(applied: &str) -> Option<String> {
    let mut applied: Map<String, Value> = serde_json::from_str(applied).ok()?;
    let notes = applied.get_mut("notes")?.as_array_mut()?;
    let note = notes.remove(notes.iter().position(|note| uploader(note).is_some())?);
    applied.insert("uploaded_by".to_owned(), uploader(&note).into());
    Some(Value::Object(applied).to_string())
}

fn uploader(note: &Value) -> Option<&str> {
    note.as_str()?.strip_prefix("Its code was uploaded by ")?.strip_suffix('.')
}

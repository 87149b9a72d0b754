//! Step 7. Up to format 7, a waiver was a member of the comment that describes it.

use serde_json::{Map, Value};

use super::{COMMENTS, batches, comments_with};
use crate::Error;
use crate::db::{Db, query};

/// A damaged comment is left for `doctor` to report.
pub(super) async fn separate(db: &mut Db) -> Result<(), Error> {
    let insert = "INSERT INTO waivers (run, requirement, by_user, at) \
        SELECT o.parent, $2, $3, o.created_at FROM objects o JOIN runs r ON r.id = o.parent WHERE o.id = $1";
    for batch in batches(db, COMMENTS).await? {
        for (id, data) in comments_with(db, "waiver", batch).await? {
            let Ok(mut comment) = serde_json::from_str::<Map<String, Value>>(&data) else { continue };
            let Some(Value::String(requirement)) = comment.remove("waiver") else { continue };
            let Some(by) = comment.get("by").and_then(Value::as_str) else { continue };
            query(insert).bind(&id).bind(requirement).bind(by).execute(db).await?;
            comment.insert("kind".to_owned(), "override".into());
            let update = query("UPDATE objects SET data = $2 WHERE id = $1");
            update.bind(&id).bind(Value::Object(comment).to_string()).execute(db).await?;
        }
    }
    Ok(())
}

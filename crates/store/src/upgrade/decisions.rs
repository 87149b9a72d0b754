//! Step 17. Up to format 8, the note of a decision was `Did this.` or `Did this: COMMENT`.

use serde_json::{Map, Value, json};

use super::{COMMENTS, batches, comments_with};
use crate::Error;
use crate::db::{Db, query};

/// A damaged comment is left for `doctor` to report.
pub(super) async fn separate(db: &mut Db) -> Result<(), Error> {
    for batch in batches(db, COMMENTS).await? {
        for (id, data) in comments_with(db, "kind", batch).await? {
            let Some(data) = with_decision(&data) else { continue };
            query("UPDATE objects SET data = $2 WHERE id = $1").bind(&id).bind(data).execute(db).await?;
        }
    }
    Ok(())
}

fn with_decision(comment: &str) -> Option<String> {
    let mut comment: Map<String, Value> = serde_json::from_str(comment).ok()?;
    let kind = comment.remove("kind")?;
    let old = comment.remove("body")?;
    let old = old.as_str()?;
    let (deed, body) = old.split_once(": ").unwrap_or((old.trim_end_matches('.'), ""));
    comment.insert("body".to_owned(), body.into());
    comment.insert("decision".to_owned(), json!({ "kind": kind, "deed": deed }));
    Some(Value::Object(comment).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Comment, NoteKind, NotedDecision};

    #[test]
    fn deed_is_separated_from_the_comment() {
        for (old, text) in [("Withdrew it.", None), ("Withdrew it: see: why.", Some("see: why."))] {
            let old = json!({ "by": "ada", "body": old, "kind": "withdrawal" }).to_string();
            let note: Comment = serde_json::from_str(&with_decision(&old).unwrap()).unwrap();
            assert_eq!(note.text(), text);
            assert_eq!(
                note.decision,
                Some(NotedDecision { kind: NoteKind::Withdrawal, deed: "Withdrew it".into() })
            );
        }
        assert_eq!(with_decision(r#"{"by":"ada","body":"what \"kind\": any"}"#), None);
    }
}

//! The `tokens` table.

use lifecycle::id;

use super::read::{json, time};
use super::table::{Table, Value};
use crate::record::{ObjectData, Token};

impl ObjectData for Token {
    type Kind = id::Token;
    const GRANTS: bool = true;
    const TABLE: Table<Self> = Table {
        name: "tokens",
        write: |parent, token| {
            Ok(vec![
                ("parent_record", Value::Record(parent.to_owned())),
                ("digest", Value::text(token.digest)),
                ("principal", Value::text(&token.who)),
                ("description", Value::text(&token.description)),
                ("created_by", Value::text(&token.created_by)),
                ("expires_at", Value::Text(token.expires_at.map(time))),
                ("made_with", Value::text(json(&token.made_with)?)),
            ])
        },
        read: |record| {
            Ok(Self {
                digest: record.parse("digest")?,
                who: record.get("principal")?,
                description: record.get("description")?,
                created_by: record.get("created_by")?,
                expires_at: record.parse_some("expires_at")?,
                made_with: record.json_some("made_with")?.unwrap_or_default(),
            })
        },
    };
}

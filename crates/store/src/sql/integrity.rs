//! Finds records that cannot be decoded.

use futures::TryStreamExt as _;

use super::{configurations, follow_up, journal, object_rows, runs, state_uploads, states, workspaces};
use crate::Error;
use crate::db::{Db, Row, Statement};
use crate::record::{ObjectData as _, TeamAccess, TeamProjectAccess, Token};

type Decoder = fn(&Row) -> Result<(), Error>;

/// Rows of `objects` are decoded along with their references.
const TABLES: [(&str, Decoder); 9] = [
    ("runs", |row| runs::read(row).map(drop)),
    ("journal", |row| journal::read(row).map(drop)),
    ("state_versions", |row| states::read(row).map(drop)),
    ("state_uploads", |row| state_uploads::read(row).map(drop)),
    ("configuration_versions", |row| configurations::read(row).map(drop)),
    ("deliveries", |row| follow_up::read(row).map(drop)),
    (Token::TABLE.name, |row| object_rows::read::<Token>(row).map(drop)),
    (TeamAccess::TABLE.name, |row| object_rows::read::<TeamAccess>(row).map(drop)),
    (TeamProjectAccess::TABLE.name, |row| object_rows::read::<TeamProjectAccess>(row).map(drop)),
];

/// The records that cannot be decoded. Requires the current schema.
pub(crate) async fn undecodable(db: &mut Db) -> Result<Vec<Error>, Error> {
    let mut found = Vec::from_iter(workspaces::all(db).await.err());
    for (table, decode) in TABLES {
        let mut rows = Statement::new(format!("SELECT * FROM {table}")).fetch(db);
        while let Some(row) = rows.try_next().await? {
            found.extend(decode(&row).err());
        }
    }
    Ok(found)
}

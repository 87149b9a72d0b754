//! The `backing` column of state and configuration versions.

use lifecycle::Backing;
use lifecycle::id::{ConfigurationVersionId, StateVersionId};

use super::blob_refs::{self, Holder};
use crate::Error;
use crate::db::{Db, Statement};

/// The version that owns the backing data.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BackingOwner {
    Configuration(ConfigurationVersionId),
    State(StateVersionId),
}

pub(crate) async fn set(db: &mut Db, of: BackingOwner, backing: Backing) -> Result<(), Error> {
    let (holder, id) = match of {
        BackingOwner::Configuration(id) => (Holder::ConfigurationVersion, id.to_string()),
        BackingOwner::State(id) => (Holder::StateVersion, id.to_string()),
    };
    let update = format!("UPDATE {} SET backing = $1 WHERE id = $2", holder.table());
    Statement::new(update).bind(backing.as_str()).bind(&id).execute(db).await?;
    blob_refs::refresh(db, holder, id.to_string()).await
}

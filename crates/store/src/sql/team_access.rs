//! The `team_workspace_access` and `team_project_access` tables.

use lifecycle::AccessLevel;
use lifecycle::id::{self, TeamId};

use super::read::Record;
use super::table::{Columns, Table, Value};
use crate::Error;
use crate::record::{Access, ObjectData, TeamAccess, TeamProjectAccess};

impl ObjectData for TeamAccess {
    type Kind = id::TeamAccess;
    const GRANTS: bool = true;
    const TABLE: Table<Self> = Table {
        name: "team_workspace_access",
        write: |_, grant| Ok(columns(grant.team, grant.access)),
        read: |record| Ok(Self { team: record.parse("team")?, access: access(record)? }),
    };
}

impl ObjectData for TeamProjectAccess {
    type Kind = id::TeamProjectAccess;
    const GRANTS: bool = true;
    const TABLE: Table<Self> = Table {
        name: "team_project_access",
        write: |_, grant| {
            let mut columns = columns(grant.team, grant.workspaces);
            columns.push(("project_level", Value::text(&grant.level)));
            columns.push(("project_rights", Value::Integer(Some(grant.project.into()))));
            Ok(columns)
        },
        read: |record| {
            Ok(Self {
                team: record.parse("team")?,
                level: record.get("project_level")?,
                project: record.count("project_rights")?,
                workspaces: access(record)?,
            })
        },
    };
}

fn columns(team: TeamId, access: Access) -> Columns {
    let (level, permissions) = match access {
        Access::Level(level) => (Some(level.as_str().to_owned()), None),
        Access::Custom(bits) => (None, Some(bits.into())),
    };
    vec![
        ("team", Value::text(team)),
        ("team_record", Value::Record(team.to_string())),
        ("workspace_level", Value::Text(level)),
        ("workspace_rights", Value::Integer(permissions)),
    ]
}

fn access(record: &Record<'_>) -> Result<Access, Error> {
    match record.get::<Option<&str>>("workspace_level")? {
        Some(_) => level(record, "workspace_level").map(Access::Level),
        None => record.count("workspace_rights").map(Access::Custom),
    }
}

/// Reads a fixed access level.
pub(super) fn level(record: &Record<'_>, column: &str) -> Result<AccessLevel, Error> {
    let name = record.get::<&str>(column)?;
    let level = AccessLevel::ALL.into_iter().find(|known| known.as_str() == name);
    level.ok_or_else(|| record.damaged(column, "it is not one of read, plan, write and admin"))
}

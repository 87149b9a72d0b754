//! SQL conditions that limit a query to the workspaces that a user may read.

use jiff::{SignedDuration, Timestamp};

use super::push_in;
use super::read::time;
use crate::db::Statement;
use crate::record::Visibility;

/// How long teams retain access to a removed workspace after its last run finishes.
const ACCESS_GRACE_PERIOD: SignedDuration = SignedDuration::from_hours(24);

/// Appends a condition that [`Workspace::access`](crate::Workspace::access) still applies to the workspace aliased `w`.
/// A removed workspace keeps it while it has resources, so that its team can destroy them, and then until they have seen the result.
pub(super) fn push_access_is_active(sql: &mut Statement, w: &str, now: Timestamp) {
    sql.push(format_args!(
        "({w}.removed_at IS NULL OR {w}.resources IS NOT NULL \
         OR EXISTS (SELECT 1 FROM runs u WHERE u.workspace = {w}.id AND u.final = 0) \
         OR EXISTS (SELECT 1 FROM runs u WHERE u.workspace = {w}.id AND u.final = 1 \
         AND u.state_changed_at >= {w}.removed_at AND u.state_changed_at >= ",
    ));
    sql.push_bind(time(now - ACCESS_GRACE_PERIOD)).push("))");
}

/// Appends `AND` and a condition that the workspace ID in `column` is visible, and not deleted. Nobody can read the runs of a
/// deleted workspace, although they remain until retention removes them.
pub(super) fn push_readable(sql: &mut Statement, visible: &Visibility, column: &str) {
    push_visible(sql, visible, " AND ", column);
    sql.push(format_args!(
        " AND NOT EXISTS (SELECT 1 FROM workspaces d WHERE d.id = {column} AND d.origin = 'api' AND d.removed_at IS NOT NULL)"
    ));
}

/// Appends a condition that the workspace ID in `column` is visible. Appends nothing for [`Visibility::All`].
pub(super) fn push_visible(sql: &mut Statement, visible: &Visibility, before: &str, column: &str) {
    if *visible == Visibility::All {
        return;
    }
    sql.push(before);
    match visible {
        Visibility::All => {}
        Visibility::Teams(teams) => {
            sql.push(column).push(
                " IN (SELECT v.id FROM workspace_access a JOIN workspaces v ON v.id = a.workspace WHERE a.team",
            );
            push_in(sql, teams);
            push_access_is_active(sql.push(" AND "), "v", Timestamp::now());
            sql.push(")");
        }
        Visibility::Any(any) => {
            // An empty list matches nothing.
            sql.push("(1 = 0");
            for one in any {
                if *one == Visibility::All {
                    sql.push(" OR 1 = 1");
                }
                push_visible(sql, one, " OR ", column);
            }
            sql.push(")");
        }
        Visibility::Every(every) => {
            sql.push("(1 = 1");
            every.iter().for_each(|one| push_visible(sql, one, " AND ", column));
            sql.push(")");
        }
        Visibility::Organization(organization) => {
            sql.push(column).push(" IN (SELECT v.id FROM workspaces v WHERE v.organization = ");
            sql.push_bind(organization.to_string()).push(")");
        }
        Visibility::Projects(projects) => {
            sql.push(column).push(" IN (SELECT v.id FROM workspaces v WHERE v.project");
            push_in(sql, projects);
            sql.push(")");
        }
        Visibility::Workspaces(workspaces) => push_in(sql.push(column), workspaces),
    }
}

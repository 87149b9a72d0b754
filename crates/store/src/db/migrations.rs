//! The schema's history. A change of the schema needs a migration with the same number in both lists.

use std::borrow::Cow;
use std::path::Path;

use sqlx::migrate::{MigrateError, Migration, MigrationType, Migrator};
use sqlx::{AssertSqlSafe, SqlSafeStr as _};

use crate::Error;

/// A version, a name and SQL.
type Step = (i64, &'static str, &'static str);

/// The SQLite migrations, in order. Never edit a released one.
pub(super) const SQLITE: [Step; 45] = [
    (1, "records", include_str!("../../migrations/0001_records.sql")),
    (2, "state keeper", include_str!("../../migrations/0002_state_keeper.sql")),
    (3, "state uploads", include_str!("../../migrations/0003_state_uploads.sql")),
    (4, "damaged runs", include_str!("../../migrations/0004_damaged_runs.sql")),
    (5, "commits", include_str!("../../migrations/0005_commits.sql")),
    (6, "retention", include_str!("../../migrations/0006_retention.sql")),
    (7, "configuration uploads", include_str!("../../migrations/0007_configuration_uploads.sql")),
    (8, "organizations", include_str!("../../migrations/0008_organizations.sql")),
    (9, "follow-up", include_str!("../../migrations/0009_follow_up.sql")),
    (10, "restored", include_str!("../../migrations/0010_restored.sql")),
    (11, "plan-only runs", include_str!("../../migrations/0011_plan_only_runs.sql")),
    (12, "backing", include_str!("../../migrations/0012_backing.sql")),
    (13, "state bindings", include_str!("../../migrations/0013_state_bindings.sql")),
    (14, "consent", include_str!("../../migrations/0014_consent.sql")),
    (15, "secrets", include_str!("../../migrations/0015_secrets.sql")),
    (16, "automation", include_str!("../../migrations/0016_automation.sql")),
    (17, "references", include_str!("../../migrations/0017_references.sql")),
    (18, "agents", include_str!("../../migrations/0018_agents.sql")),
    (19, "cluster", include_str!("../../migrations/0019_cluster.sql")),
    (20, "audit", include_str!("../../migrations/0020_audit.sql")),
    (21, "apply gate", include_str!("../../migrations/0021_apply_gate.sql")),
    (22, "workspace identity", include_str!("../../migrations/0022_workspace_identity.sql")),
    (23, "changes", include_str!("../../migrations/0023_changes.sql")),
    (24, "inventories", include_str!("../../migrations/0024_inventories.sql")),
    (25, "former secrets", include_str!("../../migrations/0025_former_secrets.sql")),
    (26, "workspace columns", include_str!("../../migrations/0026_workspace_columns.sql")),
    (27, "archive parts", include_str!("../../migrations/0027_archive_parts.sql")),
    (28, "resource changes", include_str!("../../migrations/0028_resource_changes.sql")),
    (29, "pauses", include_str!("../../migrations/0029_pauses.sql")),
    (30, "people", include_str!("../../migrations/0030_people.sql")),
    (31, "delivery events", include_str!("../../migrations/0031_delivery_events.sql")),
    (32, "upgrades", include_str!("../../migrations/0032_upgrades.sql")),
    (33, "flags", include_str!("../../migrations/0033_flags.sql")),
    (34, "trigger_messages", include_str!("../../migrations/0034_trigger_messages.sql")),
    (35, "waivers", include_str!("../../migrations/0035_waivers.sql")),
    (36, "audit facts", include_str!("../../migrations/0036_audit_facts.sql")),
    (37, "applies", include_str!("../../migrations/0037_applies.sql")),
    (38, "imports", include_str!("../../migrations/0038_imports.sql")),
    (39, "teams", include_str!("../../migrations/0039_teams.sql")),
    (40, "object keys", include_str!("../../migrations/0040_object_keys.sql")),
    (41, "location parts", include_str!("../../migrations/0041_location_parts.sql")),
    (42, "typed results", include_str!("../../migrations/0042_typed_results.sql")),
    (43, "uploaders", include_str!("../../migrations/0043_uploaders.sql")),
    (44, "pauses", include_str!("../../migrations/0044_pauses.sql")),
    (45, "version secrets", include_str!("../../migrations/0045_version_secrets.sql")),
];

/// Returns the latest schema version that this release supports.
pub(crate) fn newest_migration() -> i64 {
    SQLITE.last().map_or(0, |(version, ..)| *version)
}

/// The PostgreSQL migrations. The first creates the schema that SQLite has at the same version.
#[cfg(any(test, feature = "postgres"))]
pub(super) const POSTGRES: [Step; 28] = [
    (18, "schema", include_str!("../../migrations/postgres/0018_schema.sql")),
    (19, "cluster", include_str!("../../migrations/postgres/0019_cluster.sql")),
    (20, "audit", include_str!("../../migrations/postgres/0020_audit.sql")),
    (21, "apply gate", include_str!("../../migrations/postgres/0021_apply_gate.sql")),
    (22, "workspace identity", include_str!("../../migrations/postgres/0022_workspace_identity.sql")),
    (23, "changes", include_str!("../../migrations/postgres/0023_changes.sql")),
    (24, "inventories", include_str!("../../migrations/postgres/0024_inventories.sql")),
    (25, "former secrets", include_str!("../../migrations/postgres/0025_former_secrets.sql")),
    (26, "workspace columns", include_str!("../../migrations/postgres/0026_workspace_columns.sql")),
    (27, "archive parts", include_str!("../../migrations/postgres/0027_archive_parts.sql")),
    (28, "resource changes", include_str!("../../migrations/postgres/0028_resource_changes.sql")),
    (29, "pauses", include_str!("../../migrations/postgres/0029_pauses.sql")),
    (30, "people", include_str!("../../migrations/postgres/0030_people.sql")),
    (31, "delivery events", include_str!("../../migrations/postgres/0031_delivery_events.sql")),
    (32, "upgrades", include_str!("../../migrations/postgres/0032_upgrades.sql")),
    (33, "flags", include_str!("../../migrations/postgres/0033_flags.sql")),
    (34, "trigger_messages", include_str!("../../migrations/postgres/0034_trigger_messages.sql")),
    (35, "waivers", include_str!("../../migrations/postgres/0035_waivers.sql")),
    (36, "audit facts", include_str!("../../migrations/postgres/0036_audit_facts.sql")),
    (37, "applies", include_str!("../../migrations/postgres/0037_applies.sql")),
    (38, "imports", include_str!("../../migrations/postgres/0038_imports.sql")),
    (39, "teams", include_str!("../../migrations/postgres/0039_teams.sql")),
    (40, "object keys", include_str!("../../migrations/postgres/0040_object_keys.sql")),
    (41, "location parts", include_str!("../../migrations/postgres/0041_location_parts.sql")),
    (42, "typed results", include_str!("../../migrations/postgres/0042_typed_results.sql")),
    (43, "uploaders", include_str!("../../migrations/postgres/0043_uploaders.sql")),
    (44, "pauses", include_str!("../../migrations/postgres/0044_pauses.sql")),
    (45, "version secrets", include_str!("../../migrations/postgres/0045_version_secrets.sql")),
];

pub(super) fn migrator(steps: &[Step]) -> Migrator {
    let migration = |(version, name, text): &Step| {
        let text = AssertSqlSafe(*text).into_sql_str();
        Migration::new(*version, Cow::Borrowed(*name), MigrationType::Simple, text, false)
    };
    Migrator::with_migrations(steps.iter().map(migration).collect())
}

/// `database` names the database in messages.
pub(super) fn failure(error: MigrateError, database: &Path, convert: fn(sqlx::Error) -> Error) -> Error {
    match error {
        MigrateError::VersionMissing(migration) => {
            Error::NewerRelease { path: database.to_owned(), migration }
        }
        MigrateError::Execute(error) | MigrateError::ExecuteMigration(error, _) => convert(error),
        other => Error::damaged(database.display(), other),
    }
}

#[cfg(test)]
mod tests {
    use super::{POSTGRES, SQLITE};

    #[test]
    fn migration_lists_match_files() {
        for (folder, steps) in [("migrations", &SQLITE[..]), ("migrations/postgres", &POSTGRES[..])] {
            let files =
                std::fs::read_dir(std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)).unwrap();
            let mut files: Vec<_> =
                files.map(|file| file.unwrap().path()).filter(|path| path.is_file()).collect();
            files.sort();
            let there: Vec<String> =
                files.iter().map(|file| std::fs::read_to_string(file).unwrap()).collect();
            assert_eq!(there, steps.iter().map(|(_, _, text)| *text).collect::<Vec<_>>());
            assert!(steps.iter().zip(steps[0].0..).all(|((version, ..), place)| *version == place));
            assert_eq!(steps[steps.len() - 1].0, super::newest_migration());
        }
    }

    /// Existing databases refuse to open if a migration that they applied has changed.
    #[test]
    fn released_migrations_are_unchanged() {
        let released: Vec<&str> = include_str!("../../tests/migrations.sha256").lines().collect();
        let steps: Vec<_> = SQLITE.iter().chain(&POSTGRES).collect();
        assert_eq!(released.len(), steps.len(), "add the `sha256sum` line of each new migration");
        for (_, name, text) in steps {
            let digest = format!("{} ", crate::Digest::of(text.as_bytes()));
            assert!(
                released.iter().any(|line| line.starts_with(&digest)),
                "add a migration instead of editing `{name}`"
            );
        }
    }
}

-- Converts format 1 to the schema of migration 1. Migration 8 rebuilds `workspaces` with its constraints.
ALTER TABLE workspaces ADD COLUMN origin TEXT NOT NULL DEFAULT 'config-file';
ALTER TABLE workspaces ADD COLUMN settings TEXT;
ALTER TABLE workspaces ADD COLUMN current_run TEXT;
UPDATE workspaces SET current_run = coalesce(
    (SELECT id FROM runs WHERE workspace = workspaces.id AND holds = 1),
    (SELECT id FROM runs WHERE workspace = workspaces.id AND plan_only = 0 AND final = 1 ORDER BY seq DESC LIMIT 1),
    (SELECT id FROM runs WHERE workspace = workspaces.id AND plan_only = 0 AND final = 0 ORDER BY seq LIMIT 1)
);

CREATE TABLE workspace_access (
    team      TEXT NOT NULL,
    workspace TEXT NOT NULL REFERENCES workspaces (id),
    level     TEXT NOT NULL,
    PRIMARY KEY (team, workspace)
) STRICT, WITHOUT ROWID;
CREATE INDEX access_of_workspace ON workspace_access (workspace);
INSERT INTO workspace_access SELECT team.key, w.id, team.value FROM workspaces w, json_each(w.access) team;
ALTER TABLE workspaces DROP COLUMN access;

CREATE INDEX runs_counted ON runs (operation, created_at, workspace);

DELETE FROM _sqlx_migrations WHERE version > 1;

-- SQLite's migration explains the columns.
ALTER TABLE state_versions ADD COLUMN secrets TEXT COLLATE "C";
ALTER TABLE state_versions ADD COLUMN has_unknown_secrets BIGINT NOT NULL DEFAULT 0;

UPDATE state_versions SET has_unknown_secrets = 1
WHERE workspace IN (SELECT id FROM workspaces WHERE had_state_secrets = 1)
AND seq < (SELECT max(newer.seq) FROM state_versions newer WHERE newer.workspace = state_versions.workspace);

INSERT INTO upgrades_due SELECT 21 WHERE EXISTS (SELECT 1 FROM workspaces);

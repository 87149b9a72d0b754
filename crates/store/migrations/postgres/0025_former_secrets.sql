-- SQLite's migration explains the column.
ALTER TABLE workspaces ADD COLUMN had_state_secrets BIGINT NOT NULL DEFAULT 0;

UPDATE workspaces SET had_state_secrets = 1
WHERE state_secrets IS NOT NULL OR id IN (SELECT workspace FROM runs WHERE plan LIKE '%"masked-plan-json":"%');

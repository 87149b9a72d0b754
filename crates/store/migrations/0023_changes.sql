-- The push, pull request or command that the run belongs to.
ALTER TABLE runs ADD COLUMN change_id TEXT;

CREATE INDEX runs_of_change ON runs (change_id, workspace, seq) WHERE change_id IS NOT NULL;
CREATE INDEX removed_workspaces_by_source ON workspaces (made_of) WHERE removed_at IS NOT NULL;

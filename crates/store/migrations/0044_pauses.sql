-- Why a workspace is paused; see `lifecycle::pause::PauseReason`. Retention may delete the run.
CREATE TABLE pause_reasons (
    workspace TEXT NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    -- The oldest comes first.
    place INTEGER NOT NULL,
    reason_key TEXT NOT NULL,
    scope TEXT NOT NULL,
    by_user TEXT NOT NULL,
    at TEXT NOT NULL,
    sentence TEXT NOT NULL,
    run TEXT,
    change_id TEXT,
    origin TEXT,
    PRIMARY KEY (workspace, place)
) STRICT;

CREATE INDEX pause_reasons_by_scope ON pause_reasons (scope);

-- The upstream reasons that have reached a workspace.
CREATE TABLE pause_receipts (
    workspace TEXT NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    reason_key TEXT NOT NULL,
    PRIMARY KEY (workspace, reason_key)
) STRICT;

-- Step 20 makes the key, the scope and the sentence of each flag's kind and subject.
INSERT INTO pause_reasons (workspace, place, reason_key, scope, by_user, at, sentence, run, change_id)
SELECT workspace, place, kind, CASE WHEN reaches_downstream = 0 THEN 'workspace' ELSE 'downstream' END, by_user, at, subject, run, change_id
FROM flags;

DROP TABLE flags;

-- The import of a pull request's plan counts only for that pull request and its merge.
ALTER TABLE imports ADD COLUMN is_proposed INTEGER NOT NULL DEFAULT 0;

INSERT INTO upgrades_due SELECT 20 WHERE EXISTS (SELECT 1 FROM workspaces);

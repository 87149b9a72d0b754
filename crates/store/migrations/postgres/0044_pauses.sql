-- SQLite's migration explains the tables and the conversions.
CREATE TABLE pause_reasons (
    workspace TEXT COLLATE "C" NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    place BIGINT NOT NULL,
    reason_key TEXT COLLATE "C" NOT NULL,
    scope TEXT COLLATE "C" NOT NULL,
    by_user TEXT COLLATE "C" NOT NULL,
    at TEXT COLLATE "C" NOT NULL,
    sentence TEXT COLLATE "C" NOT NULL,
    run TEXT COLLATE "C",
    change_id TEXT COLLATE "C",
    origin TEXT COLLATE "C",
    PRIMARY KEY (workspace, place)
);

CREATE INDEX pause_reasons_by_scope ON pause_reasons (scope);

CREATE TABLE pause_receipts (
    workspace TEXT COLLATE "C" NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    reason_key TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (workspace, reason_key)
);

INSERT INTO pause_reasons (workspace, place, reason_key, scope, by_user, at, sentence, run, change_id)
SELECT workspace, place, kind, CASE WHEN reaches_downstream = 0 THEN 'workspace' ELSE 'downstream' END, by_user, at, subject, run, change_id
FROM flags;

DROP TABLE flags;

ALTER TABLE imports ADD COLUMN is_proposed BIGINT NOT NULL DEFAULT 0;

INSERT INTO upgrades_due SELECT 20 WHERE EXISTS (SELECT 1 FROM workspaces);

-- SQLite's migration explains the table.
CREATE TABLE resource_changes (
    workspace TEXT COLLATE "C" NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    run TEXT COLLATE "C" UNIQUE REFERENCES runs (id) ON DELETE CASCADE,
    state_version TEXT COLLATE "C" UNIQUE REFERENCES state_versions (id) ON DELETE CASCADE,
    at TEXT COLLATE "C" NOT NULL,
    changes TEXT COLLATE "C" NOT NULL,
    CHECK ((run IS NULL) <> (state_version IS NULL))
);

CREATE INDEX resource_changes_of_workspace ON resource_changes (workspace, at);

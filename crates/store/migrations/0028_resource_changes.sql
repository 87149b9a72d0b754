-- The history of resources: one row for each apply, and for each state version that no run wrote. It is derived from plans
-- and states, and holds no attribute values.
CREATE TABLE resource_changes (
    workspace TEXT NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    run TEXT UNIQUE REFERENCES runs (id) ON DELETE CASCADE,
    state_version TEXT UNIQUE REFERENCES state_versions (id) ON DELETE CASCADE,
    at TEXT NOT NULL,
    -- One line of JSON for each resource that changed.
    changes TEXT NOT NULL,
    CHECK ((run IS NULL) <> (state_version IS NULL))
) STRICT;

CREATE INDEX resource_changes_of_workspace ON resource_changes (workspace, at);

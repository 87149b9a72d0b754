-- See `lifecycle::evidence::Applied`. A row outlives its run and its workspace.
CREATE TABLE applies (
    id TEXT NOT NULL PRIMARY KEY,
    organization TEXT NOT NULL,
    workspace TEXT NOT NULL,
    name TEXT NOT NULL,
    -- Its start, a slash and its ID.
    place TEXT NOT NULL,
    data TEXT NOT NULL
) STRICT;

CREATE INDEX applies_in_order ON applies (organization, place, workspace);
CREATE INDEX applies_names ON applies (organization, workspace, name);

-- The periods in which applies may have no row. An empty `since` means that the start is unknown.
CREATE TABLE apply_gaps (
    since TEXT NOT NULL,
    until TEXT NOT NULL,
    why TEXT NOT NULL
) STRICT;

INSERT INTO upgrades_due SELECT 9 WHERE EXISTS (SELECT 1 FROM workspaces);

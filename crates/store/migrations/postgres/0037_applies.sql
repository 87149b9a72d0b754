-- See `lifecycle::evidence::Applied`. A row outlives its run and its workspace.
CREATE TABLE applies (
    id TEXT COLLATE "C" NOT NULL PRIMARY KEY,
    organization TEXT COLLATE "C" NOT NULL,
    workspace TEXT COLLATE "C" NOT NULL,
    name TEXT COLLATE "C" NOT NULL,
    -- Its start, a slash and its ID.
    place TEXT COLLATE "C" NOT NULL,
    data TEXT COLLATE "C" NOT NULL
);

CREATE INDEX applies_in_order ON applies (organization, place, workspace);
CREATE INDEX applies_names ON applies (organization, workspace, name);

-- The periods in which applies may have no row. An empty `since` means that the start is unknown.
CREATE TABLE apply_gaps (
    since TEXT COLLATE "C" NOT NULL,
    until TEXT COLLATE "C" NOT NULL,
    why TEXT COLLATE "C" NOT NULL
);

INSERT INTO upgrades_due SELECT 9 WHERE EXISTS (SELECT 1 FROM workspaces);

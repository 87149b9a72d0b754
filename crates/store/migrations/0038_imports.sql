-- The real objects that plans import; see `lifecycle::claims`. A row outlasts its run.
CREATE TABLE imports (
    run TEXT PRIMARY KEY,
    workspace TEXT NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    at TEXT NOT NULL,
    -- A JSON list of the objects' keys, which are digests.
    objects TEXT NOT NULL
) STRICT;

CREATE INDEX imports_by_time ON imports (at);

-- One line for the key of each real object.
ALTER TABLE inventories ADD COLUMN objects TEXT NOT NULL DEFAULT '';

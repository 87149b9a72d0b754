-- What `signalbox search` reads. It is derived from states and plans, and holds no attribute values.
CREATE TABLE inventories (
    workspace TEXT PRIMARY KEY REFERENCES workspaces (id) ON DELETE CASCADE,
    -- The IDs of the state version and the runs that it was derived from.
    stamp TEXT NOT NULL,
    -- One line for each engine, provider and module.
    components TEXT NOT NULL,
    -- One line for each resource address.
    resources TEXT NOT NULL
) STRICT;

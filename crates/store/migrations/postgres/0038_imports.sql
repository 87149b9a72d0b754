-- SQLite's migration explains the table and the column.
CREATE TABLE imports (
    run TEXT COLLATE "C" PRIMARY KEY,
    workspace TEXT COLLATE "C" NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    at TEXT COLLATE "C" NOT NULL,
    objects TEXT COLLATE "C" NOT NULL
);

CREATE INDEX imports_by_time ON imports (at);

ALTER TABLE inventories ADD COLUMN objects TEXT COLLATE "C" NOT NULL DEFAULT '';

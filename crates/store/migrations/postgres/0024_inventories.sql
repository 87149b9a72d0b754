-- SQLite's migration explains the table.
CREATE TABLE inventories (
    workspace TEXT COLLATE "C" PRIMARY KEY REFERENCES workspaces (id) ON DELETE CASCADE,
    stamp TEXT COLLATE "C" NOT NULL,
    components TEXT COLLATE "C" NOT NULL,
    resources TEXT COLLATE "C" NOT NULL
);

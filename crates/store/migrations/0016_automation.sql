-- The progress of the git workflow, schedules and drift detection. `kind` names the Rust type of `data`, which is JSON.
-- `owner` is a workspace's ID or a repository's key.
CREATE TABLE tracked (
    kind  TEXT NOT NULL,
    owner TEXT NOT NULL,
    name  TEXT NOT NULL,
    data  TEXT NOT NULL,
    PRIMARY KEY (kind, owner, name)
) STRICT, WITHOUT ROWID;

-- Where the commit came from, as JSON, if it was pinned when its run was queued.
ALTER TABLE configuration_versions ADD COLUMN commit_pinned TEXT;

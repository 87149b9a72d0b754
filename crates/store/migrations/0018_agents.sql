-- `pool` is an agent pool in `objects` or in the config file. `description` is what the agent says of itself, as JSON.
CREATE TABLE agents (
    id          TEXT PRIMARY KEY,
    pool        TEXT NOT NULL,
    description TEXT NOT NULL,
    last_seen   TEXT NOT NULL
) STRICT;

-- The plans and applies that agents execute. `result` is JSON.
CREATE TABLE jobs (
    run         TEXT NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
    stage       TEXT NOT NULL,
    pool        TEXT NOT NULL,
    state       TEXT NOT NULL,
    epoch       INTEGER NOT NULL,
    agent       TEXT,
    lease_until TEXT,
    site        TEXT,
    log_start   INTEGER,
    result      TEXT,
    PRIMARY KEY (run, stage)
) STRICT;

CREATE INDEX open_jobs ON jobs (pool) WHERE state IN ('offered', 'claimed', 'started');

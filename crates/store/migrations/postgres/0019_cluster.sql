-- The leader's lease. The row exists if the installation is a cluster.
CREATE TABLE cluster (
    only_row     BOOLEAN PRIMARY KEY DEFAULT true CHECK (only_row),
    -- the process that holds the lease, and where other daemons reach it
    holder       TEXT,
    address      TEXT,
    -- counts the changes of this row
    renewals     BIGINT NOT NULL DEFAULT 0,
    -- the digest of the leader's config files, and since when it is in use, in Unix milliseconds
    config       TEXT,
    config_since BIGINT NOT NULL DEFAULT 0,
    CHECK ((holder IS NULL) = (address IS NULL))
);

-- The files that the next leader needs to continue a run. They are stored before the run is.
CREATE TABLE run_files (
    run    TEXT NOT NULL,
    name   TEXT NOT NULL,
    digest TEXT NOT NULL,
    PRIMARY KEY (run, name)
);

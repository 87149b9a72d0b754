-- The requirements that users have lifted for a run; see `store::Waived`.
CREATE TABLE waivers (
    run TEXT COLLATE "C" NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
    requirement TEXT COLLATE "C" NOT NULL,
    by_user TEXT COLLATE "C" NOT NULL,
    at TEXT COLLATE "C" NOT NULL
);

CREATE INDEX waivers_of_run ON waivers (run);

INSERT INTO upgrades_due SELECT 7 WHERE EXISTS (SELECT 1 FROM runs);

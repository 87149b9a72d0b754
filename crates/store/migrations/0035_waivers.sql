-- The requirements that users have lifted for a run; see `store::Waived`.
CREATE TABLE waivers (
    run TEXT NOT NULL REFERENCES runs (id) ON DELETE CASCADE,
    requirement TEXT NOT NULL,
    by_user TEXT NOT NULL,
    at TEXT NOT NULL
) STRICT;

CREATE INDEX waivers_of_run ON waivers (run);

INSERT INTO upgrades_due SELECT 7 WHERE EXISTS (SELECT 1 FROM runs);

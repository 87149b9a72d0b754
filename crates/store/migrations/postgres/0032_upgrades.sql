-- SQLite's migration explains the table. PostgreSQL never had the values of run variables, so it needs no step 3.
CREATE TABLE upgrades_due (step BIGINT PRIMARY KEY);

INSERT INTO upgrades_due SELECT 1 WHERE EXISTS (SELECT 1 FROM runs);
INSERT INTO upgrades_due SELECT 2 WHERE EXISTS (SELECT 1 FROM runs);
INSERT INTO upgrades_due SELECT 4 WHERE EXISTS (SELECT 1 FROM workspaces);

-- The numbers of the steps in `store::upgrade` that this database still needs. A step deletes its row when it is done.
CREATE TABLE upgrades_due (step INTEGER PRIMARY KEY);

INSERT INTO upgrades_due SELECT 1 WHERE EXISTS (SELECT 1 FROM runs);
INSERT INTO upgrades_due SELECT 2 WHERE EXISTS (SELECT 1 FROM runs);
INSERT INTO upgrades_due SELECT 3 WHERE EXISTS (SELECT 1 FROM runs_with_plaintext);
INSERT INTO upgrades_due SELECT 4 WHERE EXISTS (SELECT 1 FROM workspaces);

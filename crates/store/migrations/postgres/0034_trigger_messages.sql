-- The message of a triggered run named the upstream workspace, which its readers may not be allowed to know.
INSERT INTO upgrades_due SELECT 6 WHERE EXISTS (SELECT 1 FROM runs);

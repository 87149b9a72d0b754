-- Only a note names the user who uploaded an apply's code. Step 9 may have yet to write it.
INSERT INTO upgrades_due SELECT 19 WHERE EXISTS (SELECT 1 FROM applies) OR EXISTS (SELECT 1 FROM runs);

-- A run's error is a sentence, and its plan has no `facts`.
INSERT INTO upgrades_due SELECT 16 WHERE EXISTS (SELECT 1 FROM runs);
-- The note of a decision is one sentence.
INSERT INTO upgrades_due SELECT 17 WHERE EXISTS (SELECT 1 FROM runs);
-- A status may have `is_unrefreshed`.
INSERT INTO upgrades_due SELECT 18 WHERE EXISTS (SELECT 1 FROM tracked);

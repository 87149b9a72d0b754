-- The parts of a backend location, as JSON. Until step 12 has run, it holds a description.
ALTER TABLE workspaces RENAME COLUMN backend_description TO backend_parts;
INSERT INTO upgrades_due SELECT 12 WHERE EXISTS (SELECT 1 FROM workspaces);

-- The checksums of the configuration may have no header, and the users may not be recorded.
INSERT INTO upgrades_due SELECT 13 WHERE EXISTS (SELECT 1 FROM audit_baseline);
INSERT INTO upgrades_due SELECT 14 WHERE NOT EXISTS (SELECT 1 FROM tracked WHERE kind = 'person')
    AND (EXISTS (SELECT 1 FROM workspaces) OR EXISTS (SELECT 1 FROM tokens) OR EXISTS (SELECT 1 FROM links));

-- A fingerprint may be that of a source as it was written.
INSERT INTO upgrades_due SELECT 15 WHERE EXISTS (SELECT 1 FROM workspaces);

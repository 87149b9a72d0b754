-- `lifecycle::baseline::Baseline`, as JSON.
ALTER TABLE workspaces ADD COLUMN baseline TEXT;

-- An existing state is assumed to belong to the source of the last run, and an external one to have resources.
UPDATE workspaces
SET baseline = '{"fingerprints":{"source":' || coalesce('"' || made_of || '"', 'null') || '},"state":{"has_resources":'
    || CASE WHEN backend_fingerprint IS NULL THEN 'false' ELSE 'true' END || '}}'
WHERE backend_fingerprint IS NOT NULL OR EXISTS (SELECT 1 FROM state_versions WHERE workspace = workspaces.id);

-- Why an unfinished run makes no progress, as JSON.
ALTER TABLE runs ADD COLUMN stall TEXT;

-- The random ID of the one execution that the current claim was allowed to launch.
ALTER TABLE jobs ADD COLUMN execution TEXT;

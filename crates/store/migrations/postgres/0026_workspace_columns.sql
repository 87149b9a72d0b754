-- SQLite's migration explains the columns.
ALTER TABLE workspaces
    ADD COLUMN global_remote_state BIGINT NOT NULL DEFAULT 0,
    ADD COLUMN project_remote_state BIGINT NOT NULL DEFAULT 0,
    ADD COLUMN automated BIGINT NOT NULL DEFAULT 0,
    ADD COLUMN ssh_key TEXT COLLATE "C";

-- Returns null for damaged JSON. NUL is valid in settings, but not in JSONB.
CREATE FUNCTION parse_settings(document TEXT) RETURNS JSONB LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN CAST(replace(document, E'\\u0000', E'\\u0001') AS JSONB);
EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
    RETURN NULL;
END $$;

UPDATE workspaces SET (global_remote_state, project_remote_state, automated, ssh_key) = (
    SELECT
        CASE WHEN s -> 'global-remote-state' = 'true' THEN 1 ELSE 0 END,
        CASE WHEN s -> 'project-remote-state' = 'true' THEN 1 ELSE 0 END,
        CASE WHEN jsonb_typeof(s -> 'vcs-repo') = 'object' OR s -> 'assessments-enabled' = 'true' THEN 1 ELSE 0 END,
        CASE WHEN jsonb_typeof(s -> 'ssh-key') = 'string' THEN s ->> 'ssh-key' END
    FROM parse_settings(settings) AS s
) WHERE settings IS NOT NULL;

DROP FUNCTION parse_settings;

-- Copies of the settings that queries filter by. The store writes them together with `settings`.
ALTER TABLE workspaces ADD COLUMN global_remote_state INTEGER NOT NULL DEFAULT 0;
ALTER TABLE workspaces ADD COLUMN project_remote_state INTEGER NOT NULL DEFAULT 0;
-- Whether the workspace has a repository or drift detection.
ALTER TABLE workspaces ADD COLUMN automated INTEGER NOT NULL DEFAULT 0;
ALTER TABLE workspaces ADD COLUMN ssh_key TEXT;

-- Damaged settings keep the defaults, which share no state.
UPDATE workspaces SET
    global_remote_state = json_type(settings, '$.global-remote-state') IS 'true',
    project_remote_state = json_type(settings, '$.project-remote-state') IS 'true',
    automated = json_type(settings, '$.vcs-repo') IS 'object' OR json_type(settings, '$.assessments-enabled') IS 'true',
    ssh_key = CASE json_type(settings, '$.ssh-key') WHEN 'text' THEN settings ->> '$.ssh-key' END
WHERE json_valid(settings);

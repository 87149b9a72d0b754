-- The `renamed_from` that the workspace already satisfies, so that a rename happens once. '*' means unknown.
ALTER TABLE workspaces ADD COLUMN renamed_from TEXT;
-- Why its block in the config file cannot take effect. Its runs are held while this is set.
ALTER TABLE workspaces ADD COLUMN conflict TEXT;
-- Of a removed or held workspace: what it still manages, as JSON, and a summary of the records that this was derived from.
ALTER TABLE workspaces ADD COLUMN resources TEXT;
ALTER TABLE workspaces ADD COLUMN resources_stamp TEXT;
-- The blob with the settings of its last run, without secrets, for a destroy run after its block is removed.
ALTER TABLE workspaces ADD COLUMN last_settings TEXT;

UPDATE workspaces SET renamed_from = '*' WHERE origin = 'config-file';

CREATE INDEX workspaces_removed_or_held ON workspaces (name) WHERE resources_stamp IS NOT NULL;

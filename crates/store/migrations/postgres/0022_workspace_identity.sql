-- SQLite's migration explains the columns.
ALTER TABLE workspaces ADD COLUMN renamed_from TEXT COLLATE "C";
ALTER TABLE workspaces ADD COLUMN conflict TEXT COLLATE "C";
ALTER TABLE workspaces ADD COLUMN resources TEXT COLLATE "C";
ALTER TABLE workspaces ADD COLUMN resources_stamp TEXT COLLATE "C";
ALTER TABLE workspaces ADD COLUMN last_settings TEXT COLLATE "C";

UPDATE workspaces SET renamed_from = '*' WHERE origin = 'config-file';

CREATE INDEX workspaces_removed_or_held ON workspaces (name) WHERE resources_stamp IS NOT NULL;

-- Tokens and team access move from `objects` to their own tables. The config file defines an organization, teams and
-- agent pools that have no row, so each `*_record` column repeats an ID only if `objects` has it.

CREATE TABLE tokens (
    seq           INTEGER PRIMARY KEY AUTOINCREMENT,
    id            TEXT NOT NULL UNIQUE,
    organization  TEXT NOT NULL,
    -- the ID of a team, an organization or an agent pool, or 'users'
    parent        TEXT NOT NULL,
    parent_record TEXT REFERENCES objects (id) ON DELETE CASCADE,
    -- the SHA-256 of the secret
    digest        TEXT NOT NULL UNIQUE,
    principal     TEXT NOT NULL,
    description   TEXT NOT NULL,
    created_by    TEXT NOT NULL,
    expires_at    TEXT,
    created_at    TEXT NOT NULL,
    updated_at    TEXT NOT NULL
) STRICT;

CREATE INDEX tokens_by_parent_record ON tokens (parent_record);

CREATE TABLE team_workspace_access (
    seq              INTEGER PRIMARY KEY AUTOINCREMENT,
    id               TEXT NOT NULL UNIQUE,
    organization     TEXT NOT NULL,
    parent           TEXT NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    team             TEXT NOT NULL,
    team_record      TEXT REFERENCES objects (id) ON DELETE CASCADE,
    -- either a fixed level, or the bits of custom permissions
    workspace_level  TEXT,
    workspace_rights INTEGER,
    created_at       TEXT NOT NULL,
    updated_at       TEXT NOT NULL,
    UNIQUE (parent, team),
    CHECK ((workspace_level IS NULL) <> (workspace_rights IS NULL))
) STRICT;

CREATE INDEX team_workspace_access_by_team ON team_workspace_access (team_record);

CREATE TABLE team_project_access (
    seq              INTEGER PRIMARY KEY AUTOINCREMENT,
    id               TEXT NOT NULL UNIQUE,
    organization     TEXT NOT NULL,
    parent           TEXT NOT NULL REFERENCES objects (id) ON DELETE CASCADE,
    team             TEXT NOT NULL,
    team_record      TEXT REFERENCES objects (id) ON DELETE CASCADE,
    project_level    TEXT NOT NULL,
    project_rights   INTEGER NOT NULL,
    workspace_level  TEXT,
    workspace_rights INTEGER,
    created_at       TEXT NOT NULL,
    updated_at       TEXT NOT NULL,
    UNIQUE (parent, team),
    CHECK ((workspace_level IS NULL) <> (workspace_rights IS NULL))
) STRICT;

CREATE INDEX team_project_access_by_team ON team_project_access (team_record);

-- A row that is damaged, has lost its parent, or was superseded by a later duplicate granted nothing. It stays in
-- `objects`, where it still grants nothing.
CREATE TABLE moving AS
SELECT seq, id, kind, organization, parent, data, created_at, updated_at FROM objects
WHERE kind IN ('at-', 'tws-', 'tprj-') AND json_valid(data);

INSERT OR REPLACE INTO tokens (
    seq, id, organization, parent, parent_record, digest, principal, description, created_by, expires_at, created_at,
    updated_at)
SELECT
    seq, id, organization, parent, (SELECT o.id FROM objects o WHERE o.id = m.parent), data ->> 'digest', data ->> 'who',
    data ->> 'description', data ->> 'created-by',
    -- padded to the width of all other times
    CASE WHEN expiry GLOB '????-??-??T??:??:??Z' OR expiry GLOB '????-??-??T??:??:??.*Z'
        THEN substr(expiry, 1, 19) || '.' || substr(rtrim(substr(expiry, 21), 'Z') || '000000000', 1, 9) || 'Z'
        ELSE expiry END,
    created_at, updated_at
FROM (SELECT *, data ->> 'expires-at' AS expiry FROM moving) m
WHERE kind = 'at-' AND json_type(data, '$.digest') = 'text' AND json_type(data, '$.who') = 'text'
    AND json_type(data, '$.description') = 'text' AND json_type(data, '$.created-by') = 'text'
ORDER BY seq;

INSERT OR REPLACE INTO team_workspace_access (
    seq, id, organization, parent, team, team_record, workspace_level, workspace_rights, created_at, updated_at)
SELECT
    seq, id, organization, parent, data ->> 'team', (SELECT o.id FROM objects o WHERE o.id = m.data ->> 'team'),
    data ->> '$.access.level', data ->> '$.access.custom', created_at, updated_at
FROM moving m
WHERE kind = 'tws-' AND parent IN (SELECT id FROM workspaces) AND json_type(data, '$.team') = 'text'
    AND (json_type(data, '$.access.level') = 'text' AND json_type(data, '$.access.custom') IS NULL
        OR json_type(data, '$.access.level') IS NULL AND data ->> '$.access.custom' BETWEEN 0 AND 4294967295
            AND json_type(data, '$.access.custom') = 'integer')
ORDER BY seq;

INSERT OR REPLACE INTO team_project_access (
    seq, id, organization, parent, team, team_record, project_level, project_rights, workspace_level, workspace_rights,
    created_at, updated_at)
SELECT
    seq, id, organization, parent, data ->> 'team', (SELECT o.id FROM objects o WHERE o.id = m.data ->> 'team'),
    data ->> 'level', data ->> 'project', data ->> '$.workspaces.level', data ->> '$.workspaces.custom', created_at,
    updated_at
FROM moving m
WHERE kind = 'tprj-' AND parent IN (SELECT id FROM objects WHERE kind = 'prj-') AND json_type(data, '$.team') = 'text'
    AND json_type(data, '$.level') = 'text'
    AND json_type(data, '$.project') = 'integer' AND data ->> 'project' BETWEEN 0 AND 4294967295
    AND (json_type(data, '$.workspaces.level') = 'text' AND json_type(data, '$.workspaces.custom') IS NULL
        OR json_type(data, '$.workspaces.level') IS NULL AND data ->> '$.workspaces.custom' BETWEEN 0 AND 4294967295
            AND json_type(data, '$.workspaces.custom') = 'integer')
ORDER BY seq;

DELETE FROM objects WHERE id IN (
    SELECT id FROM tokens UNION ALL SELECT id FROM team_workspace_access UNION ALL SELECT id FROM team_project_access);
DROP TABLE moving;

-- The blobs that each record keeps. Exactly one column besides `digest` is set. The store adds the references of
-- existing records before it collects any blob.
CREATE TABLE blob_refs (
    digest                TEXT NOT NULL,
    workspace             TEXT REFERENCES workspaces (id) ON DELETE CASCADE,
    state_version         TEXT REFERENCES state_versions (id) ON DELETE CASCADE,
    state_upload          TEXT REFERENCES state_uploads (id) ON DELETE CASCADE,
    configuration_version TEXT REFERENCES configuration_versions (id) ON DELETE CASCADE,
    run                   TEXT REFERENCES runs (id) ON DELETE CASCADE,
    journal_entry         TEXT REFERENCES journal (id) ON DELETE CASCADE,
    object                TEXT REFERENCES objects (id) ON DELETE CASCADE
) STRICT;

CREATE INDEX blob_refs_of_workspace ON blob_refs (workspace) WHERE workspace IS NOT NULL;
CREATE INDEX blob_refs_of_state_version ON blob_refs (state_version) WHERE state_version IS NOT NULL;
CREATE INDEX blob_refs_of_state_upload ON blob_refs (state_upload) WHERE state_upload IS NOT NULL;
CREATE INDEX blob_refs_of_configuration_version ON blob_refs (configuration_version)
    WHERE configuration_version IS NOT NULL;
CREATE INDEX blob_refs_of_run ON blob_refs (run) WHERE run IS NOT NULL;
CREATE INDEX blob_refs_of_journal_entry ON blob_refs (journal_entry) WHERE journal_entry IS NOT NULL;
CREATE INDEX blob_refs_of_object ON blob_refs (object) WHERE object IS NOT NULL;

-- Tag names and tag bindings are separate sets. A name has an empty value, and only workspaces have names.
CREATE TABLE tags_with_kind (
    owner TEXT NOT NULL,
    key   TEXT NOT NULL,
    kind  TEXT NOT NULL CHECK (kind IN ('name', 'binding')),
    value TEXT NOT NULL,
    PRIMARY KEY (owner, key, kind)
) STRICT, WITHOUT ROWID;

INSERT INTO tags_with_kind (owner, key, kind, value)
SELECT owner, key, CASE WHEN value = '' AND owner LIKE 'ws-%' THEN 'name' ELSE 'binding' END, value FROM tags;
DROP TABLE tags;
ALTER TABLE tags_with_kind RENAME TO tags;

CREATE INDEX tags_by_key ON tags (key, value);

-- SQLite's migration explains the table and the conversions.
CREATE TABLE flags (
    workspace TEXT COLLATE "C" NOT NULL REFERENCES workspaces (id) ON DELETE CASCADE,
    place BIGINT NOT NULL,
    kind TEXT COLLATE "C" NOT NULL,
    by_user TEXT COLLATE "C" NOT NULL,
    at TEXT COLLATE "C" NOT NULL,
    run TEXT COLLATE "C",
    change_id TEXT COLLATE "C",
    subject TEXT COLLATE "C" NOT NULL,
    seq BIGINT NOT NULL,
    reaches_downstream BIGINT NOT NULL,
    is_in_effect BIGINT NOT NULL,
    PRIMARY KEY (workspace, place)
);

CREATE INDEX runs_undos ON runs (seq) WHERE options LIKE '%"undoes":{%';

INSERT INTO flags SELECT id, 0, 'restored', 'signalbox', restored_at, NULL, NULL, '', 0, 0, 0
FROM workspaces WHERE restored_at IS NOT NULL;

INSERT INTO flags
SELECT h.id, 1, replace(h.name, '_', '-'), coalesce(r.created_by, s.created_by, 'an unknown user'),
    coalesce(r.state_changed_at, s.created_at, h.updated_at), CASE WHEN h.name <> 'state_replaced' THEN h.subject END, r.change_id,
    CASE WHEN h.name = 'state_replaced' THEN h.subject ELSE '' END, 0, 0, 0
FROM (
    SELECT w.id, w.updated_at, k.name,
        substr(w.baseline, strpos(w.baseline, '"open_hazard":{"' || k.name) + length(k.name) + 19, k.size) AS subject
    FROM workspaces w JOIN (
        SELECT 'incomplete_apply' AS name, 20 AS size UNION ALL SELECT 'partial_change', 20
        UNION ALL SELECT 'state_edited', 20 UNION ALL SELECT 'state_replaced', 19
    ) k ON strpos(w.baseline, '"open_hazard":{"' || k.name) > 0
) h LEFT JOIN runs r ON r.id = h.subject LEFT JOIN state_versions s ON s.id = h.subject;

INSERT INTO flags
SELECT w.id, 2,
    CASE WHEN w.pause_cause = 'older-code' THEN 'older-code' WHEN w.pause_cause <> 'change-discarded' THEN 'stopped'
        WHEN EXISTS (SELECT 1 FROM runs u WHERE u.workspace = w.id AND u.options LIKE '%"undoes":{"run":"' || w.pause_run || '"%')
        THEN 'undone' ELSE 'change-stopped' END,
    w.paused_by, w.paused_at, w.pause_run, r.change_id, '', w.pause_seq,
    CASE WHEN w.pause_cause = 'stopped' AND r.created_by = w.paused_by THEN 0 ELSE 1 END,
    CASE WHEN w.pause_cause <> 'older-code' AND r.state = 'applied' THEN 1 ELSE 0 END
FROM workspaces w LEFT JOIN runs r ON r.id = w.pause_run WHERE w.paused_by IS NOT NULL;

INSERT INTO flags
SELECT v.workspace, 3, 'variables', v.created_by, v.state_changed_at, v.id, v.change_id,
    replace(substr(v.names, 1, strpos(v.names, '"]') - 1), '","', ' '), v.seq, 0, 0
FROM (
    SELECT r.workspace, r.id, r.seq, r.created_by, r.state_changed_at, r.change_id,
        substr(r.options, strpos(r.options, '"variable-names":["') + 19) AS names
    FROM workspaces w JOIN runs r ON r.id = substr(w.baseline, strpos(w.baseline, '"last_apply":"') + 14, 20)
    WHERE r.operation IN ('plan_and_apply', 'empty_apply', 'save_plan') AND r.options LIKE '%"variable-names":["%"]%'
        AND r.options NOT LIKE '%"undoes":{%' AND r.plan NOT LIKE '%"is_new_upload":true%'
        AND NOT EXISTS (
            SELECT 1 FROM runs n WHERE n.workspace = r.workspace AND n.seq > r.seq AND n.state = 'no-changes'
                AND n.operation = 'plan_and_apply' AND n.options NOT LIKE '%"variable-names":["%'
                AND n.options NOT LIKE '%"target-addrs":["%'
        )
) v;

ALTER TABLE workspaces DROP COLUMN restored_at;
ALTER TABLE workspaces DROP COLUMN paused_by;
ALTER TABLE workspaces DROP COLUMN paused_at;
ALTER TABLE workspaces DROP COLUMN pause_cause;
ALTER TABLE workspaces DROP COLUMN pause_run;
ALTER TABLE workspaces DROP COLUMN pause_seq;

UPDATE workspaces SET settings = replace(settings, '"confirm-first-plan":false', '"confirm-first-plan":null')
WHERE settings LIKE '%"confirm-first-plan":false%';

INSERT INTO upgrades_due SELECT 5 WHERE EXISTS (SELECT 1 FROM runs);

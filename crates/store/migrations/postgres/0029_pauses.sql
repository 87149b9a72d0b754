-- SQLite's migration explains the columns.
ALTER TABLE workspaces
    ADD COLUMN paused_by TEXT COLLATE "C",
    ADD COLUMN paused_at TEXT COLLATE "C",
    ADD COLUMN pause_cause TEXT COLLATE "C",
    ADD COLUMN pause_run TEXT COLLATE "C",
    ADD COLUMN pause_seq BIGINT;

-- A rejection becomes a pause, unless a later plan of the whole configuration has succeeded and closed it.
UPDATE workspaces SET (paused_by, paused_at, pause_run, pause_seq) = (
    SELECT j.by_user, j.at, r.id, r.seq FROM runs r JOIN journal j ON j.run = r.id
    WHERE r.workspace = workspaces.id AND r.operation IN ('plan_and_apply', 'empty_apply', 'save_plan')
        AND j.by_user IS NOT NULL
        AND (j.to_state LIKE 'discarded:%' OR j.to_state LIKE 'canceled:%' OR j.to_state LIKE '%:canceling')
    ORDER BY r.seq DESC, j.seq LIMIT 1
);
UPDATE workspaces SET pause_cause = 'stopped'
WHERE baseline LIKE '%"has_open_rejection":true%' OR baseline LIKE '%"has_unplaced_rejection":true%'
    OR pause_seq IS NOT NULL AND NOT EXISTS (
        SELECT 1 FROM runs r
        WHERE r.workspace = workspaces.id AND r.seq >= workspaces.pause_seq AND r.state IN ('applied', 'no-changes')
            AND r.operation IN ('plan_and_apply', 'empty_apply', 'save_plan')
            AND r.options NOT LIKE '%"target-addrs":["%' AND r.options NOT LIKE '%"exclude-addrs":["%'
            AND r.options NOT LIKE '%"was-outdated":true%'
    );
UPDATE workspaces SET paused_by = NULL, paused_at = NULL, pause_run = NULL, pause_seq = NULL WHERE pause_cause IS NULL;
UPDATE workspaces SET paused_by = 'an unknown user', paused_at = updated_at, pause_seq = 0
WHERE pause_cause IS NOT NULL AND paused_by IS NULL;

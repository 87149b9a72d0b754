-- The tokens and the sign-in that a token descends from, as JSON. Null for a token of an earlier release.
ALTER TABLE tokens ADD COLUMN made_with TEXT;

-- When a removed user's name passes to someone else, the history gets a label for the earlier user, such as
-- "sam (removed 2027-01-04)". A record of the kind `relabeling` permits that, and exists only inside its transaction.
DROP TRIGGER final_run_never_changes;
CREATE TRIGGER final_run_never_changes
BEFORE UPDATE ON runs WHEN OLD.final = 1 AND OLD.id NOT IN (SELECT id FROM runs_with_plaintext)
    AND NOT EXISTS (SELECT 1 FROM tracked WHERE kind = 'relabeling')
BEGIN
    SELECT RAISE(ABORT, 'a final run never changes');
END;

DROP TRIGGER journal_is_only_written;
CREATE TRIGGER journal_is_only_written BEFORE UPDATE ON journal
WHEN NOT EXISTS (SELECT 1 FROM tracked WHERE kind = 'relabeling')
BEGIN
    SELECT RAISE(ABORT, 'the journal never changes');
END;

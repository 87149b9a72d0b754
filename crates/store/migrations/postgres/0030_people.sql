-- SQLite's migration explains the column and the triggers.
ALTER TABLE tokens ADD COLUMN made_with TEXT COLLATE "C";

CREATE FUNCTION refuse_unless_relabeling() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NOT EXISTS (SELECT 1 FROM tracked WHERE kind = 'relabeling') THEN
        RAISE EXCEPTION '%', TG_ARGV[0];
    END IF;
    RETURN NEW;
END $$;

DROP TRIGGER final_run_never_changes ON runs;
CREATE TRIGGER final_run_never_changes BEFORE UPDATE ON runs
FOR EACH ROW WHEN (OLD.final = 1) EXECUTE FUNCTION refuse_unless_relabeling('a final run never changes');

DROP TRIGGER journal_is_only_written ON journal;
CREATE TRIGGER journal_is_only_written BEFORE UPDATE ON journal
FOR EACH ROW EXECUTE FUNCTION refuse_unless_relabeling('the journal never changes');

-- `event` is JSON. It names other records without referring to them, so that it outlives them.
CREATE TABLE audit_log (
    seq   INTEGER PRIMARY KEY AUTOINCREMENT,
    at    TEXT NOT NULL,
    event TEXT NOT NULL
) STRICT;

CREATE INDEX audit_log_by_time ON audit_log (at);

CREATE TRIGGER audit_log_is_only_written BEFORE UPDATE ON audit_log
BEGIN
    SELECT RAISE(ABORT, 'the audit log never changes');
END;

-- One row: the config file as the audit log last saw it, without secrets.
CREATE TABLE audit_baseline (
    id       TEXT PRIMARY KEY,
    settings TEXT NOT NULL
) STRICT;

-- Entries lacked facts that their sentences looked up when they were read.
INSERT INTO upgrades_due SELECT 8 WHERE EXISTS (SELECT 1 FROM audit_log);

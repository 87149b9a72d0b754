-- No plan had recorded the values of its project's team, and only tokens had a last use.
INSERT INTO upgrades_due SELECT 10 WHERE EXISTS (SELECT 1 FROM workspaces);
INSERT INTO upgrades_due SELECT 11 WHERE EXISTS (SELECT 1 FROM tracked);

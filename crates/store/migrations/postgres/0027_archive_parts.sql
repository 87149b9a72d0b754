-- SQLite's migration explains the table.
CREATE TABLE archive_parts (
    list TEXT COLLATE "C" NOT NULL,
    part TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (list, part)
);

-- A large configuration is stored as a list of parts. These are kept as long as `blob_refs` has the list.
CREATE TABLE archive_parts (
    list TEXT NOT NULL,
    part TEXT NOT NULL,
    PRIMARY KEY (list, part)
) STRICT, WITHOUT ROWID;

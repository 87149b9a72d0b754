//! The data directories and backups of earlier releases. tests/kept/README.md describes them.

mod audit_log;
mod doctor;
mod earliest;
mod kept;
mod records;
mod team;
mod version;

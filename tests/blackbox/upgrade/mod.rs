//! The data directories and backups of earlier releases. tests/kept/README.md describes them.

mod audit_log;
mod earliest;
mod kept;
mod team;

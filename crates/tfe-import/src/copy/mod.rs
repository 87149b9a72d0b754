//! Creates missing objects in Signalbox. Existing variables, teams and grants are never changed: `assess` reports
//! differences.

mod organization;
mod workspace;
mod writer;

pub(crate) use workspace::add_triggers;
pub(crate) use writer::Writer;

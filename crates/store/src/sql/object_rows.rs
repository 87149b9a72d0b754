//! Decodes the row of an object.

use super::read::Record;
use super::table::Table;
use crate::Error;
use crate::db::Row;
use crate::record::{Object, ObjectData};

/// Reads a row of the kind's table.
pub(super) fn read<D: ObjectData>(row: &Row) -> Result<Object<D>, Error> {
    read_from(&D::TABLE, row)
}

pub(super) fn read_from<D: ObjectData>(table: &Table<D>, row: &Row) -> Result<Object<D>, Error> {
    let record = Record::new(row)?;
    Ok(Object {
        id: record.parse("id")?,
        organization: record.parse("organization")?,
        parent: record.get("parent")?,
        name: if table.is_shared() { record.get("name")? } else { None },
        data: (table.read)(&record)?,
        created_at: record.parse("created_at")?,
        updated_at: record.parse("updated_at")?,
    })
}

//! Typed access to the columns of a row. Errors name the column.

use super::{NameInterner, SpecCache};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::StoredState;
use onceover_engine::model::job_spec::JobSpec;
use onceover_engine::model::settings::Rate;
use onceover_engine::time::{Millis, Timestamp};
use rusqlite::Row;
use rusqlite::types::{FromSql, ValueRef};
use serde::de::DeserializeOwned;
use std::sync::Arc;

/// A row that is read from left to right, because looking up a column by name costs more than reading it.
pub(super) struct RowReader<'row, 'stmt> {
    pub(super) row: &'row Row<'stmt>,
    pub(super) next: usize,
}

impl<'row> RowReader<'row, '_> {
    /// Returns the first column, which identifies the row in error messages.
    pub(super) fn row_name(&self) -> String {
        self.row.get::<_, i64>(0).map(|id| id.to_string()).or_else(|_| self.row.get(0)).unwrap_or_default()
    }

    pub(super) fn take<T: FromSql>(&mut self, column: &'static str) -> Result<T, String> {
        T::column_result(self.value(column)?).map_err(|cause| format!("column {column}: {cause}"))
    }

    pub(super) fn value(&mut self, column: &'static str) -> Result<ValueRef<'row>, String> {
        debug_assert_eq!(
            self.row.as_ref().column_name(self.next).ok(),
            Some(column),
            "columns are read in the query's order"
        );
        self.next += 1;
        self.row.get_ref(self.next - 1).map_err(|cause| format!("column {column}: {cause}"))
    }

    pub(super) fn text_or_null(&mut self, column: &'static str) -> Result<Option<&'row str>, String> {
        let value = self.value(column)?;
        value.as_str_or_null().map_err(|cause| format!("column {column}: {cause}"))
    }

    pub(super) fn text(&mut self, column: &'static str) -> Result<&'row str, String> {
        let value = self.value(column)?;
        value.as_str().map_err(|cause| format!("column {column}: {cause}"))
    }

    pub(super) fn number(&mut self, column: &'static str) -> Result<u64, String> {
        let found: i64 = self.take(column)?;
        u64::try_from(found).map_err(|_| format!("column {column}: {found} is negative"))
    }

    /// Reads a number that is at least `min`, or NULL.
    pub(super) fn optional_number(&mut self, column: &'static str, min: i64) -> Result<Option<u64>, String> {
        match self.take::<Option<i64>>(column)? {
            Some(found) if found < min => Err(format!("column {column}: {found} is less than {min}")),
            found => Ok(found.map(i64::unsigned_abs)),
        }
    }

    /// Reads a rate from two columns, which must both be set or both be NULL.
    pub(super) fn rate(&mut self, max: &'static str, duration: &'static str) -> Result<Option<Rate>, String> {
        match (self.optional_number(max, 0)?, self.optional_number(duration, 1)?) {
            (Some(max), Some(duration)) => Ok(Some(Rate { max, duration: Millis(duration.cast_signed()) })),
            (None, None) => Ok(None),
            (Some(_), None) | (None, Some(_)) => {
                Err(format!("columns {max} and {duration}: one is set without the other"))
            }
        }
    }

    pub(super) fn timestamp(&mut self, column: &'static str) -> Result<Timestamp, String> {
        self.take(column).map(Timestamp)
    }

    pub(super) fn id(&mut self, column: &'static str) -> Result<JobId, String> {
        self.text(column).map(JobId::parse)
    }

    /// Returns `None` if the column is NULL.
    pub(super) fn state(&mut self) -> Result<Option<StoredState>, String> {
        let Some(text) = self.text_or_null("state")? else { return Ok(None) };
        text.parse().map(Some).map_err(|_| format!("column state: unknown state '{text}'"))
    }

    /// Parses JSON text. NULL is read as JSON `null`.
    pub(super) fn json<T: DeserializeOwned>(&mut self, column: &'static str) -> Result<T, String> {
        let text: Option<Arc<str>> = self.take(column)?;
        serde_json::from_str(text.as_deref().unwrap_or("null")).map_err(|cause| format!("column {column}: {cause}"))
    }

    pub(super) fn spec(&mut self, names: &mut NameInterner, specs: &mut SpecCache) -> Result<Arc<JobSpec>, String> {
        specs.read(self.text("spec")?, names).map_err(|cause| format!("column spec: {cause}"))
    }
}

use lifecycle::id::RunId;

use super::Store;
use crate::record::Run;
use crate::{Error, sql};

impl Store {
    /// The runs that an earlier release stored with the values of their variables.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn runs_with_plaintext(&self) -> Result<Vec<RunId>, Error> {
        sql::plaintext::runs(&mut self.reader().await?).await
    }

    /// Stores the options and the plan of such a run again, which drops the values.
    ///
    /// # Errors
    /// [`Error`] of the database.
    pub async fn rewrite_without_plaintext(&self, run: Run) -> Result<(), Error> {
        self.write(move |tx| Box::pin(async move { sql::plaintext::rewrite(tx.sql(), &run).await })).await
    }

    /// Rewrites the database file so that it holds no copy of the dropped values. Call it before anything else uses the store.
    ///
    /// # Errors
    /// [`Error`] of the database; it needs free space for a second copy of the file.
    pub async fn erase_plaintext(&self) -> Result<(), Error> {
        crate::db::sqlite::erase_plaintext(&self.path.join(crate::data_dir::DATABASE)).await
    }
}

//! Drops a table.

use metadata::TableState;
use table_format::Attempt;

use crate::fault::Fault;
use crate::round::{Cache, Round};
use crate::sweep::delete;

impl Round<'_> {
    /// Removes the table from its catalog, then its files, and last its state. The files stay if an external catalog does not have the
    /// table under its name, because it may have them under another.
    pub(crate) async fn drop_table(&mut self) -> Result<(), Fault> {
        let (host, name) = (self.host, &self.runner.name);
        *self.cache = Cache::default();
        if self.state.is_external
            && host.external().await?.drop_table(&self.state.namespace, name, &self.state.id).await?
        {
            // Record that the catalog has dropped the table, so that a retry knows that its files are garbage.
            self.store_state(TableState { is_external: false, ..self.state.clone() }).await?;
        }
        let location = self.state.location.trim_end_matches('/');
        if self.state.is_external {
            tracing::warn!(table = name, location, "the catalog has no such table, so its files are kept");
        } else {
            let mut files = self.store.list(location).await?;
            files.retain(|url| Attempt::of_file(url).is_some());
            delete(&self.store, files).await?;
        }
        let removed = host.swap(name, Some(&self.state), None).await;
        removed.map_err(|error| format!("failed to remove the table's state: {error}"))?;
        tracing::info!(table = name, "dropped a table");
        Ok(())
    }
}

//! What is given out once for all gateways: the cluster id and the ids of producers.

use sqlx::Row;

use super::handle::Cluster;
use crate::error::StoreError;

impl Cluster {
    /// Identifies the cluster: all gateways of these tables are brokers of it.
    ///
    /// # Errors
    /// As every statement.
    pub async fn cluster_id(&self) -> Result<String, StoreError> {
        let ask = async {
            let mut connection = self.db.acquire_for_reads().await?;
            let row = self.state.statements.cluster_id().fetch_one(&mut *connection).await?;
            Ok::<String, StoreError>(row.try_get("cluster_id")?)
        };
        self.state.cluster_id.get_or_try_init(|| ask).await.cloned()
    }

    /// Replaces the random cluster ID unless a gateway has served these tables. Returns the ID that they now have.
    ///
    /// # Errors
    /// As every statement.
    pub async fn initialize_cluster_id(&self, id: &str) -> Result<String, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        self.state.statements.initialize_cluster_id().bind(id).execute(&mut *connection).await?;
        Ok(self.state.statements.cluster_id().fetch_one(&mut *connection).await?.try_get("cluster_id")?)
    }

    /// A producer id that no producer of any gateway has had or will have: a sequence of Postgres
    /// never goes back, not even when the transaction or the server dies.
    ///
    /// # Errors
    /// As every statement.
    pub async fn next_producer_id(&self) -> Result<i64, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let row = self.state.statements.next_producer_id().fetch_one(&mut *connection).await?;
        Ok(row.try_get("producer_id")?)
    }
}

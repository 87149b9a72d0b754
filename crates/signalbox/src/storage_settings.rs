//! The store's settings, from the config file.

use std::env::var_os;
use std::path::{Path, PathBuf};

use config::{BucketConfig, ServerConfig};
use store::{BucketSettings, DatabaseUrl, Storage};

pub(crate) fn of(server: &ServerConfig) -> Storage {
    let bucket = server.bucket.clone().map(
        |BucketConfig {
             name,
             prefix,
             region,
             endpoint,
             credentials,
             checksum,
             server_side_encryption,
             kms_key_id,
         }| {
            let credentials = credentials.map(|(id, secret)| (id, secret.expose().clone()));
            BucketSettings {
                name,
                prefix,
                region,
                endpoint,
                credentials,
                checksum,
                server_side_encryption,
                kms_key_id,
            }
        },
    );
    let database_url = server.database_url.as_ref().map(|url| DatabaseUrl::new(url.expose()));
    Storage { database_url, bucket, ..Storage::local(&server.data_dir, &server.encryption) }
}

/// The files from which the PostgreSQL driver may read credentials. Links are resolved for each stage.
pub(crate) fn credential_files(server: &ServerConfig) -> Vec<PathBuf> {
    let Some(url) = server.database_url.as_ref().and_then(|url| url::Url::parse(url.expose()).ok()) else {
        return Vec::new();
    };
    let keys = url.query_pairs().filter(|(name, _)| name == "sslkey").map(|(_, path)| PathBuf::from(&*path));
    let named = ["PGSSLKEY", "PGPASSFILE"].into_iter().filter_map(var_os).map(PathBuf::from);
    let default = var_os("HOME").map(|home| Path::new(&home).join(".pgpass"));
    keys.chain(named).chain(default).map(|path| runner::secret_files::with_future_versions(&path)).collect()
}

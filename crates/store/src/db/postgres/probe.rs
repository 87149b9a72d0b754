//! The first connection, which explains a failure. A pool would report only that it timed out.

use std::io::{self, ErrorKind};

use sqlx::postgres::{PgConnectOptions, PgConnection};
use sqlx::{ConnectOptions as _, Connection as _, Executor as _, Row as _};

use super::options::Options;

/// Returns the options that worked, or why there are none.
pub(super) async fn probe(options: &Options) -> Result<PgConnectOptions, String> {
    let attempt = async |connect: PgConnectOptions| {
        let answer = tokio::time::timeout(options.connect_limit * 2, encoding(&connect)).await;
        answer.unwrap_or_else(|_| Err(timeout_error())).map(|encoding| (connect, encoding))
    };
    let result = match (attempt(options.connect.clone()).await, options.fallback) {
        (Err(error), Some(mode)) if is_about_tls(&error) => {
            attempt(options.connect.clone().ssl_mode(mode)).await.or(Err(error))
        }
        (result, _) => result,
    };
    match result {
        Ok((connect, encoding)) if encoding == "UTF8" => Ok(connect),
        Ok((_, encoding)) => Err(format!("the database has the encoding {encoding}; create it with UTF8")),
        Err(error) => {
            let (host, port) = (options.connect.get_host(), options.connect.get_port());
            let mut reason = error
                .as_database_error()
                .map_or_else(|| error.to_string(), |error| error.message().to_owned());
            if reason.contains("UnknownIssuer") {
                reason += "; set sslrootcert to the file with the server's certificate authority";
            }
            Err(format!("cannot connect to {host}:{port}: {reason}"))
        }
    }
}

async fn encoding(options: &PgConnectOptions) -> Result<String, sqlx::Error> {
    let mut db = options.connect().await?;
    check_primary(&mut db).await?;
    let encoding = db.fetch_one("SHOW server_encoding").await?.try_get(0)?;
    db.close().await.map(|()| encoding)
}

/// After a failover, cached DNS can lead to a standby. One that lags would look like a database that has lost changes.
pub(super) async fn check_primary(db: &mut PgConnection) -> Result<(), sqlx::Error> {
    if db.fetch_one("SELECT pg_is_in_recovery()").await?.try_get(0)? {
        return Err(io::Error::other("the server is a standby; use the primary's address").into());
    }
    Ok(())
}

/// Whether the handshake failed, or `pg_hba.conf` has no entry for this kind of connection.
fn is_about_tls(error: &sqlx::Error) -> bool {
    match error {
        sqlx::Error::Tls(_) => true,
        sqlx::Error::Io(error) => error.kind() == ErrorKind::InvalidData,
        sqlx::Error::Database(error) => error.code().as_deref() == Some("28000"),
        _ => false,
    }
}

pub(super) fn timeout_error() -> sqlx::Error {
    io::Error::new(ErrorKind::TimedOut, "the server does not answer").into()
}

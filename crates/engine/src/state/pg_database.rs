//! The database that a `pg` backend connects to, however its settings spell that.

use std::collections::HashMap;

use percent_encoding::percent_decode_str;
use url::Url;

/// Returns `HOST:PORT/NAME`, or `None` if nothing names a part of it. `variable` returns the value of a `$VARIABLE`.
pub(super) fn of<'a>(
    connection: Option<&str>,
    variable: impl Fn(&'static str) -> Option<&'a str>,
) -> Option<String> {
    let settings = connection.map(settings).unwrap_or_default();
    let setting = |key: &str, name| {
        settings.get(key).map(String::as_str).filter(|value| !value.is_empty()).or_else(|| variable(name))
    };
    let host = setting("host", "$PGHOST");
    let port = setting("port", "$PGPORT");
    let name = setting("dbname", "$PGDATABASE").or_else(|| setting("user", "$PGUSER"));
    connection.or(host).or(port).or(name)?;
    let host = match host.unwrap_or("localhost").trim_matches(['[', ']']).to_lowercase() {
        host if ["127.0.0.1", "::1"].contains(&host.as_str()) => "localhost".to_owned(),
        host => host,
    };
    Some(format!("{host}:{}/{}", port.unwrap_or("5432"), name.unwrap_or_default()))
}

/// Reads a URL, or a list of `key=value`.
fn settings(connection: &str) -> HashMap<String, String> {
    let Some(url) = Url::parse(connection).ok().filter(|_| connection.contains("://")) else {
        let joined = Vec::from_iter(connection.split('=').map(str::trim)).join("=");
        let pairs = joined.split_whitespace().filter_map(|setting| setting.split_once('='));
        return pairs.map(|(key, value)| (key.to_owned(), value.trim_matches('\'').to_owned())).collect();
    };
    let port = url.port().map(|port| port.to_string()).unwrap_or_default();
    let parts = [
        ("host", url.host_str().unwrap_or_default()),
        ("port", &port),
        ("user", url.username()),
        ("dbname", url.path().trim_start_matches('/')),
    ];
    let decoded =
        |(key, value): (&str, &str)| (key.to_owned(), percent_decode_str(value).decode_utf8_lossy().into());
    parts.into_iter().map(decoded).chain(url.query_pairs().into_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_names_the_same_database() {
        for connection in [
            "postgres://ada:secret@127.0.0.1:5432/states?sslmode=disable",
            "postgresql://LOCALHOST/st%61tes",
            "postgres://states@[::1]",
            "postgres:///states?host=localhost",
            "port=5432 dbname = 'states' password='a b' host=127.0.0.1",
            "user=states",
        ] {
            assert_eq!(
                of(Some(connection), |_| None).as_deref(),
                Some("localhost:5432/states"),
                "{connection}"
            );
        }
    }

    #[test]
    fn variables_fill_in_what_the_connection_leaves_out() {
        let variable = |name| HashMap::from([("$PGHOST", "db"), ("$PGDATABASE", "other")]).get(name).copied();
        assert_eq!(of(Some("dbname=states port=6432"), variable).as_deref(), Some("db:6432/states"));
        assert_eq!(of(None, variable).as_deref(), Some("db:5432/other"));
        assert_eq!(of(None, |_| None), None);
    }
}

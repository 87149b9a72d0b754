//! Hostnames in `host` blocks, `credentials` blocks and `TF_TOKEN_*` variables.

/// The form in which the engine compares hostnames: lower case, punycode, and without the default port.
pub fn normalize_host(host: &str) -> String {
    let split = host.rsplit_once(':').and_then(|(name, port)| Some((name, port.parse::<u16>().ok()?)));
    let (name, port) = split.unwrap_or((host, 443));
    let name = match url::Host::parse(name) {
        Ok(url::Host::Domain(domain)) => domain,
        _ => name.to_lowercase(),
    };
    if port == 443 { name } else { format!("{name}:{port}") }
}

/// A normalized hostname as a block label. The engine rejects punycode there.
pub(crate) fn label(host: &str) -> String {
    if !host.contains("xn--") {
        return host.to_owned();
    }
    let (name, port) = host.split_at(host.find(':').unwrap_or(host.len()));
    url::quirks::domain_to_unicode(name) + port
}

/// The host for which a `TF_TOKEN_*` variable holds a token.
pub fn token_variable_host(name: &str) -> Option<String> {
    let host = normalize_host(&name.strip_prefix("TF_TOKEN_")?.replace("__", "-").replace('_', "."));
    // The engine ignores an invalid hostname in a variable, but would report it in the rendered file.
    let valid = |part: &str| !part.is_empty() && !part.starts_with('-') && !part.ends_with('-');
    host.split('.').all(valid).then_some(host)
}

//! The `cluster` block.

use std::path::Path;

use hcl_reader::Block;
use url::Host;

use super::agent_pool::selected_pool;
use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::schema::CLUSTER;
use crate::storage::ClusterConfig;
use crate::text::{FromText, ValueError};

struct Address(String);

impl FromText for Address {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let parsed = text.rsplit_once(':').and_then(|(host, port)| {
            let port: u16 = port.parse().ok().filter(|port| *port != 0)?;
            let host = Host::parse(host).ok().filter(|host| match host {
                Host::Domain(name) => {
                    name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte))
                }
                Host::Ipv4(ip) => !ip.is_unspecified(),
                Host::Ipv6(ip) => !ip.is_unspecified(),
            })?;
            Some(Self(format!("{host}:{port}")))
        });
        parsed.ok_or_else(|| {
            ValueError::new(
                "not the host and port of one machine",
                "write where the other daemons reach this one: \"10.0.0.11:8080\"",
            )
        })
    }
}

/// Reads the `cluster` block, and checks that the enclosing `server` block has the settings that it requires.
pub(super) fn cluster(
    block: &Block<'_>,
    span: &Span,
    server: &Fields<'_>,
    context: &mut Context<'_>,
) -> Option<ClusterConfig> {
    let fields = Fields::read(&block.body, "`cluster`".into(), span, &CLUSTER, context);
    for (setting, is_set) in [
        ("database_url", server.node("database_url").is_some()),
        ("bucket", server.blocks("bucket").next().is_some()),
        ("public_url", server.node("public_url").is_some()),
    ] {
        if !is_set {
            let issue = Issue::error(Code::InvalidValue, span, format!("`cluster` needs `{setting}`"));
            context.report(issue.help("add it to `server`, with the same value on every daemon"));
        }
    }
    let address = fields.required("address", context).map(|Address(address)| address);
    let agent_pool =
        fields.required::<String>("agent_pool", context).and_then(|_| selected_pool(&fields, context));
    address.zip(agent_pool).map(|(address, agent_pool)| ClusterConfig { address, agent_pool })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_requires_host_and_port() {
        let read = |text| Address::from_text(text, Path::new("")).ok().map(|Address(address)| address);
        for good in ["10.0.0.11:8080", "[fd00::1]:443", "signalbox-0.signalbox:8080"] {
            assert_eq!(read(good).as_deref(), Some(good));
        }
        for bad in
            ["", "host", ":80", "host:0", "host:65536", "0.0.0.0:80", "[::]:80", "http://host:80", "a,b:80"]
        {
            assert_eq!(read(bad), None, "{bad}");
        }
    }
}

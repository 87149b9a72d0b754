//! SSRF protection: one destination policy for both hostnames and IP literals.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// The destinations that outgoing requests may connect to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EgressPolicy {
    /// Only other hosts.
    RemoteOnly,
    /// Loopback as well. Suitable if every user who can configure a URL already has access to this host.
    AllowLoopback,
}

pub(crate) const BLOCKED_ADDRESS: &str =
    "this address is the daemon's own machine or a cloud metadata service, which is not allowed";

/// Cloud metadata addresses outside the link-local ranges.
const METADATA_ADDRESSES: [IpAddr; 3] = [
    IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)),
    IpAddr::V4(Ipv4Addr::new(168, 63, 129, 16)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254)),
];

impl EgressPolicy {
    /// Checks every address of a URL's host, for programs that do their own DNS resolution. An unresolvable name
    /// passes, because a proxy may resolve it.
    ///
    /// # Errors
    /// A message if any address is blocked.
    pub async fn check(self, url: &url::Url) -> Result<(), &'static str> {
        let host = format!("{}:0", url.host_str().unwrap_or_default());
        let mut addresses = tokio::net::lookup_host(host).await.into_iter().flatten();
        if addresses.all(|address| self.allows(address.ip())) { Ok(()) } else { Err(BLOCKED_ADDRESS) }
    }

    /// Whether requests to `ip` are allowed.
    pub(crate) fn allows(self, ip: IpAddr) -> bool {
        let ip = ip.to_canonical();
        let is_link_local = match ip {
            IpAddr::V4(ip) => ip.is_link_local(),
            IpAddr::V6(ip) => ip.is_unicast_link_local(),
        };
        let is_own = ip.is_loopback() || ip.is_unspecified();
        !is_link_local && !METADATA_ADDRESSES.contains(&ip) && (!is_own || self == Self::AllowLoopback)
    }
}

impl Resolve for EgressPolicy {
    fn resolve(&self, name: Name) -> Resolving {
        let reach = *self;
        Box::pin(async move {
            let mut found: Vec<SocketAddr> = tokio::net::lookup_host((name.as_str(), 0)).await?.collect();
            found.retain(|address| reach.allows(address.ip()));
            if found.is_empty() {
                return Err(io::Error::other(BLOCKED_ADDRESS).into());
            }
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;
    use crate::Sender;

    #[test]
    fn blocks_loopback_and_metadata_addresses() {
        let has = |reach: EgressPolicy, ip: &str| reach.allows(ip.parse().unwrap());
        for ip in ["192.0.2.7", "10.1.2.3", "2001:db8::1"] {
            assert!(has(EgressPolicy::RemoteOnly, ip), "{ip}");
        }
        for ip in ["127.0.0.1", "127.8.8.8", "0.0.0.0", "::1", "::ffff:127.0.0.1"] {
            assert!(!has(EgressPolicy::RemoteOnly, ip) && has(EgressPolicy::AllowLoopback, ip), "{ip}");
        }
        for ip in ["169.254.169.254", "fe80::1", "fd00:ec2::254", "::ffff:169.254.169.254"] {
            assert!(!has(EgressPolicy::AllowLoopback, ip), "{ip}");
        }
    }

    #[tokio::test]
    async fn hostnames_are_checked_after_resolution() {
        for url in ["http://localhost:1/", "http://127.0.0.1:1/", "http://[::1]:1/"] {
            let sent = Sender::new(EgressPolicy::RemoteOnly);
            let answer = sent.post(&url.parse().unwrap(), String::new(), None, Timestamp::UNIX_EPOCH).await;
            assert!(answer.body.contains(BLOCKED_ADDRESS), "{url}: {answer:?}");
        }
    }
}

//! Which addresses are reached: names and numbers are held against one rule.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// How far messages go.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// To other machines.
    OtherMachines,
    /// To services of this one as well: right where everybody who can enter an address is on it anyway.
    ThisMachineToo,
}

pub(crate) const OUT_OF_REACH: &str =
    "this address is the daemon's own machine or a cloud metadata service, which is not allowed";

/// Where clouds give a machine its credentials, beside the link-local addresses.
const CLOUDS: [IpAddr; 3] = [
    IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)),
    IpAddr::V4(Ipv4Addr::new(168, 63, 129, 16)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254)),
];

impl Reach {
    /// Checks every address of a URL's host, for programs that resolve the name themselves. A name that does not resolve
    /// passes, because a proxy may know it.
    ///
    /// # Errors
    /// If one of them is out of reach.
    pub async fn check(self, url: &url::Url) -> Result<(), &'static str> {
        let host = format!("{}:0", url.host_str().unwrap_or_default());
        let mut addresses = tokio::net::lookup_host(host).await.into_iter().flatten();
        if addresses.all(|address| self.has(address.ip())) { Ok(()) } else { Err(OUT_OF_REACH) }
    }

    /// Whether messages go to this address.
    pub(crate) fn has(self, ip: IpAddr) -> bool {
        let ip = ip.to_canonical();
        let is_link_local = match ip {
            IpAddr::V4(ip) => ip.is_link_local(),
            IpAddr::V6(ip) => ip.is_unicast_link_local(),
        };
        let is_own = ip.is_loopback() || ip.is_unspecified();
        !is_link_local && !CLOUDS.contains(&ip) && (!is_own || self == Self::ThisMachineToo)
    }
}

impl Resolve for Reach {
    fn resolve(&self, name: Name) -> Resolving {
        let reach = *self;
        Box::pin(async move {
            let mut found: Vec<SocketAddr> = tokio::net::lookup_host((name.as_str(), 0)).await?.collect();
            found.retain(|address| reach.has(address.ip()));
            if found.is_empty() {
                return Err(io::Error::other(OUT_OF_REACH).into());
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
    fn services_of_the_machine_and_of_its_cloud_are_out_of_reach() {
        let has = |reach: Reach, ip: &str| reach.has(ip.parse().unwrap());
        for ip in ["192.0.2.7", "10.1.2.3", "2001:db8::1"] {
            assert!(has(Reach::OtherMachines, ip), "{ip}");
        }
        for ip in ["127.0.0.1", "127.8.8.8", "0.0.0.0", "::1", "::ffff:127.0.0.1"] {
            assert!(!has(Reach::OtherMachines, ip) && has(Reach::ThisMachineToo, ip), "{ip}");
        }
        for ip in ["169.254.169.254", "fe80::1", "fd00:ec2::254", "::ffff:169.254.169.254"] {
            assert!(!has(Reach::ThisMachineToo, ip), "{ip}");
        }
    }

    #[tokio::test]
    async fn a_name_is_as_good_as_the_address_behind_it() {
        for url in ["http://localhost:1/", "http://127.0.0.1:1/", "http://[::1]:1/"] {
            let sent = Sender::new(Reach::OtherMachines);
            let answer = sent.post(&url.parse().unwrap(), String::new(), None, Timestamp::UNIX_EPOCH).await;
            assert!(answer.body.contains(OUT_OF_REACH), "{url}: {answer:?}");
        }
    }
}

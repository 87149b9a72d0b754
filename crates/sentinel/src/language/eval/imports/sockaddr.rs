//! `sockaddr`: addresses and networks.

use std::net::IpAddr;

use ipnet::IpNet;

use super::{Call, Functions};
use crate::error::Error;
use crate::value::Value;
use crate::value::display::excerpt;

pub(super) const FUNCTIONS: Functions = &[
    (&["is_contained"], |call| binary(call, |outer, inner| outer.contains(&inner))),
    (&["is_equal"], |call| binary(call, |a, b| a == b)),
    (&["is_ipv4"], |call| unary(call, |network| matches!(network, IpNet::V4(_)))),
    (&["is_ipv6"], |call| unary(call, |network| matches!(network, IpNet::V6(_)))),
];

fn unary(call: &mut Call<'_, '_>, holds: fn(IpNet) -> bool) -> Result<Value, Error> {
    call.with(|call, [address]| Ok(Value::Bool(holds(parse(call, &address)?))))
}

fn binary(call: &mut Call<'_, '_>, holds: fn(IpNet, IpNet) -> bool) -> Result<Value, Error> {
    call.with(|call, [a, b]| Ok(Value::Bool(holds(parse(call, &a)?, parse(call, &b)?))))
}

/// Parses a CIDR block, or an IP address as a single-host network.
fn parse(call: &Call<'_, '_>, value: &Value) -> Result<IpNet, Error> {
    let text = call.text(value)?;
    let address = text.parse::<IpAddr>().map(IpNet::from);
    address.or_else(|_| text.parse::<IpNet>()).map_err(|_| {
        call.error(format!("was given `{}`, which is neither an IP address nor a network", excerpt(value)))
    })
}

//! Classifies a host or an IP address as public, on this machine, or on a private network.
//!
//! A name can resolve to any address, so there are two checks: the URL's host when a webhook is added, and every resolved address when the
//! webhook is called.

use onceover_engine::model::webhook::AddressClass;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use url::Host;

/// Names that a container uses to reach its host.
const CONTAINER_HOST_NAMES: [&str; 3] = ["host.docker.internal", "gateway.docker.internal", "host.containers.internal"];

/// Classifies a URL's host. The URL parser has already converted every numeric notation to an IP address.
#[must_use]
pub fn classify_host(host: &Host<&str>) -> AddressClass {
    match host {
        Host::Ipv4(ip) => classify_ip(IpAddr::V4(*ip)),
        Host::Ipv6(ip) => classify_ip(IpAddr::V6(*ip)),
        Host::Domain(name) => {
            let name = name.trim_end_matches('.').to_ascii_lowercase();
            if name == "localhost" || name.ends_with(".localhost") {
                AddressClass::Localhost
            } else if CONTAINER_HOST_NAMES.contains(&name.as_str()) {
                AddressClass::Private
            } else if name.ends_with(".internal") {
                AddressClass::Metadata
            } else {
                AddressClass::Public
            }
        }
    }
}

/// Cloud metadata services, which hand out the machine's credentials. Most clouds use a link-local address instead.
const METADATA: [IpAddr; 2] =
    [IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)), IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254))];

#[must_use]
pub fn classify_ip(ip: IpAddr) -> AddressClass {
    match ip {
        _ if METADATA.contains(&ip.to_canonical()) => AddressClass::Metadata,
        IpAddr::V4(ip) if ip == Ipv4Addr::LOCALHOST => AddressClass::Localhost,
        IpAddr::V4(ip) => classify_ipv4(ip),
        IpAddr::V6(ip) => classify_ipv6(ip),
    }
}

fn classify_ipv4(ip: Ipv4Addr) -> AddressClass {
    let [a, b, ..] = ip.octets();
    match (a, b) {
        (0, _) => AddressClass::Unspecified,
        (127, _) => AddressClass::Loopback,
        (169, 254) => AddressClass::LinkLocal,
        (10, _) | (172, 16..=31) | (192, 168) => AddressClass::Private,
        // Carrier-grade NAT, benchmark networks, multicast, and reserved addresses.
        (100, 64..=127) | (198, 18..=19) | (224.., _) => AddressClass::Private,
        _ => AddressClass::Public,
    }
}

fn classify_ipv6(ip: Ipv6Addr) -> AddressClass {
    if ip == Ipv6Addr::LOCALHOST {
        return AddressClass::Localhost;
    }
    if ip.is_unspecified() {
        return AddressClass::Unspecified;
    }
    if let Some(inner) = ip.to_ipv4_mapped() {
        return classify_ipv4(inner);
    }
    match ip.segments()[0] {
        0xfc00..=0xfdff => AddressClass::UniqueLocal,
        0xfe80..=0xfebf => AddressClass::LinkLocal,
        // NAT64 and 6to4 (which route to an embedded IPv4 address), deprecated site-local addresses, and multicast.
        0x0064 | 0x2002 | 0xfec0..=0xffff => AddressClass::Private,
        _ => AddressClass::Public,
    }
}

/// Returns a webhook URL without its path and query, which are often the receiver's only secret.
#[must_use]
pub fn origin(url: &str) -> String {
    url::Url::parse(url).map(|url| url.origin().ascii_serialization()).unwrap_or_default()
}

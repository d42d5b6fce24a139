//! Runs one check of IDs, keys and TTLs through the official Rust client: `onceover-sdk-smoke PORT NAME`.
//!
//! `test_rust.py` starts the broker. A failed check panics. What the client has no method for (looking up and removing a
//! key) goes through its public `Connection::call`.

mod checks;
mod kit;

fn main() {
    let wanted = std::env::args().nth(2).expect("the name of a check is the second argument");
    let (_, check) = checks::ALL.iter().find(|(name, _)| *name == wanted).expect("a check has this name");
    check();
}

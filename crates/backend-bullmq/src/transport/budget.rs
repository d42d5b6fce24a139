//! Limits the bytes per round trip by the server's free memory. Redis counts requests and responses in transit against
//! `maxmemory`, so a large response can evict keys or make another client's write fail.

use onceover_backend::budget::{LARGE_BYTES, ROUND_TRIP_BYTES};
use onceover_backend::{Error, ErrorKind, format_bytes};

/// Rows read per round trip. Redis serves no other client meanwhile.
pub const BATCH_SIZE: usize = 50;
/// Bytes per round trip when Redis is full. This fits into the buffer that every connection already has.
pub const BUDGET_MIN: usize = 16 * 1024;
/// Bytes per round trip when `INFO` does not report the free memory.
const BUDGET_UNKNOWN: usize = 256 * 1024;
/// One round trip may use the free memory divided by this.
const FREE_MEMORY_DIVISOR: u64 = 8;
/// Largest single value that is transferred when the free memory is unknown.
const UNKNOWN_VALUE_MAX: u64 = 2 * 1024 * 1024;
/// Free memory needed to read one value whose size cannot be checked first.
const UNSIZED_READ_FREE_MIN: u64 = 1536 * 1024;
/// Free memory needed to read a value, as a multiple of its size.
const READ_FACTOR: u64 = 2;
/// Free memory needed to write a value, as a multiple of its size. Redis holds it in the query buffer, as an argument,
/// in the job and in the replication buffer.
const WRITE_FACTOR: u64 = 4;

/// The memory that a server has left below its `maxmemory`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Headroom {
    /// `maxmemory` is not set.
    Unlimited,
    /// Free memory in bytes.
    Free(u64),
    /// `INFO` is denied or does not report memory usage.
    Unknown,
}

impl Headroom {
    /// Parses the response to `INFO memory`.
    pub fn parse(info: &str) -> Headroom {
        let field = |name: &str| info.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<u64>().ok());
        match (field("maxmemory:"), field("used_memory:")) {
            (Some(0), _) => Headroom::Unlimited,
            (Some(max), Some(used)) => Headroom::Free(max.saturating_sub(used)),
            _ => Headroom::Unknown,
        }
    }

    /// Returns the bytes that one round trip may carry.
    pub fn budget(self) -> usize {
        match self {
            Headroom::Unlimited => ROUND_TRIP_BYTES,
            Headroom::Free(free) => {
                ((free / FREE_MEMORY_DIVISOR).min(ROUND_TRIP_BYTES as u64) as usize).max(BUDGET_MIN)
            }
            Headroom::Unknown => BUDGET_UNKNOWN,
        }
    }

    /// Returns the size of the largest value that is read without a user asking for it.
    pub fn value_max(self) -> usize {
        self.budget().min(LARGE_BYTES)
    }

    /// Checks that Redis can send one value of this size. `what` names the value in the error.
    pub fn check_read(self, what: &str, bytes: u64) -> Result<(), Error> {
        self.check(&format!("load {what}"), bytes, READ_FACTOR)
    }

    /// Checks that Redis can receive and store a value of this size.
    pub fn check_write(self, what: &str, bytes: u64) -> Result<(), Error> {
        self.check(&format!("add {what}"), bytes, WRITE_FACTOR)
    }

    /// Checks that Redis can send one value of unknown size. `permission` is what would let us check the size first.
    pub fn check_unsized_read(self, what: &str, permission: &str) -> Result<(), Error> {
        match self {
            Headroom::Free(free) if free < UNSIZED_READ_FREE_MIN => Err(too_large(format!(
                "Cannot read {what}: Redis has only {} of memory free, and this user does not have permission to \
                 check sizes before reading. Grant {permission} or raise maxmemory.",
                format_bytes(free)
            ))),
            _ => Ok(()),
        }
    }

    fn check(self, action: &str, bytes: u64, factor: u64) -> Result<(), Error> {
        let size = format_bytes(bytes);
        match self {
            _ if bytes <= self.budget() as u64 => Ok(()),
            Headroom::Free(free) if bytes.saturating_mul(factor) > free => Err(too_large(format!(
                "Cannot {action} ({size}): Redis has only {} of memory free and could evict keys or reject writes. \
                 Onceover requires {factor} times the value's size to be free. Free some memory or raise maxmemory.",
                format_bytes(free)
            ))),
            Headroom::Unknown if bytes > UNKNOWN_VALUE_MAX => Err(too_large(format!(
                "Cannot {action} ({size}): Redis does not report its free memory, so values are limited to {}. Grant +info.",
                format_bytes(UNKNOWN_VALUE_MAX)
            ))),
            _ => Ok(()),
        }
    }
}

fn too_large(text: String) -> Error {
    Error::new(ErrorKind::TooLarge, text)
}

#[cfg(test)]
#[path = "budget_tests.rs"]
mod budget_tests;

//! The primitives of the handover between threads. `tests/mailbox_model.rs` replaces them with those of a model checker.

pub use parking_lot::{Mutex, MutexGuard};
pub use std::sync::atomic::AtomicBool;
pub use std::thread;

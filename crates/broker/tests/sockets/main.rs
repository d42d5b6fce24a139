//! Tests of a whole broker over its sockets. They share one executable, because each additional one would have to be linked.

#![allow(clippy::unwrap_used)] // A failed step should fail the test.

mod data_file;
mod hosting;
mod kit;
mod limits;
mod races;
mod serving;
mod settings;
mod tls;

//! Decoding limits. The frame size limit is in `frame`, and the nesting limit is in `msgpack`.

/// Elements per array in a request, such as the jobs of a `PUSHB`, the IDs of an `ACKB` or a job's dependencies. An element can cost the
/// client one byte and the broker hundreds, so the frame size alone would not bound memory use.
pub const LIST_ENTRIES_MAX: usize = 100_000;

/// Fields per request or options map. Clients send at most 50.
pub const FIELDS_MAX: usize = 1_000;

/// Jobs per `PUSHF`.
pub const FLOW_JOBS_MAX: usize = 10_000;

/// The most bytes by which a job's record in a `PUSHF` response can exceed its entry in the request.
pub const FLOW_RECORD_BYTES_MAX: usize = 1_536;

/// The length of a job ID in a flow, in UTF-16 units (as clients count).
pub const ID_CHARS_MAX: usize = 1_024;

/// The length of a queue name or a job name, in UTF-16 units (as clients count).
pub const NAME_CHARS_MAX: usize = 256;

/// The length of a schedule name, which matches the limit for a job ID.
pub const SCHEDULE_NAME_CHARS_MAX: usize = 1_024;

/// The JSON length of one payload, in UTF-16 units. This is the 10 MiB limit that clients expect.
pub const PAYLOAD_JSON_UNITS_MAX: usize = 10 * 1024 * 1024;

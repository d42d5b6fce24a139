//! Tests of receiving a payload into memory maps.

use super::*;

const STEP: usize = PARTIAL_FRAME_STEP_BYTES;

#[test]
fn a_payload_is_joined_unchanged_wherever_the_reads_end() {
    let bytes: Vec<u8> = (0..=250).cycle().take(2 * STEP + 1).collect();
    for length in [STEP - 1, STEP, STEP + 1, 2 * STEP + 1] {
        for (start, read_max) in [(0, READ_BYTES), (READ_BYTES + 3, 9_973), (length - 1, 1)] {
            let mut payload = MappedPayload::new(length, &bytes[..start]).expect("memory is available");
            while !payload.is_complete() {
                let rest = &bytes[payload.received_bytes()..];
                let read = &rest[..rest.len().min(read_max)];
                let written = payload.spare().and_then(|mut spare| spare.write(read)).expect("memory is available");
                payload.advance(written);
            }
            assert!(payload.into_bytes() == bytes[..length], "{length} bytes, from {start}");
        }
    }
}

#[test]
fn memory_grows_with_the_received_bytes_and_not_with_the_declared_length() {
    let mut payload = MappedPayload::new(63 * STEP, &vec![7; STEP + 1]).expect("memory is available");
    assert_eq!(payload.spare().expect("memory is available").len(), READ_BYTES);
    assert_eq!(payload.maps.iter().map(|map| map.len()).sum::<usize>(), 2 * STEP);
}

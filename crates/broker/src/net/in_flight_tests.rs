//! Tests of the limits on in-flight requests, at each limit and just past it.

use super::*;
use onceover_wire::decode::decode;
use std::time::Duration;
use tokio::time::timeout;

/// Returns a request ID of about 60,000 bytes.
fn long_id() -> ReqId {
    let text = vec![b'r'; 0xea60];
    let frame = [b"\x81\xa5reqId\xda\xea\x60".as_slice(), &text].concat();
    decode(&frame).req_id.expect("the frame has one")
}

async fn waits(in_flight: &InFlight) -> bool {
    timeout(Duration::from_millis(1), in_flight.wait_for_capacity()).await.is_err()
}

#[tokio::test(start_paused = true)]
async fn the_number_in_progress_is_bounded() {
    let in_flight = InFlight::default();
    (0..IN_PROGRESS_MAX as u64 - 1).for_each(|request| in_flight.register(request, None, false));
    assert!(!waits(&in_flight).await);
    in_flight.register(9_999, None, false);
    assert!(waits(&in_flight).await);
    let capacity = in_flight.wait_for_capacity();
    let response = async {
        assert!(in_flight.lock().take(7).is_none());
        in_flight.responded();
    };
    timeout(Duration::from_secs(60), async { tokio::join!(capacity, response) }).await.expect("there is room again");
}

#[tokio::test(start_paused = true)]
async fn the_bytes_of_ids_are_bounded() {
    let in_flight = InFlight::default();
    let mut requests = 0;
    while !in_flight.is_full() {
        in_flight.register(requests, Some(long_id()), false);
        requests += 1;
    }
    assert_eq!(requests as usize, IN_PROGRESS_ID_BYTES_MAX.div_ceil(long_id().bytes().len()));
    assert_eq!(in_flight.lock().take(0), Some(long_id()));
    assert!(!waits(&in_flight).await);
    assert_eq!(in_flight.lock().take(0), None, "an answer too many finds nothing");
}

#[test]
fn a_protocol_2_client_stays_one() {
    let in_flight = InFlight::default();
    in_flight.register(0, None, true);
    in_flight.register(1, None, false);
    assert!(in_flight.lock().protocol2);
}

#[tokio::test(start_paused = true)]
async fn requests_wait_until_a_chunked_command_responds() {
    let in_flight = InFlight::default();
    in_flight.register(0, None, false);
    in_flight.register(1, None, false);
    in_flight.wait_for(1);
    assert!(in_flight.lock().take(0).is_none());
    assert!(waits(&in_flight).await, "another answer changes nothing");
    assert!(in_flight.lock().take(1).is_none());
    assert!(!waits(&in_flight).await);
}

//! The deadline of a round trip.

use super::*;
use std::net::TcpListener;

#[test]
fn a_response_that_trickles_in_times_out() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let mut next: &[u8] = b"$1000000\r\n";
        while stream.write_all(next).is_ok() {
            next = b"x";
            std::thread::sleep(Duration::from_millis(5));
        }
    });
    let stream = Stream::Plain(Timed::new(Box::new(client), Duration::from_millis(100)));
    let mut socket = Socket { stream, parser: Parser::new(), database: 0, responded_at: Instant::now() };
    assert!(socket.req_command(&cmd("PING")).unwrap_err().is_timeout());
    drop(socket);
    server.join().unwrap();
}

//! Tests how the response status is interpreted.

use super::*;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;

fn check_with_status(status: &'static str) -> Result<String, HealthError> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let port = listener.local_addr().unwrap().port();
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        // The request can arrive in several segments. Closing before the last one would reset the connection.
        let (mut request, mut reader) = (String::new(), BufReader::new(&stream));
        while !request.ends_with("\r\n\r\n") {
            assert_ne!(reader.read_line(&mut request).unwrap(), 0, "incomplete request: {request}");
        }
        write!(stream, "HTTP/1.1 {status}\r\nConnection: close\r\n\r\n{{}}").unwrap();
        request
    });
    let health = check(&Plan::All(vec![Probe::Http(port)]), None);
    assert!(server.join().unwrap().starts_with("GET /health HTTP/1.1\r\n"));
    health
}

#[test]
fn only_status_200_is_healthy() {
    assert_eq!(check_with_status("200 OK").unwrap(), "{}");
    assert_eq!(check_with_status("503 Service Unavailable").unwrap_err().to_string(), "the broker is unhealthy: {}");
}

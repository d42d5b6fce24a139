//! Tests how the response status is interpreted.

use super::*;
use std::net::TcpListener;

fn check_with_status(status: &'static str) -> Result<String, HealthError> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let mut request = [0; 256];
        let length = stream.read(&mut request).unwrap();
        write!(stream, "HTTP/1.1 {status}\r\nConnection: close\r\n\r\n{{}}").unwrap();
        String::from_utf8(request[..length].to_vec()).unwrap()
    });
    let health = check(|name| (name == "HTTP_PORT").then(|| port.clone()));
    assert!(server.join().unwrap().starts_with("GET /health HTTP/1.1\r\n"));
    health
}

#[test]
fn only_status_200_is_healthy() {
    assert_eq!(check_with_status("200 OK").unwrap(), "{}");
    assert_eq!(check_with_status("503 Service Unavailable").unwrap_err().to_string(), "the broker is unhealthy: {}");
}

//! Named local sockets: abstract Unix sockets on Linux, socket files in `/tmp` on other Unix systems, named pipes on Windows.
//!
//! None of them lives in the data folder, whose path may be too long for a socket address and whose file system may not
//! support sockets. Any local account can connect, so the protocol authenticates. The `interprocess` crate offers the same,
//! but enables a feature of `libc` that lengthens every build.

pub(crate) use platform::{Listener, connect};
use tokio::io::{AsyncRead, AsyncWrite};

/// Whether a listener creates a file.
pub(crate) const NEEDS_FILE: bool = cfg!(all(unix, not(target_os = "linux")));

/// Either end of a connection.
pub(crate) type Stream = Box<dyn Duplex>;

pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

#[cfg(unix)]
mod platform {
    use super::Stream;
    use std::io;
    use std::path::PathBuf;
    use tokio::net::{UnixListener, UnixStream};

    /// An abstract socket has no file, and disappears with its process.
    const IS_ABSTRACT: bool = cfg!(target_os = "linux");

    fn path(name: &str) -> PathBuf {
        PathBuf::from(if IS_ABSTRACT { format!("\0{name}") } else { format!("/tmp/.{name}") })
    }

    pub(crate) struct Listener {
        socket: UnixListener,
        path: PathBuf,
    }

    impl Listener {
        pub(crate) fn bind(name: &str) -> io::Result<Listener> {
            let path = path(name);
            if !IS_ABSTRACT && std::os::unix::net::UnixStream::connect(&path).is_err() {
                // Left by a process that was killed.
                onceover_store::remove(&path)?;
            }
            Ok(Listener { socket: UnixListener::bind(&path)?, path })
        }

        pub(crate) async fn accept(&mut self) -> io::Result<Stream> {
            Ok(Box::new(self.socket.accept().await?.0))
        }
    }

    impl Drop for Listener {
        fn drop(&mut self) {
            if !IS_ABSTRACT {
                // The next `bind` removes what is left.
                let _ = onceover_store::remove(&self.path);
            }
        }
    }

    pub(crate) async fn connect(name: &str) -> io::Result<Stream> {
        Ok(Box::new(UnixStream::connect(path(name)).await?))
    }
}

#[cfg(windows)]
mod platform {
    use super::Stream;
    use std::io;
    use tokio::net::windows::named_pipe::{ClientOptions, NamedPipeServer, ServerOptions};

    fn path(name: &str) -> String {
        format!(r"\\.\pipe\{name}")
    }

    /// A pipe instance serves one client, so each accepted connection is replaced by a new instance.
    pub(crate) struct Listener {
        next: NamedPipeServer,
        path: String,
    }

    impl Listener {
        pub(crate) fn bind(name: &str) -> io::Result<Listener> {
            let path = path(name);
            Ok(Listener { next: ServerOptions::new().first_pipe_instance(true).create(&path)?, path })
        }

        pub(crate) async fn accept(&mut self) -> io::Result<Stream> {
            let connected = self.next.connect().await;
            let stream = std::mem::replace(&mut self.next, ServerOptions::new().create(&self.path)?);
            connected?;
            Ok(Box::new(stream))
        }
    }

    pub(crate) async fn connect(name: &str) -> io::Result<Stream> {
        Ok(Box::new(ClientOptions::new().open(path(name))?))
    }
}

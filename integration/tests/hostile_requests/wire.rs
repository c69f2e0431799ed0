//! Connections on which a test writes what no client library would: HTTP and websocket frames, byte
//! by byte.

use std::{
    fs,
    io::{self, Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    time::Duration,
};

use minidlt_integration::{
    PATIENCE,
    peer::{Credentials, client},
};
use openssl::ssl::{SslStream, SslVersion};
use socket2::{Domain, Socket, Type};

trait Stream: Read + Write + Send {}
impl<T: Read + Write + Send> Stream for T {}

pub struct Wire {
    tcp: TcpStream,
    stream: Box<dyn Stream>,
}

/// A socket with the address 127.0.0.`source`, and a small buffer for answers. The load comes from
/// 127.0.0.1, and a node counts each source by itself.
pub fn socket(source: u8) -> Socket {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    socket
        .bind(&SocketAddr::from((Ipv4Addr::new(127, 0, 0, source), 0)).into())
        .expect("an address of the loopback");
    socket.set_recv_buffer_size(16 << 10).expect("a size");
    socket
}

pub fn loopback(port: u16) -> socket2::SockAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into()
}

impl Wire {
    pub fn plain(port: u16, source: u8) -> Self {
        let socket = socket(source);
        socket.connect(&loopback(port)).expect("the port is open");
        let tcp = TcpStream::from(socket);
        tcp.set_nodelay(true).expect("set");
        Self { stream: Box::new(tcp.try_clone().expect("a second handle")), tcp }.within(PATIENCE)
    }

    pub fn tls(self, credentials: Option<&Credentials>) -> io::Result<Self> {
        let mut stream =
            SslStream::new(client(credentials, SslVersion::TLS1_3), self.tcp.try_clone()?)?;
        stream.connect().map_err(io::Error::other)?;
        Ok(Self { stream: Box::new(stream), ..self })
    }

    /// Sets the time for each read and write.
    pub fn within(self, time: Duration) -> Self {
        self.tcp
            .set_read_timeout(Some(time))
            .and_then(|()| self.tcp.set_write_timeout(Some(time)))
            .expect("set");
        self
    }

    /// Returns whether the node has taken the bytes.
    pub fn send(&mut self, bytes: impl AsRef<[u8]>) -> bool {
        self.stream.write_all(bytes.as_ref()).is_ok()
    }

    /// Reads the head of an answer of HTTP/1.1. `None` if something else comes, or nothing.
    pub fn status(&mut self) -> Option<u16> {
        let mut head = Vec::new();
        let mut byte = [0];
        while !head.ends_with(b"\r\n\r\n") {
            self.stream.read_exact(&mut byte).ok()?;
            head.push(byte[0]);
        }
        String::from_utf8_lossy(head.strip_prefix(b"HTTP/1.1 ")?.get(..3)?).parse().ok()
    }

    /// Whether the node still holds its end. This reads nothing from it.
    pub fn is_held(&self) -> bool {
        self.tcp.peer_addr().is_ok_and(|node| self.is_among(&held(node.port())))
    }

    pub fn is_among(&self, held: &[String]) -> bool {
        let Ok(SocketAddr::V4(own)) = self.tcp.local_addr() else { return false };
        held.contains(&format!("{:08X}:{:04X}", u32::from_ne_bytes(own.ip().octets()), own.port()))
    }
}

/// The other ends of the connections that a process has accepted at this port and not closed, as
/// proc_net(5) writes them.
pub fn held(port: u16) -> Vec<String> {
    let table = fs::read_to_string("/proc/thread-self/net/tcp").expect("the system's connections");
    let rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let is_held = |row: &Vec<&str>| {
        row[1].ends_with(&format!(":{port:04X}")) && row[3] == "01" && row[9] != "0"
    };
    rows.filter(is_held).map(|row| row[2].to_owned()).collect()
}

/// The head of a request. Each of `headers` ends with its line.
pub fn head(method: &str, path: &str, headers: &str) -> String {
    format!("{method} {path} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n")
}

pub fn subscription(query: &str) -> String {
    let upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n";
    head(
        "GET",
        &format!("/v1/events{query}"),
        &format!("{upgrade}Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"),
    )
}

/// The head of a websocket frame of this length, with a mask of zeros (RFC 6455, section 5.2).
pub fn websocket_head(first: u8, length: u64) -> Vec<u8> {
    match length {
        0..126 => vec![first, 0x80 | length as u8, 0, 0, 0, 0],
        _ => [&[first, 0xff][..], &length.to_be_bytes(), &[0; 4]].concat(),
    }
}

//! Connects to a node that may just have become reachable.
//!
//! The system repeats a lost SYN after 1 s, and later in ever longer pauses. An attempt that began
//! before the network healed can be late by as much. So another attempt begins beside it every
//! [`CONNECT_EVERY`], and the first that connects wins.

use std::{io, net::SocketAddr, time::Duration};

use futures_util::{StreamExt, stream::FuturesUnordered};
use tokio::{
    net::TcpStream,
    time::{MissedTickBehavior, interval, timeout},
};

/// Limit: the time between two attempts to connect. This is the longest delay after a network has
/// healed.
const CONNECT_EVERY: Duration = Duration::from_millis(400);
/// Limit: the time limit of an attempt. The first one may take as long as the whole handshake, for
/// links that are slower. So at most three attempts run at a time.
const ATTEMPT: Duration = Duration::from_millis(800);

/// Connects to one of these addresses, which are tried in turn. It fails only if all refuse. The
/// caller limits the time.
pub async fn connect(addresses: &[SocketAddr]) -> io::Result<TcpStream> {
    let mut attempts = FuturesUnordered::new();
    let mut begin = interval(CONNECT_EVERY);
    begin.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut begun = 0;
    loop {
        tokio::select! {
            _ = begin.tick() => {
                let address = addresses.get(begun % addresses.len().max(1)).ok_or(io::ErrorKind::AddrNotAvailable)?;
                attempts.push(attempt(*address, begun == 0));
                begun += 1;
            }
            Some(outcome) = attempts.next(), if !attempts.is_empty() => match outcome {
                Ok(connected) => return Ok(connected),
                Err(error) if error.kind() == io::ErrorKind::TimedOut => {}
                Err(_) if begun < addresses.len() => begin.reset_immediately(),
                // Another address may still answer.
                Err(_) if addresses.len() > 1 && !attempts.is_empty() => {}
                Err(error) => return Err(error),
            },
        }
    }
}

async fn attempt(address: SocketAddr, first: bool) -> io::Result<TcpStream> {
    let connecting = TcpStream::connect(address);
    if first { connecting.await } else { timeout(ATTEMPT, connecting).await? }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, fs};

    use socket2::{Domain, Socket, Type};
    use tokio::net::TcpListener;

    use super::*;

    fn loopback() -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], 0))
    }

    /// Returns a port where SYNs are lost, because its queue of connections to accept is full.
    fn deaf() -> (Socket, std::net::TcpStream, SocketAddr) {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket.bind(&loopback().into()).unwrap();
        socket.listen(0).unwrap();
        let address = socket.local_addr().unwrap().as_socket().unwrap();
        let waiting = std::net::TcpStream::connect(address).unwrap();
        (socket, waiting, address)
    }

    /// The local addresses of the sockets that are trying to connect to this port.
    fn attempts_to(port: u16) -> BTreeSet<String> {
        const SYN_SENT: &str = "02";
        let port = format!(":{port:04X}");
        let sockets = fs::read_to_string("/proc/net/tcp").unwrap();
        let attempt = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
            [_, local, remote, SYN_SENT, ..] if remote.ends_with(&port) => Some(local.to_owned()),
            _ => None,
        };
        sockets.lines().filter_map(attempt).collect()
    }

    #[actix_rt::test]
    async fn connecting_after_a_lost_syn_waits_for_one_more_attempt() {
        let (socket, _waiting, address) = deaf();
        let connecting = actix_rt::spawn(async move { connect(&[address]).await });
        // The system has just repeated the SYN of the first attempt. It does so again in almost a
        // second.
        tokio::time::sleep(Duration::from_millis(3_150)).await;
        assert!(!connecting.is_finished(), "nobody took it");
        let earlier = attempts_to(address.port());
        let another = async {
            while attempts_to(address.port()).is_subset(&earlier) {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(Duration::from_secs(60), another).await.expect("another attempt begins");
        let _accepted = socket.accept().unwrap();
        connecting.await.unwrap().expect("it connects");
        assert!(
            CONNECT_EVERY < Duration::from_millis(700),
            "an attempt begins before the system repeats a SYN"
        );
    }

    #[actix_rt::test]
    async fn connecting_tries_all_addresses_in_turn() {
        let (_socket, _waiting, deaf) = deaf();
        let refusing = std::net::TcpListener::bind(loopback()).unwrap().local_addr().unwrap();
        let listener = TcpListener::bind(loopback()).await.unwrap();
        let listening = listener.local_addr().unwrap();
        for addresses in [[refusing, listening], [deaf, listening], [listening, deaf]] {
            let connected = connect(&addresses).await.unwrap();
            assert_eq!(connected.peer_addr().unwrap(), listening);
        }
        let error = connect(&[refusing, refusing]).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
        assert_eq!(connect(&[]).await.unwrap_err().kind(), io::ErrorKind::AddrNotAvailable);
    }
}

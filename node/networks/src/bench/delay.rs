//! Delays all that passes between nodes, as the distance between sites does. A relay takes a node's
//! port for peers, and the node listens behind it.

use std::{
    io::{self, Read as _, Write as _},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::mpsc::sync_channel,
    thread,
    time::{Duration, Instant},
};

/// Pieces that are on their way in one direction. Then the sender waits, as at a full window.
const PIECES: usize = 1_024;
const PIECE_BYTES: usize = 64 << 10;

/// Passes each connection on to `behind`, until the process ends. It has threads: a runtime's
/// timers would add a millisecond to each way.
pub fn relay(listener: TcpListener, behind: SocketAddr, one_way: Duration) {
    let connect = move |near: TcpStream| {
        let far = TcpStream::connect(behind)?;
        carry(near.try_clone()?, far.try_clone()?, one_way)?;
        carry(far, near, one_way)
    };
    // If the node is not there yet, its peer dials again.
    thread::spawn(move || listener.incoming().for_each(|near| drop(near.and_then(connect))));
}

fn carry(mut from: TcpStream, mut to: TcpStream, delay: Duration) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (sender, on_the_way) = sync_channel::<(Instant, Vec<u8>)>(PIECES);
    thread::Builder::new().spawn(move || {
        let mut piece = vec![0; PIECE_BYTES];
        while let Ok(bytes @ 1..) = from.read(&mut piece)
            && sender.send((Instant::now() + delay, piece[..bytes].to_vec())).is_ok()
        {}
    })?;
    let deliver = move || {
        let _until_one_end_is_gone = on_the_way.into_iter().try_for_each(|(due, piece)| {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            to.write_all(&piece)
        });
        let _already_closed = to.shutdown(Shutdown::Both);
    };
    thread::Builder::new().spawn(deliver).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_come_whole_and_late_in_both_directions() {
        let [front, node] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let address = front.local_addr().unwrap();
        let one_way = Duration::from_millis(40);
        relay(front, node.local_addr().unwrap(), one_way);
        let sent: Vec<u8> = (0..1_000_000_u32).map(|at| (at % 251) as u8).collect();
        let mut peer = TcpStream::connect(address).unwrap();
        let began = Instant::now();
        let mut came = vec![0; sent.len()];
        peer.write_all(&sent).unwrap();
        let (mut accepted, _) = node.accept().unwrap();
        accepted.read_exact(&mut came).unwrap();
        assert!(came == sent && began.elapsed() >= one_way);

        let began = Instant::now();
        accepted.write_all(b"back").unwrap();
        drop(accepted);
        assert!(io::read_to_string(peer).unwrap() == "back" && began.elapsed() >= one_way);
    }
}

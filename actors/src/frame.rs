//! Frames between nodes: a length in four big-endian bytes, then that many bytes.
//!
//! A length above the limit is refused before any memory is allocated for it. The buffer grows with
//! the bytes that have arrived, not with the announced length. An empty frame only shows that its
//! sender is alive, and is not passed on.

use std::{io, sync::Arc, time::Duration};

use bytes::{Buf, Bytes, BytesMut};
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufWriter};

use crate::progress::{Progress, Way};

/// Limit: the largest frame during the handshake. A larger one closes the connection before it is
/// read. An `Alive` has a few hundred bytes, and a membership proof has its own limit.
pub const MAX_HANDSHAKE_FRAME_BYTES: usize = 64 << 10;

/// The size of the length before each frame, in bytes.
const HEADER_BYTES: usize = 4;
/// The smallest room for one read, and the largest part of one write, in bytes.
const CHUNK_BYTES: usize = 64 << 10;
/// Frames are gathered up to the size of one TLS record, in bytes.
const WRITE_BUFFER_BYTES: usize = 16 << 10;

/// Why a connection can receive or send no more frames. Counted in `connections_refused` and
/// `sessions_ended`.
#[derive(Debug, Error)]
pub enum FrameError {
    /// The other side sent too large a frame. Compare the versions; otherwise ask its operator.
    #[error(
        "a frame of {announced} bytes was announced, at most {limit} are accepted{}",
        perhaps_an_api(*announced)
    )]
    Oversized { announced: usize, limit: usize },
    /// The other side closed the connection. Normal when a node restarts.
    #[error("the other side closed the connection")]
    Closed,
    /// It closed the connection within a frame. If it repeats, ask its operator.
    #[error("the other side closed the connection within a frame")]
    Torn,
    /// The other node sent nothing for too long. Look at that node, and at the network between.
    #[error("nothing was received for {} ms", .0.as_millis())]
    Idle(Duration),
    /// The other node took nothing for too long. Do the same.
    #[error("the other side took nothing for {} ms", .0.as_millis())]
    Stalled(Duration),
    /// The connection broke. Normal when a node restarts.
    #[error("the connection failed: {0}")]
    Io(#[from] io::Error),
}

/// What an operator can do if the length is the beginning of an answer in HTTP.
fn perhaps_an_api(announced: usize) -> &'static str {
    match u32::try_from(announced).map(u32::to_be_bytes) {
        Ok([b'H', b'T', b'T', b'P']) => {
            "; this is an API's port: its address on the ledger must have that of peers_listen"
        }
        _ => "",
    }
}

impl FrameError {
    /// The name of the reason in metrics. It must not change.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Oversized { .. } => "oversized-frame",
            Self::Closed => "closed",
            Self::Torn => "torn-frame",
            Self::Idle(_) => "idle",
            Self::Stalled(_) => "stalled",
            Self::Io(_) => "io",
        }
    }
}

/// The receiving half of a connection.
pub struct FrameReader<R> {
    from: R,
    buffer: BytesMut,
    limit: usize,
    idle: Duration,
    progress: Arc<Progress>,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    /// `limit` is the largest frame, in bytes. `idle` is the longest time without any byte.
    pub fn new(from: R, limit: usize, idle: Duration) -> Self {
        Self { from, buffer: BytesMut::new(), limit, idle, progress: Progress::new() }
    }

    /// Uses a `Progress` that sees each byte when the system delivers it. `from` may need more
    /// bytes before it passes any on.
    pub fn measured_by(self, progress: Arc<Progress>) -> Self {
        Self { progress, ..self }
    }

    pub fn set_limits(&mut self, limit: usize, idle: Duration) {
        self.limit = limit;
        self.idle = idle;
    }

    /// Returns the next frame. If the future is dropped, the part that was read is kept for the
    /// next call.
    pub async fn next(&mut self) -> Result<Bytes, FrameError> {
        loop {
            if let Some(announced) = self.announced() {
                if announced > self.limit {
                    return Err(FrameError::Oversized { announced, limit: self.limit });
                }
                if self.buffer.len() - HEADER_BYTES >= announced {
                    self.buffer.advance(HEADER_BYTES);
                    if announced == 0 {
                        continue;
                    }
                    return Ok(self.buffer.split_to(announced).freeze());
                }
            }
            self.buffer.reserve(CHUNK_BYTES);
            let reading = self.from.read_buf(&mut self.buffer);
            let read = self.progress.unless_still(Way::In, self.idle, reading).await;
            match read.ok_or(FrameError::Idle(self.idle))?? {
                0 if self.buffer.is_empty() => return Err(FrameError::Closed),
                0 => return Err(FrameError::Torn),
                _ => {}
            }
        }
    }

    fn announced(&self) -> Option<usize> {
        let header = self.buffer.first_chunk::<HEADER_BYTES>()?;
        // A length that does not fit into `usize` is above any limit.
        Some(usize::try_from(u32::from_be_bytes(*header)).unwrap_or(usize::MAX))
    }
}

/// The sending half of a connection.
pub struct FrameWriter<W> {
    to: BufWriter<W>,
    stall: Duration,
    progress: Arc<Progress>,
}

impl<W: AsyncWrite + Unpin> FrameWriter<W> {
    /// `stall` is the longest time in which the other side takes no byte.
    pub fn new(to: W, stall: Duration) -> Self {
        Self {
            to: BufWriter::with_capacity(WRITE_BUFFER_BYTES, to),
            stall,
            progress: Progress::new(),
        }
    }

    /// Uses a `Progress` that sees each byte when the system takes it, also while a large write is
    /// unfinished.
    pub fn measured_by(self, progress: Arc<Progress>) -> Self {
        Self { progress, ..self }
    }

    /// Writes one frame. It may stay in the buffer until [`Self::flush`].
    pub async fn write(&mut self, frame: &[u8]) -> Result<(), FrameError> {
        let limit = u32::MAX as usize;
        let length = u32::try_from(frame.len());
        let length = length.map_err(|_| FrameError::Oversized { announced: frame.len(), limit })?;
        self.write_chunk(&length.to_be_bytes()).await?;
        for chunk in frame.chunks(CHUNK_BYTES) {
            self.write_chunk(chunk).await?;
        }
        Ok(())
    }

    /// Sends an empty frame, which shows that this side is alive.
    pub async fn beat(&mut self) -> Result<(), FrameError> {
        self.write(&[]).await?;
        self.flush().await
    }

    pub async fn flush(&mut self) -> Result<(), FrameError> {
        let flushed = self.progress.unless_still(Way::Out, self.stall, self.to.flush()).await;
        Ok(flushed.ok_or(FrameError::Stalled(self.stall))??)
    }

    async fn write_chunk(&mut self, chunk: &[u8]) -> Result<(), FrameError> {
        let written =
            self.progress.unless_still(Way::Out, self.stall, self.to.write_all(chunk)).await;
        Ok(written.ok_or(FrameError::Stalled(self.stall))??)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const IDLE: Duration = Duration::from_millis(20);

    fn reader(bytes: &[u8], limit: usize) -> FrameReader<&[u8]> {
        FrameReader::new(bytes, limit, IDLE)
    }

    #[actix_rt::test]
    async fn frames_arrive_unchanged_and_in_order() {
        // Longer than the `IDLE` of the other tests, because a busy machine may delay these frames.
        const IDLE: Duration = Duration::from_secs(10);
        let (near, far) = tokio::io::duplex(7);
        let frames = [vec![1], vec![2; 100_000]];
        let sent = [vec![], vec![1], vec![], vec![], vec![2; 100_000], vec![]];
        let writing = actix_rt::spawn(async move {
            let mut writer = FrameWriter::new(near, IDLE);
            for frame in &sent {
                writer.write(frame).await.unwrap();
            }
            writer.flush().await.unwrap();
        });
        let mut reader = FrameReader::new(far, 100_000, IDLE);
        for frame in &frames {
            assert_eq!(reader.next().await.unwrap(), frame);
        }
        writing.await.unwrap();
        assert!(matches!(reader.next().await, Err(FrameError::Closed)));
    }

    #[actix_rt::test]
    async fn frame_length_alone_allocates_no_memory() {
        let mut reader = reader(&[0xff, 0xff, 0xff, 0xff, 1], 16 << 20);
        let error = reader.next().await.unwrap_err();
        assert!(matches!(
            error,
            FrameError::Oversized { announced: 0xffff_ffff, limit: 0x100_0000 }
        ));
        assert!(!error.to_string().contains("API"));
        let answer =
            FrameError::Oversized { announced: u32::from_be_bytes(*b"HTTP") as usize, limit: 1 };
        assert!(answer.to_string().ends_with("must have that of peers_listen"), "{answer}");
        assert!(reader.buffer.capacity() <= 2 * CHUNK_BYTES);
        let mut reader = super::FrameReader::new(&[0x01, 0x00, 0x00, 0x00, 1][..], 16 << 20, IDLE);
        assert!(matches!(reader.next().await, Err(FrameError::Torn)));
        assert!(reader.buffer.capacity() <= 2 * CHUNK_BYTES);
    }

    #[actix_rt::test]
    async fn frame_timeouts_end_idle_and_stalled_connections() {
        let (near, _far) = tokio::io::duplex(16);
        let (from, to) = tokio::io::split(near);
        assert!(matches!(FrameReader::new(from, 16, IDLE).next().await, Err(FrameError::Idle(_))));
        let mut writer = FrameWriter::new(to, IDLE);
        assert!(matches!(writer.write(&[0; 100_000]).await, Err(FrameError::Stalled(_))));
    }
}

//! Records when bytes last moved on a connection, in each direction. So a slow connection is not
//! taken for a dead one.
//!
//! TLS passes on whole records only, and a frame can have many of them. A deadline for a record or
//! a frame would end slow connections. Here every byte counts that the system delivers or takes.
//!
//! The system's own timeouts do not work for this. `TCP_USER_TIMEOUT` also ends a connection whose
//! receiver is alive and slows the sender down on purpose. Keep-alive sends nothing while data is
//! unacknowledged.

use std::{
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll, ready},
    time::Duration,
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::{Instant, sleep_until},
};

/// The direction in which bytes move.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    In,
    Out,
}

/// The times at which bytes last moved.
pub struct Progress {
    began: Instant,
    /// In microseconds after `began`, for each direction.
    last: [AtomicU64; 2],
}

impl Progress {
    pub fn new() -> Arc<Self> {
        Arc::new(Self { began: Instant::now(), last: Default::default() })
    }

    fn note(&self, way: Way) {
        let micros = u64::try_from(self.began.elapsed().as_micros()).unwrap_or(u64::MAX);
        self.last[way as usize].store(micros, Ordering::Relaxed);
    }

    fn last(&self, way: Way) -> Instant {
        self.began + Duration::from_micros(self.last[way as usize].load(Ordering::Relaxed))
    }

    /// Waits until no byte has moved in this direction for `limit`. The time begins when this
    /// `Progress` was made.
    pub async fn still(&self, way: Way, limit: Duration) {
        self.still_since(self.began, way, limit).await;
    }

    async fn still_since(&self, since: Instant, way: Way, limit: Duration) {
        loop {
            let deadline = self.last(way).max(since) + limit;
            sleep_until(deadline).await;
            if self.last(way) + limit <= deadline {
                return;
            }
        }
    }

    /// Runs `doing`. Returns `None` if no byte has moved in this direction for `limit`. The time
    /// begins with this call.
    pub async fn unless_still<F: Future>(
        &self,
        way: Way,
        limit: Duration,
        doing: F,
    ) -> Option<F::Output> {
        tokio::select! {
            biased;
            done = doing => Some(done),
            () = self.still_since(Instant::now(), way, limit) => None,
        }
    }
}

/// A stream that records in a `Progress` when its bytes move.
pub struct ProgressStream<S> {
    stream: S,
    progress: Arc<Progress>,
}

impl<S> ProgressStream<S> {
    pub fn new(stream: S, progress: Arc<Progress>) -> Self {
        Self { stream, progress }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for ProgressStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        if buffer.filled().len() > before {
            self.progress.note(Way::In);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for ProgressStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let taken = ready!(Pin::new(&mut self.stream).poll_write(context, bytes))?;
        if taken > 0 {
            self.progress.note(Way::Out);
        }
        Poll::Ready(Ok(taken))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        time::sleep,
    };

    use super::*;

    /// A busy machine may delay a byte by most of this.
    const LIMIT: Duration = Duration::from_secs(1);

    #[actix_rt::test]
    async fn progress_keeps_slow_connections_and_ends_silent_ones() {
        let (near, mut far) = tokio::io::duplex(16);
        let progress = Progress::new();
        let mut near = ProgressStream::new(near, progress.clone());
        let trickle = actix_rt::spawn(async move {
            for byte in 0..8 {
                far.write_u8(byte).await.unwrap();
                sleep(LIMIT / 4).await;
            }
            far
        });
        // This takes twice the limit in total.
        let all = progress.unless_still(Way::In, LIMIT, async {
            let mut bytes = [0; 8];
            near.read_exact(&mut bytes).await.map(|_| bytes)
        });
        assert_eq!(all.await.expect("it moved").unwrap(), [0, 1, 2, 3, 4, 5, 6, 7]);
        let _far = trickle.await.unwrap();
        assert!(progress.unless_still(Way::In, LIMIT, near.read_u8()).await.is_none());
    }

    #[actix_rt::test]
    async fn progress_is_separate_for_each_direction() {
        let (near, mut far) = tokio::io::duplex(16);
        let progress = Progress::new();
        let mut near = ProgressStream::new(near, progress.clone());
        let talking = actix_rt::spawn(async move {
            while far.read_u8().await.is_ok() {
                sleep(LIMIT / 4).await;
            }
        });
        let writing = progress.unless_still(Way::In, LIMIT, async {
            while near.write_u8(0).await.is_ok() {}
            pending::<()>().await;
        });
        assert!(writing.await.is_none(), "what goes out is not what comes in");
        drop(near);
        talking.await.unwrap();
    }
}

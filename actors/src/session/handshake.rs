//! The handshake between two nodes: TLS, then an `Alive` in each direction.
//!
//! ```text
//! dialling node                              accepting node
//!   TCP, TLS 1.3, both certificates: CA of the organisation, an enrolled node
//!   Alive{network, height, head, binding} →  ← Alive{network, height, head, binding}
//!   checks signature, sender,                  checks the same
//!   network, binding
//! ```
//!
//! TLS proves who has the certificate's key, and the signature of the `Alive` proves who has the
//! node's signing key. The binding proves that both are at the two ends of this connection. So an
//! attacker in the middle cannot forward an `Alive`, even with a stolen or wrongly issued
//! certificate.
//!
//! A node that is behind may not know the current signing key of the other node. That node then
//! proves it ([`super::membership`]).
//!
//! Of two nodes, the one with the smaller identity dials. If both did, they might keep different
//! connections, because a newer one replaces the older. If an attempt is silent, the dialling node
//! begins another one beside it. The silent one may still succeed later, but replaces nothing: the
//! time of connecting decides which is newer.
//!
//! The node with the larger identity dials only if its peer does not reach it. It may have moved,
//! and then only it knows its address. Its connection is replaced by one that the node with the
//! smaller identity has dialled.

use std::{io, net::SocketAddr, pin::Pin, sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::{StreamExt, stream::FuturesUnordered};
use minidlt_config::authority::{Chain, check_revocation};

use minidlt_protocol::{
    limits::MAX_FRAME_BYTES,
    membership::MAX_MEMBERSHIP_PROOF_BYTES,
    message::{self, Alive, Content, MessageError, Recipient, SyncContent},
    registry::UnfitRules,
    types::{Hash, Identity, RulesVersion},
};
use minidlt_proxy::Proxy;
use minidlt_services::{
    members::Members,
    messages::{
        network::Routes,
        signer::SignFrame,
        verifier::{CheckedContent, Open},
    },
    programs::Program,
    tls::{self, Current, Live, TlsRefusal},
};
use minidlt_storage::fatal;
use openssl::{ssl::SslRef, x509::X509VerifyResult};
use socket2::SockRef;
use tokio::{
    io::{ReadHalf, WriteHalf},
    net::TcpStream,
    time::{Instant, sleep_until, timeout},
};
use tokio_openssl::SslStream;

use super::{
    connect::connect,
    disconnect::DisconnectReason,
    membership::{ProofRequest, ProofRequests},
};
use crate::{
    frame::{FrameError, FrameReader, FrameWriter, MAX_HANDSHAKE_FRAME_BYTES},
    progress::{Progress, ProgressStream, Way},
};

/// Limit: most bytes that wait in the system to be sent, besides those that are on their way.
/// Urgent frames cannot overtake them. And with many of them, this node would not notice whether
/// the other side takes any.
const UNSENT_BYTES: u32 = 64 << 10;

type Stream = SslStream<ProgressStream<TcpStream>>;

/// A connection whose other end has proved who it is.
pub struct Connection {
    pub peer: Identity,
    pub address: SocketAddr,
    /// When it was connected.
    pub began: Instant,
    pub certificate: Chain,
    pub alive: Alive,
    pub program: Program,
    pub reader: FrameReader<ReadHalf<Stream>>,
    pub writer: FrameWriter<WriteHalf<Stream>>,
}

/// What a handshake needs.
pub struct Handshaker {
    pub me: Identity,
    pub network: Hash,
    pub asking: Arc<ProofRequests>,
    pub members: Members,
    pub tls: Arc<Live>,
    pub routes: Routes,
    /// The time limit of a handshake, from connecting to the other's `Alive`.
    pub limit: Duration,
    /// The longest time without any byte, in a session and in a handshake that this node has
    /// dialled.
    pub idle: Duration,
    /// The longest time without any byte in a dialled handshake, before another one begins beside
    /// it.
    pub beside: Duration,
    /// The longest time in which the other side takes no byte.
    pub stall: Duration,
}

impl Handshaker {
    /// Does the handshake with a node that has connected.
    pub async fn accept(
        &self,
        tcp: TcpStream,
        address: SocketAddr,
    ) -> Result<Connection, DisconnectReason> {
        let began = Instant::now();
        let shaking = async {
            let progress = Progress::new();
            let tls = self.tls.now();
            let mut stream = stream(&tls, tcp, &progress)?;
            let accepted = Pin::new(&mut stream).accept().await;
            accepted.map_err(|error| tls_failed(error, stream.ssl()))?;

            let peer = self.identify(&tls, stream.ssl())?;
            if peer == self.me {
                return Err(DisconnectReason::WrongSide(peer));
            }
            self.greet(stream, progress, peer, (address, began)).await
        };

        timeout(self.limit, shaking).await.map_err(|_| DisconnectReason::HandshakeTimeout)?
    }

    /// Connects to a node at one of its addresses, and does the handshake. If the handshake is
    /// silent, another attempt begins beside it, and the first to succeed wins. TCP repeats what a
    /// failed network lost, but if it lost a SYN, too, this can take 3 s (RFC 6298, 5.7).
    pub async fn dial(
        &self,
        node: &Identity,
        addresses: &[SocketAddr],
    ) -> Result<Connection, DisconnectReason> {
        let deadline = Instant::now() + self.limit;
        let mut shaking = FuturesUnordered::new();
        let mut newest: Option<Arc<Progress>> = None;

        loop {
            let connecting = async {
                if let Some(progress) = &newest {
                    progress.still(Way::In, self.beside).await;
                }
                connect(addresses).await
            };
            tokio::select! {
                connected = connecting => match connected {
                    Ok(tcp) => {
                        let progress = Progress::new();
                        newest = Some(progress.clone());
                        shaking.push(async move {
                            progress.unless_still(Way::In, self.idle, self.shake(node, tcp, progress.clone())).await
                        });
                    }
                    Err(error) if shaking.is_empty() => return Err(DisconnectReason::Unreachable(error)),
                    // The handshakes under way may still succeed. The next attempt begins after a
                    // pause.
                    Err(_) => newest = Some(Progress::new()),
                },
                Some(shaken) = shaking.next(), if !shaking.is_empty() => match shaken {
                    Some(Err(_)) if !shaking.is_empty() => {}
                    Some(result) => return result,
                    // This handshake was silent for too long. Another one is under way, or begins
                    // now.
                    None => {}
                },
                () = sleep_until(deadline) => {
                    if shaking.is_empty() {
                        return Err(DisconnectReason::Unreachable(io::ErrorKind::TimedOut.into()));
                    }
                    return Err(DisconnectReason::HandshakeTimeout);
                }
            }
        }
    }

    /// Connects to a node through an HTTP proxy, and does the handshake. The proxy resolves the
    /// node's name.
    pub async fn dial_through(
        &self,
        node: &Identity,
        proxy: &Proxy,
    ) -> Result<Connection, DisconnectReason> {
        let tcp = proxy.tunnel().await.map_err(DisconnectReason::Unreachable)?;
        timeout(self.limit, self.shake(node, tcp, Progress::new()))
            .await
            .map_err(|_| DisconnectReason::HandshakeTimeout)?
    }

    /// Does the dialling side of the handshake, and checks that the other end is `node`.
    async fn shake(
        &self,
        node: &Identity,
        tcp: TcpStream,
        progress: Arc<Progress>,
    ) -> Result<Connection, DisconnectReason> {
        let address = tcp.peer_addr().map_err(DisconnectReason::Unreachable)?;
        let began = Instant::now();

        let tls = self.tls.now();
        let mut stream = stream(&tls, tcp, &progress)?;
        let connected = Pin::new(&mut stream).connect().await;
        connected.map_err(|error| tls_failed(error, stream.ssl()))?;

        let found = self.identify(&tls, stream.ssl())?;
        if found != *node {
            return Err(DisconnectReason::OtherNode { expected: node.clone(), found });
        }
        self.greet(stream, progress, found, (address, began)).await
    }

    fn identify(&self, tls: &Current, ssl: &SslRef) -> Result<Identity, TlsRefusal> {
        let identity = tls.authority.identify(ssl)?;
        if self.members.accepts(&identity) {
            Ok(identity)
        } else {
            Err(TlsRefusal::NotANode(identity))
        }
    }

    /// Completes a handshake after TLS: exchanges `Alive` messages, and checks the peer's signature
    /// and version of the rules.
    async fn greet(
        &self,
        stream: Stream,
        progress: Arc<Progress>,
        peer: Identity,
        (address, began): (SocketAddr, Instant),
    ) -> Result<Connection, DisconnectReason> {
        let binding = tls::binding(stream.ssl(), &self.network)?;
        let Some(knows) = tls::known_to_both(stream.ssl()) else {
            return Err(DisconnectReason::UnsupportedRelease(peer));
        };

        let certificate = Chain::of_peer(stream.ssl()).ok_or(TlsRefusal::NoCertificate)?;
        check_revocation(&certificate, &peer, &self.members.peers())?;

        let (from, to) = tokio::io::split(stream);
        // The read timeout is well beyond the handshake's limit, so that even a busy node reports
        // silence as a handshake timeout.
        let silence = 2 * self.limit;
        let mut reader = FrameReader::new(from, MAX_HANDSHAKE_FRAME_BYTES, silence)
            .measured_by(progress.clone());
        let mut writer = FrameWriter::new(to, self.stall).measured_by(progress);

        writer.write(&self.alive(&peer, binding).await?).await?;
        writer.flush().await?;

        let frame = reader.next().await?;
        let alive = match self.check(&frame, &peer, binding).await {
            Err(refused @ DisconnectReason::Message(MessageError::Signature { .. }))
                if self.is_behind(&frame) =>
            {
                reader.set_limits(MAX_MEMBERSHIP_PROOF_BYTES, silence);
                let Self { network, asking, members, routes, .. } = self;
                let introducing =
                    ProofRequest { network: *network, asking, members, routes, peer: &peer };
                // If the peer does not answer, it is refused for its signature, as if it had not
                // been asked.
                match timeout(self.limit / 2, introducing.ask(&mut reader, &mut writer)).await {
                    Ok(Ok(true)) => self.check(&frame, &peer, binding).await?,
                    Ok(Err(ended)) => return Err(ended),
                    Ok(Ok(false)) | Err(_) => return Err(refused),
                }
            }
            checked => checked?,
        };

        let program = Program { knows, in_force: alive.rules, version: alive.program.clone() };
        self.check_rules(&peer, program.clone())?;

        reader.set_limits(MAX_FRAME_BYTES, self.idle);
        Ok(Connection { peer, address, began, certificate, alive, program, reader, writer })
    }

    /// Makes this node's `Alive` for this connection.
    async fn alive(&self, peer: &Identity, binding: Hash) -> Result<Bytes, DisconnectReason> {
        let network = self.network;
        let head = self.members.head();
        let rules = self.members.registry().rules;
        let program = env!("CARGO_PKG_VERSION").parse().ok();
        let alive = Alive {
            network,
            height: head.height,
            head: head.hash,
            binding: Some(binding),
            rules,
            program,
        };

        let content = Content::Sync(SyncContent::Alive(alive));
        Ok(self
            .routes
            .sign_message
            .send(SignFrame { recipient: Recipient::One(peer.clone()), content })
            .await??)
    }

    /// Verifies that a frame is the peer's `Alive` for this network and this connection.
    async fn check(
        &self,
        frame: &Bytes,
        peer: &Identity,
        binding: Hash,
    ) -> Result<Alive, DisconnectReason> {
        let opened =
            self.routes.urgent.send(Open { frame: frame.clone(), connected: peer.clone() }).await?;
        let alive = match opened {
            Ok(CheckedContent::Sync(SyncContent::Alive(alive))) => alive,
            Ok(_) => return Err(DisconnectReason::NotAlive),
            Err(error) => return Err(self.explain(error, frame)),
        };

        if alive.network != self.network {
            return Err(DisconnectReason::OtherNetwork {
                theirs: alive.network,
                ours: self.network,
            });
        }
        if alive.binding != Some(binding) {
            return Err(DisconnectReason::OtherBinding);
        }
        Ok(alive)
    }

    /// Refuses a peer if one of the two programs does not know the rules of the other's ledger.
    /// This node stops if enough validators report rules that its own program does not know.
    fn check_rules(&self, peer: &Identity, program: Program) -> Result<(), DisconnectReason> {
        let programs = self.members.programs();
        let in_force = self.members.registry().rules;
        let knows = program.knows;
        let theirs = program.in_force;
        programs.heard(peer.clone(), program);

        let validators = self.members.validators();
        if let Some(version) =
            programs.missing_here(validators.as_slice().iter().map(|one| &one.identity))
        {
            fatal::stop_until_mended(UnfitRules::Unknown(version));
        }

        if theirs > RulesVersion::LATEST {
            return Err(DisconnectReason::UnknownRules(UnfitRules::Unknown(theirs)));
        }
        if knows < in_force {
            Err(DisconnectReason::OldProgram { knows, in_force })
        } else {
            Ok(())
        }
    }

    /// Whether the other node says that its chain is longer. It may then have a signing key that
    /// this node does not know yet. This claim is not verified. It only makes this node ask for a
    /// proof.
    fn is_behind(&self, frame: &[u8]) -> bool {
        said(frame).is_some_and(|alive| alive.height > self.members.head().height)
    }

    /// Finds the best reason for a refused message. The network is part of what is signed, so a
    /// message of another network seems to have an invalid signature. If the message itself names
    /// another network, that is the better reason. This unverified claim is used for nothing else.
    fn explain(&self, error: MessageError, frame: &[u8]) -> DisconnectReason {
        match (&error, said(frame)) {
            (MessageError::Signature { .. }, Some(alive)) if alive.network != self.network => {
                DisconnectReason::OtherNetwork { theirs: alive.network, ours: self.network }
            }
            _ => DisconnectReason::Message(error),
        }
    }
}

/// Reads an `Alive` without any verification.
fn said(frame: &[u8]) -> Option<Alive> {
    match message::claimed(frame, MAX_HANDSHAKE_FRAME_BYTES)? {
        Content::Sync(SyncContent::Alive(alive)) => Some(alive),
        _ => None,
    }
}

/// Makes a TLS stream that records when its bytes move.
fn stream(
    tls: &Current,
    tcp: TcpStream,
    progress: &Arc<Progress>,
) -> Result<Stream, DisconnectReason> {
    let unsent = SockRef::from(&tcp).set_tcp_notsent_lowat(UNSENT_BYTES);
    tcp.set_nodelay(true).and(unsent).map_err(FrameError::Io)?;
    Ok(SslStream::new(tls::connection(&tls.peer)?, ProgressStream::new(tcp, progress.clone()))?)
}

fn tls_failed(error: openssl::ssl::Error, ssl: &SslRef) -> DisconnectReason {
    match ssl.verify_result() {
        X509VerifyResult::OK => DisconnectReason::Tls(error.to_string()),
        refused => {
            let subject = tls::refused_subject(ssl).unwrap_or_else(|| "nobody".into());
            DisconnectReason::UntrustedCertificate {
                subject,
                reason: refused.error_string().to_owned(),
            }
        }
    }
}

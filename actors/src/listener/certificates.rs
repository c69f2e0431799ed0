//! The certificates of connected nodes, which can be revoked or renewed while a connection lasts.

use actix::{AsyncContext as _, Context};
use minidlt_config::{authority::check_revocation, tls::Validity};
use minidlt_protocol::{
    codec,
    message::{Content, Message, Recipient},
};
use minidlt_services::{
    clock, messages::network::Class, metrics::certificate_gauge, tls::LOOK_EVERY,
};

use super::{Listener, Settings, peer::PeerEntry};
use crate::session::Session;

impl Listener {
    pub(super) fn watch_certificates(&self, ctx: &mut Context<Self>) {
        let first = self.settings.tls.certificates().own;
        ctx.run_interval(LOOK_EVERY, move |listener, _| {
            if let Some(own) =
                listener.settings.tls.certificates().own.filter(|own| Some(*own) != first)
            {
                listener.announce_renewal(own);
            }
            listener.measure();
        });
    }

    /// Such a node may come back with a new certificate.
    pub(super) fn close_revoked(&mut self, ctx: &mut Context<Self>) {
        let registry = self.settings.members.peers();
        let revoked = self.others.iter_mut().filter_map(|(peer, other)| {
            let why = check_revocation(&other.session()?.chain, peer, &registry).err()?.into();
            other.failed(&why);
            Some((peer.clone(), other.take()?, why))
        });
        for (peer, session, why) in revoked.into_iter().collect::<Vec<_>>() {
            self.close(&peer, session, why, ctx);
            self.dial_again(&peer, ctx);
        }
        self.measure();
    }

    pub(super) fn measure(&mut self) {
        let Settings { metrics, members, tls, .. } = &self.settings;
        certificate_gauge(
            metrics,
            "peer",
            self.others
                .values()
                .filter_map(PeerEntry::session)
                .filter_map(Session::certificate)
                .min(),
        );
        let known = self.others.iter_mut().filter_map(|(peer, other)| {
            other.certificate =
                other.session().and_then(Session::certificate).or(other.certificate);
            Some((peer.clone(), other.certificate?))
        });
        tls.observe(members.peers(), known.collect());
    }

    fn announce_renewal(&mut self, own: Validity) {
        let me = &self.settings.me;
        let content = Content::Renewed { issued: own.issued, expires: own.timestamp() };
        let frame = || {
            codec::encode(&Message::unsigned(me.clone(), Recipient::All, clock::now(), &content))
                .into()
        };
        for session in self.others.values_mut().filter_map(PeerEntry::session_mut) {
            if session.told != Some(own) && session.push(Class::Sync, frame(), None) {
                session.told = Some(own);
            }
        }
    }
}

//! `minidlt proposals sign`, `decline`, `comment` and `withdraw`.

use std::{
    cell::{Cell, RefCell},
    io::Write as _,
    path::PathBuf,
    slice,
    time::Instant,
};

use minidlt_client::{
    ClientError, NodeClient, Session,
    api::{
        authorities::AuthorityNotices,
        patiently,
        proposals::{Proposal, missing},
    },
    changes::{read_draft, result_of},
    keyed::Keys,
    proposals::{Review, add_note, withdraw, withdrawal_of},
};
use minidlt_protocol::{
    proposals::{NoteKind, Outcome},
    state::ExecutionResult,
    transaction::Operation,
    types::{Hash, Identity},
};

use super::{
    selection::{Choice, choose, each, find, id},
    show::{Extent, present},
    words::{not_asked, review_text},
};
use crate::{
    change::{
        author::{Delivery, warn_if_cut_off},
        commit::{PATIENCE, decided, follow},
        impact,
    },
    commands::records::endorse::unseen,
    failure::Failure,
    flags::{connect::ConnectNode, keys::signing_key},
    say,
};

/// Show and sign one or more proposals
///
/// Full ids are required, so that nobody can substitute another proposal. To sign many, run
/// `proposals list --mine --out FILE`, review the file, delete the lines that you do not want to
/// sign, and pass it to --from.
///
/// If yours is the last required signature, the nodes submit the proposal and the command waits
/// until it is committed.
#[derive(Debug, clap::Args)]
pub struct Sign {
    #[command(flatten)]
    connect: ConnectNode,
    /// Full proposal ids
    #[arg(value_name = "ID", required_unless_present = "from")]
    ids: Vec<Hash>,
    /// Read proposal ids from the start of each line of this file
    #[arg(long, value_name = "FILE", conflicts_with = "ids")]
    from: Option<PathBuf>,
    /// Show the proposals, and what you would pay, without signing anything
    #[arg(long)]
    check: bool,
}

/// Decline proposals
///
/// Your reason is signed, and visible to everyone who can see the proposal. You cannot sign the
/// proposal afterwards. It is closed once the remaining signers can no longer satisfy its policy.
#[derive(Debug, clap::Args)]
pub struct Decline {
    #[command(flatten)]
    several: Several,
    /// The reason for declining
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

/// Add a signed comment to a proposal, visible only to its parties
#[derive(Debug, clap::Args)]
pub struct Remark {
    #[command(flatten)]
    connect: ConnectNode,
    /// The proposal's id, or a prefix of it
    #[arg(value_name = "ID", value_parser = id)]
    id: String,
    /// The comment
    #[arg(value_name = "TEXT")]
    text: String,
}

/// Withdraw your proposals or, as an admin, your organisation's
///
/// Waits until the withdrawal is committed, and fails if the proposal was committed first. If you
/// endorsed someone else's proposal, your signature is withdrawn. An admin withdraws all of the
/// organisation's signatures.
#[derive(Debug, clap::Args)]
#[command(mut_arg("ids", |ids| ids.required_unless_present("file")))]
pub struct Withdraw {
    #[command(flatten)]
    several: Several,
    /// Withdraw the transaction in this file, which was circulated for endorsement
    #[arg(long, value_name = "FILE", conflicts_with_all = ["ids", "from"])]
    file: Option<PathBuf>,
    /// Write one withdrawal to FILE for signing with a token, instead of submitting it
    #[arg(long, value_name = "FILE", conflicts_with = "from")]
    out: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
struct Several {
    #[command(flatten)]
    connect: ConnectNode,
    /// Proposal ids, or prefixes of them
    #[arg(value_name = "ID", value_parser = id, required_unless_present = "from")]
    ids: Vec<String>,
    /// Read proposal ids from the start of each line of this file
    #[arg(long, value_name = "FILE", conflicts_with = "ids")]
    from: Option<PathBuf>,
}

impl Several {
    /// Applies `act` to each chosen proposal. If the command line names only one, the command fails
    /// with that proposal's own error.
    async fn each(
        &self,
        node: &NodeClient,
        what: &'static str,
        act: impl AsyncFn(&Choice) -> Result<String, Failure>,
    ) -> Result<(), Failure> {
        let choices = choose(&self.ids, self.from.as_deref(), node).await?;
        if let ([one], None) = (&choices[..], &self.from) {
            let said = act(one).await?;
            return Ok(writeln!(say::out(), "proposal {} {said}", one.id)?);
        }
        each(&choices, what, async |choice| act(choice).await.map(Some)).await?.conclude()
    }
}

fn check_asked(proposal: &Proposal, user: &Identity) -> Result<(), Failure> {
    not_asked(proposal, user).map_or(Ok(()), |why| Err(Failure::failed(ClientError::Usage(why))))
}

impl Sign {
    pub async fn run(self) -> Result<(), Failure> {
        let session = self.connect.session()?;
        let (node, _) = session.first_alive().await?;
        if let [id] = &self.ids[..]
            && !self.check
        {
            return sign_one(id, &session, &node).await;
        }

        let ids: Vec<String> = self.ids.iter().map(Hash::to_string).collect();
        let choices = choose(&ids, self.from.as_deref(), &node).await?;
        if self.check {
            return check_all(&choices, &session, &node).await;
        }
        sign_all(&choices, &session, &node).await
    }
}

/// Shows each chosen proposal, and fails if the user could not sign one.
async fn check_all(
    choices: &[Choice],
    session: &Session,
    node: &NodeClient,
) -> Result<(), Failure> {
    let user = &*session.user;
    let keys = Keys::of_node(node).await;

    let check = async |choice: &Choice| -> Result<Option<String>, Failure> {
        let review = choice.fetch(node, &user.network).await?;
        if review.proposal.endorsers.contains(&user.identity) {
            return Ok(Some("signed before".into()));
        }

        present(&review, Extent::Differences, session, node).await?.map_err(unseen)?;
        check_asked(&review.proposal, &user.identity)?;
        choice.check(&review, &user.identity.organisation, &keys)?;
        Ok(Some("can be signed; nothing was".into()))
    };
    each(choices, "checked", check).await?.conclude()
}

async fn sign_one(id: &Hash, session: &Session, node: &NodeClient) -> Result<(), Failure> {
    let review = Review::fetch(node, id, &session.user.network).await?;
    let user = &*session.user;
    present(&review, Extent::Differences, session, node).await?.map_err(unseen)?;
    check_asked(&review.proposal, &user.identity)?;
    warn_if_cut_off(&review.draft.body.operation, node).await;

    let proposal = review.sign(node, &user.identity, &signing_key(user)?).await?;
    writeln!(say::out(), "signed by {}; it waits for {}", user.identity, missing(&proposal))?;
    if proposal.complete { follow(node, &review.draft).await } else { Ok(()) }
}

/// Signs each chosen proposal. Then waits until the proposals that now have all signatures are
/// committed.
async fn sign_all(choices: &[Choice], session: &Session, node: &NodeClient) -> Result<(), Failure> {
    let user = &*session.user;
    let keys = Keys::of_node(node).await;
    let complete = RefCell::new(Vec::new());
    let key = signing_key(user)?;
    let authorities = AuthorityNotices::default();

    let sign = async |choice: &Choice| -> Result<Option<String>, Failure> {
        let review = choice.fetch(node, &user.network).await?;
        if review.proposal.endorsers.contains(&user.identity) {
            return Ok(Some("signed before".into()));
        }

        check_asked(&review.proposal, &user.identity)?;
        choice.check(&review, &user.identity.organisation, &keys)?;
        node.note_authorities(keys.catalog().books_of(&review.draft.body.operation), &authorities)
            .await?;
        impact::note(&review.draft.body.operation, session).await;

        let proposal = patiently(async || review.sign(node, &user.identity, &key).await).await?;
        complete.borrow_mut().extend(proposal.complete.then(|| Choice::of(choice.id)));

        let unread = choice
            .text
            .is_none()
            .then(|| format!(": {}", review_text(&review, &user.identity.organisation, &keys)));
        Ok(Some(format!(
            "signed; it waits for {}{}",
            missing(&proposal),
            unread.unwrap_or_default()
        )))
    };
    let signed = each(choices, "signed", sign).await?;

    let complete = complete.take();
    if complete.is_empty() {
        return signed.conclude();
    }

    // The proposals share one deadline, which each outcome extends. So if the author's nodes are
    // down, the timeout passes once, and not once for each proposal.
    let deadline = Cell::new(Instant::now() + PATIENCE);
    let commit = async |Choice { id, .. }: &Choice| -> Result<Option<String>, Failure> {
        let outcome = decided(node, id, deadline.get()).await?;
        deadline.set(Instant::now() + PATIENCE);
        match result_of(outcome) {
            Ok((_, ExecutionResult::Failed { reason })) | Err(reason) => {
                Err(ClientError::Usage(reason).into())
            }
            Ok(_) => Ok(None),
        }
    };
    let committed = each(&complete, "committed", commit).await?;
    signed.conclude().map_err(Failure::tell_now).and(committed.conclude())
}

impl Decline {
    pub async fn run(self) -> Result<(), Failure> {
        let session = self.several.connect.session()?;
        let (node, _) = session.first_to_sign_for().await?;
        let user = &*session.user;
        let key = signing_key(user)?;
        let keys = Keys::of_node(&node).await;

        let decline = async |choice: &Choice| -> Result<String, Failure> {
            let review = choice.fetch(&node, &user.network).await?;
            let mut notes = review.proposal.notes.iter().map(|signed| &signed.note);
            if notes.any(|note| note.kind == NoteKind::Decline && note.by == user.identity) {
                return Ok("declined before".into());
            }
            check_asked(&review.proposal, &user.identity)?;
            choice.check(&review, &user.identity.organisation, &keys)?;

            let proposal =
                add_note(&node, (user, &key), &choice.id, (NoteKind::Decline, &self.reason, None))
                    .await?;
            Ok(match proposal.ended {
                Some(_) => "declined; it has ended".into(),
                None => format!(
                    "declined; it still waits for {}, who may sign in your place",
                    missing(&proposal)
                ),
            })
        };

        self.several.each(&node, "declined", decline).await
    }
}

impl Remark {
    pub async fn run(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        let own = session.user.identity.organisation.clone();
        session.only_of(slice::from_ref(&own)).await.map_err(|error| match error {
            ClientError::Usage(_) => ClientError::Usage(format!(
                "only the parties may read a comment: specify a node of {own} with --node"
            )),
            error => error,
        })?;

        let (node, _) = session.first_to_sign_for().await?;
        let user = &*session.user;
        let id = find(&self.id, &node).await?;
        add_note(&node, (user, &signing_key(user)?), &id, (NoteKind::Remark, &self.text, None))
            .await?;
        Ok(writeln!(say::out(), "proposal {id} has your remark")?)
    }
}

impl Withdraw {
    pub async fn run(self) -> Result<(), Failure> {
        let session = self.several.connect.session()?;
        let (node, _) = session.first_alive().await?;
        let user = &*session.user;

        let draft = match (&self.file, &self.out, &self.several.ids[..]) {
            (None, None, _) => return self.each(&session, &node).await,
            (Some(file), ..) => read_draft(file, &user.network)?,
            (None, _, [id]) => {
                Review::fetch(&node, &find(id, &node).await?, &user.network).await?.draft
            }
            _ => {
                return Err(ClientError::Usage(
                    "--out holds one withdrawal: name one proposal".into(),
                )
                .into());
            }
        };

        let operation = Operation::Withdraw(withdrawal_of(&draft, &user.identity).into());
        Delivery::to(self.out).carry_out(session, &node, operation).await
    }

    /// Withdraws each chosen proposal on the ledger.
    async fn each(&self, session: &Session, node: &NodeClient) -> Result<(), Failure> {
        let keys = Keys::of_node(node).await;
        let act = async |choice: &Choice| -> Result<String, Failure> {
            let review = choice.fetch(node, &session.user.network).await?;
            // The private content of a withdrawn proposal is gone, so its line in the `--from` file
            // cannot be checked.
            let has_ended = review
                .proposal
                .ended
                .as_ref()
                .is_some_and(|ending| ending.outcome == Outcome::Withdrawn);
            if !has_ended {
                choice.check(&review, &session.user.identity.organisation, &keys)?;
            }

            // The withdrawal is submitted even if the proposal has ended, because it may have been
            // closed only at the nodes, which does not bind.
            let withdrawal = withdrawal_of(&review.draft, &session.user.identity);
            let signer = withdrawal.user.clone();
            withdraw(session, withdrawal).await?;

            if signer != review.draft.body.author {
                return Ok(format!("no longer has the signature of {signer}"));
            }
            if has_ended && self.several.from.is_some() {
                return Ok("withdrawn before".into());
            }
            Ok("withdrawn".into())
        };

        self.several.each(node, "withdrawn", act).await
    }
}

//! The flags by which a user agrees to pay what records say, or declines to.

#[derive(Debug, Default, clap::Args)]
pub struct Consent {
    /// Agree to pay, issue or authorise all that the records say; review them first with --check
    #[arg(long, help_heading = "Signing")]
    pub consent: bool,
    /// Change the records without agreeing to pay, as for a remark or a confirmation
    #[arg(long, conflicts_with = "consent", help_heading = "Signing")]
    pub no_consent: bool,
}

impl Consent {
    /// Returns whether the user agrees, if a flag says so.
    pub fn choice(&self) -> Option<bool> {
        (self.consent || self.no_consent).then_some(self.consent)
    }
}

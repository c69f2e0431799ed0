//! Tells the user of the authorities of books.

pub use minidlt_client_core::authority::AuthorityNotices;
use minidlt_protocol::types::Name;

use crate::{error::ClientError, transport::node::NodeClient};

impl NodeClient {
    /// Gives a notice for each of these books in which another organisation can freeze accounts and
    /// force moves.
    pub async fn note_authorities(
        &self,
        books: impl IntoIterator<Item = Name>,
        given: &AuthorityNotices,
    ) -> Result<(), ClientError> {
        let Some(organisation) = self.user_organisation() else { return Ok(()) };
        let notices = given
            .of_books(self, books, organisation)
            .await
            .map_err(|error| self.error_of(error))?;
        notices.iter().for_each(|notice| self.notices.note(notice));
        Ok(())
    }
}

//! Links that open the console.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use minidlt_config::{ConfigError, read_private};
use minidlt_wire::{Link, NewLink};
use openssl::{
    rand::rand_bytes,
    symm::{Cipher, encrypt_aead},
};

use crate::{Session, error::ClientError, transport::node::JSON};

impl Session {
    /// A link that signs the user in, once. With the key, it also lets the browser sign: the node
    /// gets the key encrypted, and the secret is only behind the link's `#`.
    pub async fn console_link(mut self, with_key: bool) -> Result<String, ClientError> {
        let (sealed_key, secret) = with_key.then(|| self.sealed_key()).transpose()?.unzip();
        // Whoever supplies the page can read the link.
        let home = self.user.home().clone();
        self.only_of(std::slice::from_ref(&home)).await.map_err(|error| match error {
            ClientError::Usage(_) => ClientError::Usage(format!(
                "a link to the console needs a node of {home}, and none of the nodes tried is \
                 proven to be one; specify one with --node. An organisation without a node works \
                 in the console only if it joined as a hosted member"
            )),
            other => other,
        })?;
        let (node, _) = self.first_answering().await?;
        let request = serde_json::to_vec(&NewLink { sealed_key }).expect("text is JSON");
        let Link { url, .. } = node.post("/v1/sign-in-links", JSON, request).await?;
        Ok([Some(url), secret].into_iter().flatten().collect::<Vec<_>>().join("/"))
    }

    /// The nonce, the key's file under AES-256-GCM and the tag; and the secret.
    fn sealed_key(&self) -> Result<(String, String), ClientError> {
        self.user.signing_key()?;
        let pem = read_private(&self.user.key)
            .map_err(|problem| ConfigError::file(&self.user.key, problem))?;
        let mut secret = [0; 32];
        let mut nonce = [0; 12];
        let mut tag = [0; 16];
        rand_bytes(&mut secret).and_then(|()| rand_bytes(&mut nonce))?;
        let sealed =
            encrypt_aead(Cipher::aes_256_gcm(), &secret, Some(&nonce), &[], &pem, &mut tag)?;
        Ok((
            URL_SAFE_NO_PAD.encode([&nonce[..], &sealed, &tag].concat()),
            URL_SAFE_NO_PAD.encode(secret),
        ))
    }
}

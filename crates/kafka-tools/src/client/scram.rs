//! The client side of SCRAM (RFC 5802). As in Kafka, passwords are not normalized with SASLprep.
//!
//! rsasl cannot send the `tokenauth` extension that delegation tokens require (KIP-48).

use base64::{Engine, prelude::BASE64_STANDARD as BASE64};
use openssl::{
    hash::{MessageDigest, hash},
    pkcs5::pbkdf2_hmac,
    pkey::PKey,
    sign::Signer,
};

use crate::error::{Error, Result};

pub(crate) const MIN_ITERATIONS: i32 = 4096;

/// The discriminants are the mechanism numbers of the credential APIs (KIP-554).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mechanism {
    Sha256 = 1,
    Sha512 = 2,
}

impl Mechanism {
    pub(crate) const ALL: [Mechanism; 2] = [Mechanism::Sha256, Mechanism::Sha512];

    pub(crate) fn named(name: &str) -> Option<Mechanism> {
        Mechanism::ALL.into_iter().find(|mechanism| mechanism.name() == name)
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Mechanism::Sha256 => "SCRAM-SHA-256",
            Mechanism::Sha512 => "SCRAM-SHA-512",
        }
    }

    pub(crate) fn salted_password(self, password: &str, salt: &[u8], iterations: i32) -> Result<Vec<u8>> {
        if iterations < MIN_ITERATIONS {
            let name = self.name();
            return Err(Error::Invalid(format!(
                "{name} requires at least {MIN_ITERATIONS} iterations, not {iterations}"
            )));
        }
        let mut salted = vec![0; self.digest().size()];
        pbkdf2_hmac(password.as_bytes(), salt, iterations as usize, self.digest(), &mut salted)?;
        Ok(salted)
    }

    fn digest(self) -> MessageDigest {
        match self {
            Mechanism::Sha256 => MessageDigest::sha256(),
            Mechanism::Sha512 => MessageDigest::sha512(),
        }
    }

    fn hmac(self, key: &[u8], message: &str) -> Result<Vec<u8>> {
        let key = PKey::hmac(key)?;
        Ok(Signer::new(self.digest(), &key)?.sign_oneshot_to_vec(message.as_bytes())?)
    }
}

pub(super) struct Exchange {
    mechanism: Mechanism,
    nonce: String,
    first_bare: String,
}

impl Exchange {
    pub(super) fn new(mechanism: Mechanism, username: &str, is_token: bool) -> Exchange {
        let nonce = format!("{:032x}", rand::random::<u128>());
        let username = username.replace('=', "=3D").replace(',', "=2C");
        let first_bare = format!("n={username},r={nonce}{}", if is_token { ",tokenauth=true" } else { "" });
        Exchange { mechanism, nonce, first_bare }
    }

    pub(super) fn first_message(&self) -> String {
        format!("n,,{}", self.first_bare)
    }

    /// Returns the client's final message and the final message that the server must send.
    pub(super) fn respond(&self, challenge: &str, password: &str) -> Result<(String, String)> {
        let attribute = |prefix| challenge.split(',').find_map(|part| part.strip_prefix(prefix));
        let nonce = attribute("r=").filter(|nonce| nonce.starts_with(&self.nonce));
        let salt = attribute("s=").and_then(|salt| BASE64.decode(salt).ok());
        let iterations = attribute("i=").and_then(|count| count.parse().ok());
        let (Some(nonce), Some(salt), Some(iterations)) = (nonce, salt, iterations) else {
            return Err(Error::Invalid("the broker sent an invalid SCRAM challenge".to_owned()));
        };
        let mechanism = self.mechanism;
        let salted = mechanism.salted_password(password, &salt, iterations)?;
        let without_proof = format!("c=biws,r={nonce}");
        let transcript = format!("{},{challenge},{without_proof}", self.first_bare);
        let client_key = mechanism.hmac(&salted, "Client Key")?;
        let signature = mechanism.hmac(&hash(mechanism.digest(), &client_key)?, &transcript)?;
        let proof: Vec<u8> = client_key.iter().zip(signature).map(|(key, signature)| key ^ signature).collect();
        let server_signature = mechanism.hmac(&mechanism.hmac(&salted, "Server Key")?, &transcript)?;
        Ok((format!("{without_proof},p={}", BASE64.encode(proof)), format!("v={}", BASE64.encode(server_signature))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn computes_the_example_of_rfc_7677() {
        let nonce = "rOprNGfwEbeRWgbNEkqO";
        let exchange =
            Exchange { mechanism: Mechanism::Sha256, nonce: nonce.to_owned(), first_bare: format!("n=user,r={nonce}") };
        let challenge = format!("r={nonce}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
        let (proof, expected) = exchange.respond(&challenge, "pencil").unwrap();
        assert!(proof.ends_with(",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="), "{proof}");
        assert_eq!(expected, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
        assert!(exchange.respond(&challenge.replace("rOpr", "else"), "pencil").is_err());
        assert!(exchange.respond(&challenge.replace("4096", "1"), "pencil").is_err());
    }
}

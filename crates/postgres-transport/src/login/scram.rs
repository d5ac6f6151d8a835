//! The client's side of SCRAM-SHA-256 (RFC 5802, RFC 7677).
//!
//! The implementation in postgres-protocol rejects more than 100,000 iterations, which `scram_iterations` may exceed.

use std::{io, num::NonZeroU32};

use base64::{Engine, prelude::BASE64_STANDARD as BASE64};
use ring::{digest, hmac, pbkdf2};
use subtle::ConstantTimeEq;

use crate::message::protocol_violation;

/// Key derivation cannot be cancelled, and beyond this it would outlast the connection attempt.
const MAX_ITERATIONS: u32 = 10_000_000;

pub(super) enum Binding {
    /// The hash of the server's certificate.
    Certificate(Vec<u8>),
    /// Lets the server detect that its offer of channel binding was removed in transit.
    NotOffered,
    Unavailable,
}

pub(super) struct Scram {
    header: &'static str,
    binding: Vec<u8>,
    nonce: String,
}

/// The final message by which a server proves that it knows the password.
pub(super) struct ServerProof(String);

impl Scram {
    pub(super) fn new(binding: Binding) -> Scram {
        let (header, binding) = match binding {
            Binding::Certificate(hash) => ("p=tls-server-end-point,,", hash),
            Binding::NotOffered => ("y,,", Vec::new()),
            Binding::Unavailable => ("n,,", Vec::new()),
        };
        Scram { header, binding, nonce: BASE64.encode(rand::random::<[u8; 18]>()) }
    }

    /// PostgreSQL takes the user name from the start-up packet.
    pub(super) fn first_message(&self) -> String {
        format!("{}n=,r={}", self.header, self.nonce)
    }

    /// Blocks while it derives the key.
    pub(super) fn final_message(&self, challenge: &[u8], password: &str) -> io::Result<(String, ServerProof)> {
        let challenge = String::from_utf8_lossy(challenge);
        let (nonce, salt, iterations) = self.parse(&challenge).ok_or_else(protocol_violation)?;
        if iterations.get() > MAX_ITERATIONS {
            return Err(io::Error::other(format!(
                "the server requires too many SCRAM iterations ({iterations}); set the password again with \
                 scram_iterations below {MAX_ITERATIONS}"
            )));
        }
        // PostgreSQL uses a password unchanged if SASLprep rejects it.
        let password = stringprep::saslprep(password).unwrap_or(password.into());
        let mut salted = [0; digest::SHA256_OUTPUT_LEN];
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, &salt, password.as_bytes(), &mut salted);

        let message = format!("c={},r={nonce}", BASE64.encode([self.header.as_bytes(), &self.binding].concat()));
        let transcript = format!("n=,r={},{challenge},{message}", self.nonce);
        let client_key = sign(salted, "Client Key");
        let signature = sign(digest::digest(&digest::SHA256, client_key.as_ref()), &transcript);
        let proof: Vec<u8> = client_key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b).collect();
        let expected = format!("v={}", BASE64.encode(sign(sign(salted, "Server Key"), &transcript)));
        Ok((format!("{message},p={}", BASE64.encode(proof)), ServerProof(expected)))
    }

    fn parse<'a>(&self, challenge: &'a str) -> Option<(&'a str, Vec<u8>, NonZeroU32)> {
        let mut attributes = challenge.split(',');
        let mut next = |prefix: &str| attributes.next()?.strip_prefix(prefix);
        let nonce = next("r=").filter(|nonce| nonce.starts_with(&self.nonce))?;
        Some((nonce, BASE64.decode(next("s=")?).ok()?, next("i=")?.parse().ok()?))
    }
}

impl ServerProof {
    pub(super) fn verify(&self, message: &[u8]) -> io::Result<()> {
        match message.ct_eq(self.0.as_bytes()).into() {
            true => Ok(()),
            false => Err(io::Error::other("the server's SCRAM signature is incorrect")),
        }
    }
}

fn sign(key: impl AsRef<[u8]>, text: &str) -> hmac::Tag {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.as_ref()), text.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_server_must_repeat_the_nonce_and_know_the_password() {
        let scram = Scram::new(Binding::Unavailable);
        assert!(scram.final_message(b"r=other,s=c2FsdA==,i=1", "secret").is_err());
        let challenge = format!("r={}server,s=c2FsdA==,i=100001", scram.nonce);
        let [right, wrong] =
            ["secret", "guess"].map(|password| scram.final_message(challenge.as_bytes(), password).unwrap().1);
        assert!(right.verify(wrong.0.as_bytes()).is_err() && right.verify(b"").is_err());
    }
}

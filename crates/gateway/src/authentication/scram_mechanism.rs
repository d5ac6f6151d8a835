//! The hash functions of SCRAM, and what they make of a password (RFC 5802).

use std::num::NonZeroU32;

use rand::Rng;
use ring::{digest, hmac, pbkdf2};
use store::{ScramChange, ScramCredential};

/// How often a password is hashed (Kafka: `ScramMechanism`, `ScramControlManager`).
pub const ITERATIONS: std::ops::RangeInclusive<u32> = 4_096..=16_384;
/// What `kafka-configs` takes, and what those are told to take who are nobody.
pub const DEFAULT_ITERATIONS: u32 = 4_096;

/// Characters of a salt and of a nonce, as Kafka's own clients make them.
pub(super) const RANDOM_TEXT: usize = 26;
pub(super) const LETTERS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";

/// The two that there are, by their hash function; with their numbers in requests (Kafka: `ScramMechanism`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScramMechanism {
    Sha256 = 1,
    Sha512 = 2,
}

impl ScramMechanism {
    /// The changes that set a user's password for every mechanism, or that delete the user if `password` is `None`.
    pub fn password_changes(user: &str, password: Option<&str>, iterations: u32) -> [ScramChange; 2] {
        let iterations = NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN);
        Self::ALL.map(|mechanism| ScramChange {
            user: user.to_owned(),
            mechanism: mechanism.name(),
            credential: password.map(|password| mechanism.credential(password, iterations)),
        })
    }

    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// By the name that the table has.
    pub(crate) fn named(name: &str) -> Self {
        if name == Self::Sha512.name() { Self::Sha512 } else { Self::Sha256 }
    }

    /// What is stored of a password, with a salt of its own.
    #[must_use]
    pub fn credential(self, password: &str, iterations: NonZeroU32) -> ScramCredential {
        let salt = random_text().into_bytes();
        let salted_password = self.salted_password(password, &salt, iterations);
        self.credential_of(salt, &salted_password, iterations.get())
    }

    /// The same of what a client has made of a password.
    pub(crate) fn credential_of(self, salt: Vec<u8>, salted_password: &[u8], iterations: u32) -> ScramCredential {
        let client_key = self.hmac(salted_password, b"Client Key");
        let stored_key = self.hash(client_key.as_ref()).as_ref().to_vec();
        let server_key = self.hmac(salted_password, b"Server Key").as_ref().to_vec();
        ScramCredential { salt, stored_key, server_key, iterations }
    }

    pub(super) fn salted_password(self, password: &str, salt: &[u8], iterations: NonZeroU32) -> Vec<u8> {
        let algorithm = match self {
            Self::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            Self::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        };
        let mut salted = vec![0; self.digest().output_len()];
        pbkdf2::derive(algorithm, iterations, salt, password.as_bytes(), &mut salted);
        salted
    }

    pub(super) fn digest(self) -> &'static digest::Algorithm {
        match self {
            Self::Sha256 => &digest::SHA256,
            Self::Sha512 => &digest::SHA512,
        }
    }

    pub(super) fn hash(self, bytes: &[u8]) -> digest::Digest {
        digest::digest(self.digest(), bytes)
    }

    pub(super) fn hmac(self, key: &[u8], message: &[u8]) -> hmac::Tag {
        let algorithm = match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        };
        hmac::sign(&hmac::Key::new(algorithm, key), message)
    }
}

pub(super) fn random_text() -> String {
    let mut random = rand::rng();
    (0..RANDOM_TEXT).map(|_| char::from(LETTERS[random.random_range(0..LETTERS.len())])).collect()
}

//! The client's side of SCRAM-SHA-256 (RFC 5802, RFC 7677), on rsasl.
//!
//! The implementation in postgres-protocol rejects more than 100,000 iterations, which `scram_iterations` may exceed.

use std::{io, num::NonZeroU32};

use ring::{digest, pbkdf2};
use rsasl::{
    callback::{Context, Request, SessionCallback, SessionData},
    mechanisms::scram::{
        SCRAM_SHA256, SCRAM_SHA256_PLUS,
        properties::{Iterations, Salt, SaltedPassword},
    },
    prelude::{Mechanism, Registry, SASLClient, SASLConfig, Session, SessionError},
    property::{AuthId, ChannelBindings, OverrideCBType},
};

use crate::message::protocol_violation;

/// Key derivation cannot be cancelled, and beyond this it would outlast the connection attempt.
const MAX_ITERATIONS: u32 = 10_000_000;

static MECHANISMS: [Mechanism; 2] = [SCRAM_SHA256, SCRAM_SHA256_PLUS];

pub(super) enum Binding {
    /// The hash of the server's certificate.
    Certificate(Vec<u8>),
    /// Lets the server detect that its offer of channel binding was removed in transit.
    NotOffered,
    Unavailable,
}

pub(super) struct Scram(Session);

impl Scram {
    /// Also returns the client's first message.
    pub(super) fn start(binding: Binding, password: String) -> io::Result<(Scram, Vec<u8>)> {
        let mechanism = if matches!(binding, Binding::Certificate(_)) { &SCRAM_SHA256_PLUS } else { &SCRAM_SHA256 };
        let mut session = SASLConfig::builder()
            .with_registry(Registry::with_mechanisms(&MECHANISMS))
            .with_callback(Credentials { binding, password })
            .and_then(|config| SASLClient::new(config).start_suggested(&[mechanism.mechanism]))
            .map_err(io::Error::other)?;
        let mut first = Vec::new();
        session.step(None, &mut first).map_err(io::Error::other)?;
        Ok((Scram(session), first))
    }

    /// Returns the client's final message. Blocks while it derives the key.
    pub(super) fn respond(&mut self, challenge: &[u8]) -> io::Result<Vec<u8>> {
        self.step(challenge).map_err(|error| match error {
            SessionError::Io { source } => source,
            _ => protocol_violation(),
        })
    }

    /// Checks the final message, by which the server proves that it knows the password.
    pub(super) fn verify(mut self, message: &[u8]) -> io::Result<()> {
        self.step(message).map(drop).map_err(|_| io::Error::other("the server's SCRAM signature is incorrect"))
    }

    fn step(&mut self, input: &[u8]) -> Result<Vec<u8>, SessionError> {
        // rsasl 2.3.1 panics on an attribute that is shorter than its `x=` prefix.
        if input.split(|byte| *byte == b',').any(|attribute| attribute.len() < 2) {
            return Err(protocol_violation().into());
        }
        let mut output = Vec::new();
        self.0.step(Some(input), &mut output)?;
        Ok(output)
    }
}

struct Credentials {
    binding: Binding,
    password: String,
}

impl SessionCallback for Credentials {
    fn enable_channel_binding(&self) -> bool {
        !matches!(self.binding, Binding::Unavailable)
    }

    fn callback(&self, _: &SessionData, context: &Context, request: &mut Request) -> Result<(), SessionError> {
        // PostgreSQL takes the user name from the start-up packet, but rsasl rejects an empty one.
        request.satisfy::<AuthId>("*")?.satisfy::<OverrideCBType>("tls-server-end-point")?;
        if let Binding::Certificate(hash) = &self.binding {
            request.satisfy::<ChannelBindings>(hash)?;
        }
        if request.is::<SaltedPassword>() {
            let iterations = context.get_ref::<Iterations>().copied().and_then(NonZeroU32::new);
            let (salt, iterations) = context.get_ref::<Salt>().zip(iterations).ok_or_else(protocol_violation)?;
            request.satisfy::<SaltedPassword>(&salted_password(&self.password, salt, iterations)?)?;
        }
        Ok(())
    }
}

/// rsasl's own derivation has no limit on the iterations and does not normalize the password.
fn salted_password(password: &str, salt: &[u8], iterations: NonZeroU32) -> io::Result<[u8; digest::SHA256_OUTPUT_LEN]> {
    if iterations.get() > MAX_ITERATIONS {
        return Err(io::Error::other(format!(
            "the server requires too many SCRAM iterations ({iterations}); set the password again with \
             scram_iterations below {MAX_ITERATIONS}"
        )));
    }
    // PostgreSQL uses a password unchanged if SASLprep rejects it.
    let password = stringprep::saslprep(password).unwrap_or(password.into());
    let mut salted = [0; digest::SHA256_OUTPUT_LEN];
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, salt, password.as_bytes(), &mut salted);
    Ok(salted)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `{nonce}` in the challenge stands for the client's nonce.
    fn challenged(challenge: &str) -> Result<Scram, String> {
        let (mut scram, first) = Scram::start(Binding::Unavailable, "secret".to_owned()).unwrap();
        let nonce = str::from_utf8(&first).unwrap().split_once(",r=").unwrap().1;
        scram.respond(challenge.replace("{nonce}", nonce).as_bytes()).map_err(|error| error.to_string())?;
        Ok(scram)
    }

    #[test]
    fn the_server_must_repeat_the_nonce_and_know_the_password() {
        assert!(challenged("r=other,s=c2FsdA==,i=1").is_err());
        for signature in ["v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", "v=", "e=other-error", "v", ""] {
            let error = challenged("r={nonce}server,s=c2FsdA==,i=1").unwrap().verify(signature.as_bytes());
            assert_eq!(error.unwrap_err().to_string(), "the server's SCRAM signature is incorrect", "{signature}");
        }
    }

    #[test]
    fn a_challenge_must_be_well_formed_and_have_a_bounded_cost() {
        for rest in ["", ",", ",s", ",s=c2FsdA==,", ",s=!,i=1", ",s=c2FsdA==,i=0", ",s=c2FsdA==,i=x"] {
            let error = challenged(&format!("r={{nonce}}server{rest}")).err();
            assert_eq!(error, Some(protocol_violation().to_string()), "{rest}");
        }
        assert!(challenged("r={nonce}server,s=c2FsdA==,i=100001").is_ok());
        let error = challenged("r={nonce}server,s=c2FsdA==,i=10000001").err().unwrap();
        assert!(error.contains("too many SCRAM iterations (10000001)"), "{error}");
    }

    #[test]
    fn the_first_message_states_the_channel_binding() {
        for (binding, header) in [
            (Binding::Certificate(vec![1]), "p=tls-server-end-point,,"),
            (Binding::NotOffered, "y,,"),
            (Binding::Unavailable, "n,,"),
        ] {
            let (_, first) = Scram::start(binding, "secret".to_owned()).unwrap();
            assert!(first.starts_with(header.as_bytes()), "{}", first.escape_ascii());
        }
    }
}

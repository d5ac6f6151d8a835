//! SCRAM: the client proves that it knows the password, and the server that it has what is made of it (RFC 5802, RFC 7677;
//! Kafka: `ScramSaslServer`). Users and passwords are taken as they are, without SASLprep, as by Kafka.

use std::num::NonZeroU32;

use base64::{Engine, prelude::BASE64_STANDARD};
use store::{ScramCredential, ScramLookup, Security};
use subtle::ConstantTimeEq;
use tokio::task::spawn_blocking;
use uuid::Uuid;

use super::{
    delegation_tokens::DelegationTokens,
    identity::{Identity, LoginError},
    scram_mechanism::{DEFAULT_ITERATIONS, LETTERS, RANDOM_TEXT, ScramMechanism, random_text},
};
use crate::config::Mechanism;

/// What becomes of a token.
pub(super) enum Step {
    Challenge(String, Box<Challenge>),
    Done {
        /// The last one of the server.
        token: String,
        identity: Identity,
    },
}

/// What the server has asked, and what it takes to judge the answer.
#[derive(Debug)]
pub(super) struct Challenge {
    mechanism: ScramMechanism,
    identity: Identity,
    /// Made up if there is no such user.
    credential: ScramCredential,
    is_known: bool,
    /// The client's first message up to its third comma, and what follows.
    binding: String,
    client_first: String,
    server_first: String,
    nonce: String,
}

/// Takes the client's first or its last message.
pub(super) async fn step(
    security: &Security,
    tokens: &DelegationTokens,
    mechanism: Mechanism,
    challenge: Option<Box<Challenge>>,
    token: &[u8],
) -> Result<Step, LoginError> {
    let refused = || {
        let name = mechanism.name();
        LoginError::Refused(format!(
            "Authentication failed during authentication due to invalid credentials with SASL mechanism {name}"
        ))
    };
    let token = std::str::from_utf8(token).map_err(|_| refused())?;
    match challenge {
        None => {
            let first = ClientFirst::parse(token).ok_or_else(refused)?;
            let mechanism = ScramMechanism::named(mechanism.name());
            let (found, identity) = match first.has_delegation_token {
                true => tokens.credential(security, mechanism, &first.user).await?,
                false => (security.scram_credential(&first.user, &[mechanism.name()]).await?, (&*first.user).into()),
            };
            let challenge = Challenge::new(mechanism, first, identity, found, &random_text());
            Ok(Step::Challenge(challenge.server_first.clone(), Box::new(challenge)))
        }
        Some(challenge) => {
            let server_final = challenge.judge(token).ok_or_else(refused)?;
            Ok(Step::Done { token: server_final, identity: challenge.identity })
        }
    }
}

/// The user or delegation token ID that the client's first message names.
pub(super) fn claimed_user(challenge: Option<&Challenge>, token: &[u8]) -> Option<String> {
    let bare = match challenge {
        Some(challenge) => challenge.client_first.as_str(),
        None => std::str::from_utf8(token).ok()?.splitn(3, ',').nth(2)?,
    };
    unescaped(bare.split(',').next()?.strip_prefix("n=")?)
}

/// Whether that is the user's password; it takes as long if there is no such user.
pub(super) async fn is_password(security: &Security, user: &str, password: &str) -> Result<bool, LoginError> {
    let found = security.scram_credential(user, &ScramMechanism::ALL.map(ScramMechanism::name)).await?;
    let mechanism = found.credential.as_ref().map_or(ScramMechanism::Sha256, |(name, _)| ScramMechanism::named(name));
    let (credential, is_known) = credential_or_made_up(mechanism, user, found);
    let password = password.to_owned();
    let iterations = NonZeroU32::new(credential.iterations).unwrap_or(NonZeroU32::MIN);
    let made = spawn_blocking(move || {
        let salted_password = mechanism.salted_password(&password, &credential.salt, iterations);
        let made = mechanism.credential_of(Vec::new(), &salted_password, iterations.get());
        bool::from(made.stored_key.ct_eq(&credential.stored_key))
    });
    Ok(made.await.unwrap_or(false) && is_known)
}

struct ClientFirst {
    binding: String,
    /// Without that.
    bare: String,
    /// Or the id of a delegation token.
    user: String,
    has_delegation_token: bool,
    nonce: String,
}

impl ClientFirst {
    /// `n,[a=USER],n=USER,r=NONCE[,EXTENSIONS]`; `y` instead of the first `n` where the client could bind the login to TLS.
    fn parse(message: &str) -> Option<Self> {
        let mut parts = message.splitn(3, ',');
        let (binding, authorization_id, bare) = (parts.next()?, parts.next()?, parts.next()?);
        let mut fields = bare.split(',');
        let user = unescaped(fields.next()?.strip_prefix("n=")?)?;
        let nonce = fields.next()?.strip_prefix("r=").filter(|nonce| !nonce.is_empty())?;
        let is_user = authorization_id.is_empty() || unescaped(authorization_id.strip_prefix("a=")?)? == user;
        let is_fine = matches!(binding, "n" | "y") && is_user && !user.is_empty();
        is_fine.then(|| Self {
            binding: format!("{binding},{authorization_id},"),
            bare: bare.to_owned(),
            nonce: nonce.to_owned(),
            has_delegation_token: fields.any(|extension| extension == "tokenauth=true"),
            user,
        })
    }
}

impl Challenge {
    fn new(
        mechanism: ScramMechanism,
        first: ClientFirst,
        identity: Identity,
        found: ScramLookup,
        random: &str,
    ) -> Self {
        let (credential, is_known) = credential_or_made_up(mechanism, &first.user, found);
        let nonce = format!("{}{random}", first.nonce);
        let salt = BASE64_STANDARD.encode(&credential.salt);
        let server_first = format!("r={nonce},s={salt},i={}", credential.iterations);
        let ClientFirst { binding, bare: client_first, .. } = first;
        Self { mechanism, identity, credential, is_known, binding, client_first, server_first, nonce }
    }

    /// The last message of the server if the client's one, `c=BINDING,r=NONCE[,EXTENSIONS],p=PROOF`, is right.
    fn judge(&self, client_final: &str) -> Option<String> {
        let (without_proof, proof) = client_final.rsplit_once(",p=")?;
        let mut fields = without_proof.split(',');
        let binding = BASE64_STANDARD.decode(fields.next()?.strip_prefix("c=")?).ok()?;
        let nonce = fields.next()?.strip_prefix("r=")?;
        let proof = BASE64_STANDARD.decode(proof).ok()?;
        let message = format!("{},{},{without_proof}", self.client_first, self.server_first);
        let signature = self.mechanism.hmac(&self.credential.stored_key, message.as_bytes());
        let client_key: Vec<u8> = signature.as_ref().iter().zip(&proof).map(|(a, b)| a ^ b).collect();
        let is_right = self.mechanism.hash(&client_key).as_ref().ct_eq(&self.credential.stored_key);
        // librdkafka 2.0 puts its own part in front once more, and Kafka takes it.
        let is_ours = binding == self.binding.as_bytes()
            && nonce.ends_with(&self.nonce)
            && proof.len() == signature.as_ref().len();
        let server_signature = self.mechanism.hmac(&self.credential.server_key, message.as_bytes());
        (bool::from(is_right) && is_ours && self.is_known)
            .then(|| format!("v={}", BASE64_STANDARD.encode(server_signature)))
    }
}

/// For somebody who is not there one that is always the same and looks like any other. `true`: it is a real one.
fn credential_or_made_up(mechanism: ScramMechanism, user: &str, found: ScramLookup) -> (ScramCredential, bool) {
    match found.credential {
        Some((_, credential)) => (credential, true),
        None => (made_up(mechanism, user, found.secret), false),
    }
}

fn made_up(mechanism: ScramMechanism, user: &str, secret: Uuid) -> ScramCredential {
    let of = |what: &str| {
        ScramMechanism::Sha512.hmac(secret.as_bytes(), format!("{what} {} {user}", mechanism.name()).as_bytes())
    };
    let letter = |byte: &u8| LETTERS[usize::from(*byte) % LETTERS.len()];
    let salt = of("salt").as_ref()[..RANDOM_TEXT].iter().map(letter).collect();
    let key = of("key").as_ref()[..mechanism.digest().output_len()].to_vec();
    ScramCredential { salt, stored_key: key.clone(), server_key: key, iterations: DEFAULT_ITERATIONS }
}

/// Commas and equals signs of a name come as `=2C` and `=3D`.
fn unescaped(name: &str) -> Option<String> {
    let mut parts = name.split('=');
    let mut text = parts.next()?.to_owned();
    for part in parts {
        let (letter, rest) = match part.get(..2)? {
            "2C" => (',', &part[2..]),
            "3D" => ('=', &part[2..]),
            _ => return None,
        };
        text.push(letter);
        text.push_str(rest);
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of RFC 7677.
    #[test]
    fn the_example_of_the_rfc() {
        let mechanism = ScramMechanism::Sha256;
        let salt = BASE64_STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap();
        let salted = mechanism.salted_password("pencil", &salt, NonZeroU32::new(4096).unwrap());
        let credential = mechanism.credential_of(salt, &salted, 4096);
        let found = ScramLookup { credential: Some((mechanism.name().to_owned(), credential)), secret: Uuid::nil() };
        let first = ClientFirst::parse("n,,n=user,r=rOprNGfwEbeRWgbNEkqO").unwrap();
        let challenge = Challenge::new(mechanism, first, "user".into(), found, "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0");
        let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        assert_eq!(challenge.server_first, format!("r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"));
        let client_final = format!("c=biws,r={nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        let server_final = challenge.judge(&client_final);
        assert_eq!(server_final.as_deref(), Some("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
        for wrong in [
            client_final.replace("dHzb", "dHza"),
            client_final.replace("biws", "eSws"),
            client_final.replace("r=rO", "r=ro"),
            client_final.replace(",p=", ","),
            format!("c=biws,r={nonce},p="),
        ] {
            assert_eq!(challenge.judge(&wrong), None, "{wrong}");
        }
    }

    #[test]
    fn who_is_not_there_looks_like_anybody() {
        let nobody = |user| made_up(ScramMechanism::Sha256, user, Uuid::from_u128(1));
        let somebody = ScramMechanism::Sha256.credential("secret", NonZeroU32::new(DEFAULT_ITERATIONS).unwrap());
        assert!(nobody("a") == nobody("a") && nobody("a").salt != nobody("b").salt);
        let form = |credential: &ScramCredential| {
            let is_text = credential.salt.iter().all(|byte| LETTERS.contains(byte));
            (credential.salt.len(), is_text, credential.stored_key.len(), credential.iterations)
        };
        assert_eq!(form(&nobody("a")), form(&somebody));
    }

    #[test]
    fn names_are_unescaped() {
        let user = |message| ClientFirst::parse(message).map(|first| first.user);
        assert_eq!(user("n,,n=a=2Cb=3D,r=x").as_deref(), Some("a,b="));
        assert_eq!(user("y,a=a,n=a,r=x,tokenauth=true").as_deref(), Some("a"));
        for wrong in
            ["n,,n=a=2D,r=x", "n,a=b,n=a,r=x", "p=tls,,n=a,r=x", "n,,n=,r=x", "n,,n=a,r=", "n,,n=a", "", "n,,n=é=é,r=x"]
        {
            assert_eq!(user(wrong), None, "{wrong}");
        }
    }
}

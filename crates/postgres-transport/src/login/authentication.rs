//! Authenticates to the server, within the limits of `require_auth` and `channel_binding`.

use std::io;

use postgres_protocol::{
    authentication::{
        md5_hash,
        sasl::{SCRAM_SHA_256, SCRAM_SHA_256_PLUS},
    },
    message::frontend,
};

use super::{
    error::ConnectError,
    scram::{Binding, Scram},
};
use crate::{
    connection_string::{AuthMethod, BindingPolicy, Target},
    message::{Message, Stream, protocol_violation, send},
};

const OK: u32 = 0;
const CLEARTEXT: u32 = 3;
const MD5: u32 = 5;
const SASL: u32 = 10;
const SASL_CONTINUE: u32 = 11;
const SASL_FINAL: u32 = 12;

/// Reads up to and including AuthenticationOk. `binding` is the channel binding data of a TLS connection.
pub(super) async fn authenticate(
    stream: &mut Stream,
    target: &Target,
    binding: Option<Vec<u8>>,
) -> Result<(), ConnectError> {
    let (code, data) = receive(stream).await?;
    let method = permitted_method(code, target).map_err(ConnectError::Parameter)?;
    let password = || target.find_password().map_err(ConnectError::NoPassword);
    let response = match method {
        AuthMethod::None => return Ok(()),
        AuthMethod::Scram => {
            let (mechanism, binding) = choose_mechanism(&data, target.channel_binding, binding)?;
            return scram(stream, mechanism, binding, password()?).await;
        }
        AuthMethod::Password => password()?,
        AuthMethod::Md5 => {
            let salt = data.try_into().map_err(|_| protocol_violation())?;
            md5_hash(target.user.as_bytes(), password()?.as_bytes(), salt)
        }
    };
    send(stream, |output| frontend::password_message(response.as_bytes(), output)).await?;
    expect(stream, OK).await.map(drop)
}

/// Runs before anything derived from the password is sent.
fn permitted_method(code: u32, target: &Target) -> Result<AuthMethod, String> {
    let method = match code {
        OK => AuthMethod::None,
        CLEARTEXT => AuthMethod::Password,
        MD5 => AuthMethod::Md5,
        SASL => AuthMethod::Scram,
        _ => return Err(unsupported_method()),
    };
    let remedy = if !target.auth_methods.contains(&method) {
        format!("require_auth excludes; change pg_hba.conf or use require_auth={}", method.name())
    } else if target.channel_binding == BindingPolicy::Require && method != AuthMethod::Scram {
        "has no channel binding; use scram-sha-256 in pg_hba.conf or use channel_binding=prefer".to_owned()
    } else {
        return Ok(method);
    };
    Err(format!("the server chose the authentication method {:?}, which {remedy}", method.name()))
}

fn unsupported_method() -> String {
    "GSSAPI, SSPI and OAuth authentication are not supported; use scram-sha-256 or cert in pg_hba.conf".to_owned()
}

fn choose_mechanism(
    offered: &[u8],
    policy: BindingPolicy,
    binding: Option<Vec<u8>>,
) -> Result<(&'static str, Binding), ConnectError> {
    let offers = |mechanism: &str| offered.split(|byte| *byte == 0).any(|name| name == mechanism.as_bytes());
    match binding.filter(|_| policy != BindingPolicy::Disable) {
        Some(hash) if offers(SCRAM_SHA_256_PLUS) => Ok((SCRAM_SHA_256_PLUS, Binding::Certificate(hash))),
        _ if policy == BindingPolicy::Require => Err(ConnectError::Parameter(
            "channel_binding=require needs TLS and a server that offers SCRAM-SHA-256-PLUS; otherwise use \
             channel_binding=prefer and sslmode=verify-full"
                .to_owned(),
        )),
        _ if !offers(SCRAM_SHA_256) => Err(ConnectError::Parameter(unsupported_method())),
        Some(_) => Ok((SCRAM_SHA_256, Binding::NotOffered)),
        None => Ok((SCRAM_SHA_256, Binding::Unavailable)),
    }
}

async fn scram(stream: &mut Stream, mechanism: &str, binding: Binding, password: String) -> Result<(), ConnectError> {
    let (mut exchange, first) = Scram::start(binding, password)?;
    send(stream, |output| frontend::sasl_initial_response(mechanism, &first, output)).await?;
    let challenge = expect(stream, SASL_CONTINUE).await?;
    let derivation =
        tokio::task::spawn_blocking(move || exchange.respond(&challenge).map(|response| (response, exchange)));
    let (response, exchange) = derivation.await.map_err(io::Error::other)??;
    send(stream, |output| frontend::sasl_response(&response, output)).await?;
    exchange.verify(&expect(stream, SASL_FINAL).await?)?;
    expect(stream, OK).await.map(drop)
}

/// Reads the response to a step of a password exchange.
async fn expect(stream: &mut Stream, expected: u32) -> Result<Vec<u8>, ConnectError> {
    match receive(stream).await {
        Ok((code, data)) if code == expected => Ok(data),
        Ok(_) => Err(protocol_violation().into()),
        Err(ConnectError::Server(response)) => Err(ConnectError::PasswordRejected(response)),
        Err(error) => Err(error),
    }
}

async fn receive(stream: &mut Stream) -> Result<(u32, Vec<u8>), ConnectError> {
    loop {
        let message = Message::read(stream).await?;
        match (message.tag, message.body.split_first_chunk()) {
            (b'R', Some((code, data))) => return Ok((u32::from_be_bytes(*code), data.to_vec())),
            (b'E', _) => return Err(ConnectError::Server(message)),
            (b'N', _) => {}
            _ => return Err(protocol_violation().into()),
        }
    }
}

use openssl::{pkey::PKey, x509::X509};

use super::{Identity, to_der};

pub(super) fn identity(bytes: &[u8], key_password: Option<&str>) -> Result<Identity, String> {
    let chain = certificates(bytes)?;
    if chain.is_empty() {
        return Err("no certificate found in PEM, JKS or PKCS #12 format".to_owned());
    }
    let text = with_line_breaks(bytes);
    if !text.contains("PRIVATE KEY-----") {
        return Err("no private key found in PEM format; pass CERT_FILE,KEY_FILE".to_owned());
    }
    // With a callback, OpenSSL does not prompt for a missing password.
    let key = PKey::private_key_from_pem_callback(text.as_bytes(), |buffer| {
        let password = key_password.unwrap_or_default().bytes();
        Ok(buffer.iter_mut().zip(password).map(|(to, from)| *to = from).count())
    });
    let key = key.map_err(|_| "cannot read the PEM private key: it is damaged, or its password is wrong or missing")?;
    Ok(Identity { key: key.private_key_to_pkcs8().map_err(|error| error.to_string())?, chain })
}

pub(super) fn certificates(bytes: &[u8]) -> Result<Vec<Vec<u8>>, String> {
    to_der(X509::stack_from_pem(with_line_breaks(bytes).as_bytes()).map_err(|_| "a PEM certificate is damaged")?)
}

/// Restores the line breaks that PEM text loses as the value of a property or a variable.
fn with_line_breaks(bytes: &[u8]) -> String {
    let text = crate::text::decode(bytes).replace("\\n", "\n").replace('\\', "\n");
    let mut restored = String::new();
    for block in text.split("-----BEGIN ").skip(1) {
        let (label, rest) = block.split_once("-----").unwrap_or((block, ""));
        let body = rest.split("-----END ").next().unwrap_or_default().trim();
        // The headers of a traditional encrypted key contain spaces.
        let body = if body.contains(':') { body.to_owned() } else { wrapped(body) };
        restored.push_str(&format!("-----BEGIN {label}-----\n{body}\n-----END {label}-----\n"));
    }
    restored
}

fn wrapped(base64: &str) -> String {
    let characters: Vec<char> = base64.chars().filter(|character| !character.is_whitespace()).collect();
    characters.chunks(64).map(String::from_iter).collect::<Vec<_>>().join("\n")
}

//! Stores that keytool and openssl created (`testdata/generate.sh`).

use java_config::keystore::{certificates, identity};

fn file(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/testdata/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap_or_default()
}

#[test]
fn every_format_gives_the_same_key_and_chain() {
    let expected = identity(&file("localhost.pem"), None, None).unwrap();
    let chain = [expected.chain, certificates(&file("ca.pem"), None).unwrap()].concat();
    assert_eq!(chain.len(), 2);
    for (name, store_password, key_password) in [
        ("keystore.jks", Some("storepass"), Some("keypass")),
        ("keystore.p12", Some("storepass"), None),
        ("keystore-rc2.p12", Some("storepass"), Some("storepass")),
        ("encrypted.pem", None, Some("keypass")),
    ] {
        let found = identity(&file(name), store_password, key_password).unwrap();
        assert!(found.key == expected.key && found.chain == chain, "{name}");
    }
}

#[test]
fn truststores_give_the_ca() {
    let ca = certificates(&file("ca.pem"), None).unwrap();
    for (name, password) in
        [("truststore.jks", Some("trustpass")), ("truststore.jks", None), ("truststore.p12", Some("trustpass"))]
    {
        assert_eq!(certificates(&file(name), password).unwrap(), ca, "{name}");
    }
}

#[test]
fn pem_text_needs_no_line_breaks() {
    let text = String::from_utf8(file("localhost.pem")).unwrap();
    let expected = identity(text.as_bytes(), None, None).unwrap();
    for separator in ["", " ", "\r\n", "\\n", " \\\n  "] {
        let found = identity(text.replace('\n', separator).as_bytes(), None, None).unwrap();
        assert!(found.key == expected.key && found.chain == expected.chain, "{separator:?}");
    }
}

#[test]
fn errors_name_the_cause() {
    for (name, store_password, key_password, expected) in [
        ("keystore.jks", Some("wrong"), Some("keypass"), "JKS password is wrong"),
        ("keystore.jks", Some("storepass"), None, "key password of JKS entry server"),
        ("keystore.p12", None, None, "PKCS #12 password is wrong or missing"),
        ("keystore-rc2.p12", Some("wrong"), None, "PKCS #12 password is wrong or missing"),
        ("encrypted.pem", None, None, "password is wrong or missing"),
        ("truststore.jks", Some("trustpass"), None, "no private key"),
        ("truststore.p12", Some("trustpass"), None, "no private key"),
        ("ca.pem", None, None, "no private key"),
        ("generate.sh", None, None, "no certificate"),
    ] {
        let error = identity(&file(name), store_password, key_password).err().unwrap().to_string();
        assert!(error.contains(expected), "{name}: {error}");
    }
}

#[test]
fn truncated_stores_are_rejected() {
    for name in ["keystore.jks", "keystore.p12"] {
        let bytes = file(name);
        for length in (0..bytes.len()).step_by(97) {
            assert!(identity(&bytes[..length], Some("storepass"), Some("keypass")).is_err(), "{name}: {length}");
        }
    }
}

#[test]
fn an_ec_key_needs_no_public_part() {
    let key = identity(&file("ec-no-public.pem"), None, None).unwrap().key;
    // The PKCS #8 form of a P-256 key has 67 bytes without the public point.
    assert_eq!(key.len(), 138);
}

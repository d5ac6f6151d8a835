// Generates keys.json and tokens.tsv, with the verdict of Kafka's validator on each token. Private keys are discarded.
// Run it in this directory with kafka-clients 4.4.0, jose4j 0.9.6 and slf4j-api:  java -cp 'JARS/*' Record.java

import java.nio.file.*;
import java.security.*;
import java.util.*;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator;
import org.jose4j.json.JsonUtil;
import org.jose4j.jwk.*;
import org.jose4j.jws.JsonWebSignature;
import org.jose4j.keys.*;

public class Record {
    static final Base64.Encoder URL = Base64.getUrlEncoder().withoutPadding();
    static final String CLAIMS = "{'sub':'user','iss':'issuer','aud':'kafka','iat':1700000000,'exp':7258118400}";
    static final List<String> keys = new ArrayList<>();
    static final Map<String, String> tokens = new LinkedHashMap<>();

    public static void main(String[] arguments) throws Exception {
        RsaJsonWebKey rsa = RsaJwkGenerator.generateJwk(2048);
        keys.add("{\"kty\":\"AKP\",\"kid\":\"unknown type\",\"alg\":\"ML-DSA-44\"}");
        keys.add("{\"kty\":\"RSA\",\"kid\":\"no modulus\"}");
        algorithms(rsa);
        keyForms(rsa);
        tokenForms(rsa);
        Path file = Files.writeString(Path.of("keys.json"), "{\"keys\":[\n" + String.join(",\n", keys) + "\n]}\n");
        recordVerdicts(file.toUri().toURL().toString());
    }

    static void algorithms(RsaJsonWebKey rsa) throws Exception {
        for (String alg : List.of("RS256", "RS384", "RS512", "PS256", "PS384", "PS512")) key(alg, alg, rsa, Map.of());
        key("ES256", "ES256", EcJwkGenerator.generateJwk(EllipticCurves.P256), Map.of());
        key("ES384", "ES384", EcJwkGenerator.generateJwk(EllipticCurves.P384), Map.of());
        key("ES512", "ES512", EcJwkGenerator.generateJwk(EllipticCurves.P521), Map.of());
        for (String curve : List.of("Ed25519", "Ed448")) key(curve, "EdDSA", OkpJwkGenerator.generateJwk(curve), Map.of());
        key("shared secret", "HS256", OctJwkGenerator.generateJwk(256), Map.of());
        key("1024 bits", "RS256", RsaJwkGenerator.generateJwk(1024), Map.of());
        tokens.put("public key as secret", sign("HS256", "RS256", new HmacKey(rsa.getKey().getEncoded())));
        tokens.put("alg none", encode(URL, "{'alg':'none','kid':'RS256'}") + "." + encode(URL, CLAIMS) + ".");
    }

    static void keyForms(RsaJsonWebKey rsa) throws Exception {
        byte[] modulus = rsa.getRsaPublicKey().getModulus().toByteArray();
        key("signed modulus", "RS256", rsa, Map.of("n", URL.encodeToString(modulus)));
        key("padded modulus", "RS256", rsa, Map.of("n", Base64.getUrlEncoder().encodeToString(modulus)));
        key("MIME modulus", "RS256", rsa, Map.of("n", Base64.getMimeEncoder().encodeToString(modulus)));
        key("four-byte exponent", "RS256", rsa, Map.of("e", "AAEAAQ"));
        key("other key alg", "RS256", rsa, Map.of("alg", "SHA256withRSA", "use", "sig", "key_ops", List.of("verify")));
        key("encryption use", "RS256", rsa, Map.of("use", "enc", "alg", "RSA-OAEP"));
        key("encryption key_ops", "RS256", rsa, Map.of("key_ops", List.of("encrypt")));
        key("repeated kid", "RS256", rsa, Map.of());
        key("repeated kid", "ES256", EcJwkGenerator.generateJwk(EllipticCurves.P256), Map.of());
        for (int length : List.of(31, 33)) {
            EllipticCurveJsonWebKey ec;
            byte[] x;
            do {
                ec = EcJwkGenerator.generateJwk(EllipticCurves.P256);
                x = ec.getECPublicKey().getW().getAffineX().toByteArray();
            } while (x.length != length);
            key(length + "-byte coordinate", "ES256", ec, Map.of("x", URL.encodeToString(x)));
        }
        Path store = Files.createTempDirectory("keytool").resolve("store");
        new ProcessBuilder("keytool", "-genkeypair", "-keyalg", "RSA", "-dname", "CN=issuer", "-storepass", "secret",
                "-keystore", store.toString()).start().waitFor();
        KeyStore loaded = KeyStore.getInstance(store.toFile(), "secret".toCharArray());
        Files.delete(store);
        var certificate = loaded.getCertificate("mykey");
        PublicJsonWebKey certified = PublicJsonWebKey.Factory.newPublicJwk(certificate.getPublicKey());
        certified.setPrivateKey((PrivateKey) loaded.getKey("mykey", "secret".toCharArray()));
        key("x5c", "RS256", certified, Map.of("x5c", List.of(Base64.getEncoder().encodeToString(certificate.getEncoded()))));
    }

    static void tokenForms(RsaJsonWebKey rsa) throws Exception {
        String header = "{'alg':'RS256','kid':'RS256'}";
        raw("padded token", rsa, Base64.getUrlEncoder(), header, CLAIMS);
        raw("standard Base64 token", rsa, Base64.getEncoder(), header, CLAIMS);
        RsaJsonWebKey other = RsaJwkGenerator.generateJwk(2048);
        raw("embedded key", other, URL, "{'alg':'RS256','jwk':" + other.toJson() + "}", CLAIMS);
        // Name, text to replace in the header or the claims, replacement.
        for (String[] change : new String[][] {
            {"no kid", ",'kid':'RS256'", ""},
            {"unknown kid", "'kid':'RS256'", "'kid':'other'"},
            {"extra header parameters", "'kid'", "'typ':'at+jwt','ver':1,'ext':{'a':[]},'kid'"},
            {"critical extension", "'kid'", "'crit':['ext'],'ext':'a','kid'"},
            {"fractional times", "'exp':7258118400", "'exp':7.258118400123E9,'nbf':1700000000.5"},
            {"expiry in milliseconds", "7258118400", "7258118400000"},
            {"expiry as string", "7258118400", "'7258118400'"},
            {"expired", "7258118400", "1700000060"},
            {"no expiry", "'exp'", "'other'"},
            {"future nbf", "'exp'", "'nbf':7258118000,'exp'"},
            {"nbf as string", "'exp'", "'nbf':'soon','exp'"},
            {"audience array", "'kafka'", "['other','kafka']"},
            {"other audience", "'kafka'", "'other kafka'"},
            {"empty audience", "'kafka'", "[]"},
            {"other issuer", "'issuer'", "'issuer/'"},
            {"scope", "'exp'", "'scope':'records','exp'"},
            {"scp string", "'exp'", "'scp':'openid records','exp'"},
            {"scp array", "'exp'", "'scp':['openid','records'],'exp'"},
            {"other scp", "'exp'", "'scp':['records.read'],'exp'"},
        }) {
            raw(change[0], rsa, URL, header.replace(change[1], change[2]), CLAIMS.replace(change[1], change[2]));
        }
    }

    static void key(String name, String alg, JsonWebKey key, Map<String, Object> overrides) throws Exception {
        Map<String, Object> members = key.toParams(JsonWebKey.OutputControlLevel.INCLUDE_SYMMETRIC);
        members.put("kid", name);
        members.putAll(overrides);
        keys.add(JsonUtil.toJson(members));
        tokens.put(name, sign(alg, name, key instanceof PublicJsonWebKey pair ? pair.getPrivateKey() : key.getKey()));
    }

    static String sign(String alg, String kid, Key key) throws Exception {
        JsonWebSignature token = new JsonWebSignature();
        token.setAlgorithmHeaderValue(alg);
        token.setKeyIdHeaderValue(kid);
        token.setKey(key);
        token.setDoKeyValidation(false);
        token.setPayload(CLAIMS.replace('\'', '"'));
        return token.getCompactSerialization();
    }

    static void raw(String name, RsaJsonWebKey key, Base64.Encoder encoder, String header, String claims) throws Exception {
        String signed = encode(encoder, header) + "." + encode(encoder, claims);
        Signature signature = Signature.getInstance("SHA256withRSA");
        signature.initSign(key.getPrivateKey());
        signature.update(signed.getBytes());
        tokens.put(name, signed + "." + encoder.encodeToString(signature.sign()));
    }

    static String encode(Base64.Encoder encoder, String json) {
        return encoder.encodeToString(json.replace('\'', '"').getBytes());
    }

    static void recordVerdicts(String url) throws Exception {
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
        var settings = new ConfigDef().withClientSaslSupport().parse(Map.of("sasl.oauthbearer.jwks.endpoint.url", url,
                "sasl.oauthbearer.expected.issuer", "issuer", "sasl.oauthbearer.expected.audience", "kafka"));
        var login = new AppConfigurationEntry("unused", AppConfigurationEntry.LoginModuleControlFlag.REQUIRED, Map.of());
        var validator = new BrokerJwtValidator();
        validator.configure(settings, "OAUTHBEARER", List.of(login));
        List<String> lines = new ArrayList<>();
        tokens.forEach((name, token) -> {
            String verdict = "accepted";
            try {
                validator.validate(token);
            } catch (RuntimeException error) {
                verdict = "rejected";
            }
            lines.add(name + "\t" + verdict + "\t" + token);
        });
        Files.write(Path.of("tokens.tsv"), lines);
    }
}

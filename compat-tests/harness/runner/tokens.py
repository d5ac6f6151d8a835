"""Tokens for OAUTHBEARER, and a server that gives them to clients as those of companies do (RFC 6749, RFC 7523)."""

import base64
import contextlib
import http.server
import json
import subprocess
import threading
import time
import urllib.parse

AUDIENCE = "kafka"
JWT_BEARER = "urn:ietf:params:oauth:grant-type:jwt-bearer"


def openssl(*arguments, **options):
    return subprocess.run(["openssl", *map(str, arguments)], check=True, capture_output=True, **options).stdout


def encoded(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def decoded(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


class Issuer:
    """Signs with a key whose public part is in `keys`, a file of the folder."""

    def __init__(self, folder):
        self.key, self.keys = folder / "issuer.key", folder / "keys.json"
        openssl("genrsa", "-out", self.key, 2048)
        modulus = openssl("rsa", "-in", self.key, "-noout", "-modulus", text=True).strip().removeprefix("Modulus=")
        public = {"kty": "RSA", "kid": "issuer", "n": encoded(bytes.fromhex(modulus)), "e": "AQAB"}
        self.keys.write_text(json.dumps({"keys": [public]}), encoding="utf-8")

    def token(self, user, seconds=3600):
        now = int(time.time())
        claims = {"sub": user, "iss": "issuer", "aud": AUDIENCE, "iat": now, "exp": now + seconds}
        signed = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "issuer"}, claims))
        return f"{signed}.{encoded(openssl('dgst', '-sha256', '-sign', self.key, input=signed.encode()))}"


class Client:
    """Who asks for tokens: by a secret, or by what it has signed with its key."""

    id, secret, key_password = "client", "a secret", "a password"

    def __init__(self, folder):
        self.key, self.public, self.encrypted_key = (folder / f"client.{end}" for end in ("key", "public", "encrypted"))
        openssl("genrsa", "-out", self.key, 2048)
        openssl("rsa", "-in", self.key, "-pubout", "-out", self.public)
        openssl("pkcs8", "-topk8", "-in", self.key, "-out", self.encrypted_key, "-passout", f"pass:{self.key_password}")

    def has_signed(self, assertion):
        signed, _, signature = assertion.rpartition(".")
        if json.loads(decoded(signed.partition(".")[0]))["alg"] != "RS256":
            return False
        signature_file = self.key.with_name("signature")
        signature_file.write_bytes(decoded(signature))
        try:
            openssl("dgst", "-sha256", "-verify", self.public, "-signature", signature_file, input=signed.encode())
            return True
        except subprocess.CalledProcessError:
            return False


@contextlib.contextmanager
def token_server(issuer, client):
    """Its URL: /token gives tokens, /expired old ones, and /broken what is none."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            form = self.rfile.read(int(self.headers["Content-Length"])).decode()
            asked = dict(urllib.parse.parse_qsl(form))
            secret = f"Basic {base64.b64encode(f'{client.id}:{client.secret}'.encode()).decode()}"
            if asked.get("scope", "").startswith("invalid"):
                self.answer(400, {"error": "invalid_scope"})
            elif asked.get("grant_type") == JWT_BEARER:
                self.give(client.has_signed(asked.get("assertion", "")))
            else:
                self.give(self.headers.get("Authorization") == secret)

        def do_GET(self):
            """As the machines of a cloud get theirs (Azure's Instance Metadata Service)."""
            asked = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
            self.give(self.headers.get("Metadata") == "true" and {"api-version", "resource", "client_id"} <= {*asked})

        def give(self, is_client):
            path = urllib.parse.urlsplit(self.path).path
            if not is_client:
                self.answer(400, {"error": "invalid_client"})
            elif path == "/broken":
                self.answer(200, {"access_token": "no token"})
            else:
                self.answer(200, {"access_token": issuer.token(client.id, -60 if path == "/expired" else 60), "token_type": "Bearer"})

        def answer(self, status, body):
            body = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()

"""certificates: a certificate authority for tests.

It uses the openssl command, as somebody's own CA would, so nothing here depends on `quoit cert`.
"""

import secrets
import ssl
import subprocess
import tempfile
import time
from pathlib import Path

from harness import check

DAY_S = 86400
NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc"]
CA_CONFIG = """[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
certificate = own.crt
private_key = own.key
default_md = sha256
rand_serial = yes
serial = serial
unique_subject = no
default_crl_days = 30
policy = any
[any]
commonName = supplied
"""
CA_EXTENSIONS = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign,cRLSign"]


def openssl(*args, cwd=None, stdin=None):
    done = subprocess.run(["openssl", *map(str, args)], cwd=cwd, input=stdin, capture_output=True)
    check(done.returncode == 0, f"openssl {args[0]}: {done.stderr.decode()}")
    return done.stdout


class Authority:
    """Makes folders of certificates. With a parent it is an intermediate authority: its folders
    trust the parent's root, and carry the chain in tls.crt."""

    def __init__(self, scratch, cluster=None, parent=None, life_s=3650 * DAY_S):
        self.folder = Path(tempfile.mkdtemp(dir=scratch, prefix="authority-"))
        self.cluster = cluster or (parent.cluster if parent else secrets.token_hex(16))
        (self.folder / "config").write_text(CA_CONFIG)
        (self.folder / "index").touch()
        own = self.folder / "own.crt"
        (parent or self)._sign(self.folder.name, self.folder / "own.key", own, CA_EXTENSIONS,
                               -2 * DAY_S, life_s, [] if parent else ["-selfsign"])
        self.root_pem = parent.root_pem if parent else own.read_text()
        self.chain_pem = own.read_text() + parent.chain_pem if parent else ""

    def _sign(self, name, key, certificate, extensions, begins_s, life_s, more=()):
        def moment(seconds):
            return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))
        (self.folder / "extensions").write_text("\n".join(extensions) + "\n")
        openssl("req", "-new", *NEW_KEY, "-subj", f"/CN={name}", "-keyout", key, "-out", "request",
                cwd=self.folder)
        openssl("ca", "-batch", "-notext", "-config", "config", "-in", "request", "-extfile",
                "extensions", "-startdate", moment(begins_s), "-enddate", moment(life_s), "-out",
                certificate, *more, cwd=self.folder)

    def anonymous(self, folder=None):
        """A folder with ca.crt alone, as a client with a password has it."""
        folder = Path(folder or tempfile.mkdtemp(dir=self.folder)).resolve()
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "ca.crt").write_text(self.root_pem)
        return folder

    def issue(self, uris, hosts=(), usage="clientAuth", folder=None, life_s=365 * DAY_S,
              begins_s=-DAY_S, common_name="not-read"):
        """A folder with any names. life_s counts from now: below 0, it has expired."""
        folder = self.anonymous(folder)
        names = [f"URI:{uri}" for uri in uris]
        names += [f"IP:{h}" if ":" in h or h[0].isdigit() else f"DNS:{h}" for h in hosts]
        extensions = ["basicConstraints=CA:FALSE", "keyUsage=critical,digitalSignature",
                      f"extendedKeyUsage={usage}"]
        extensions += ["subjectAltName=" + ",".join(names)] if names else []
        self._sign(common_name, folder / "tls.key", folder / "tls.crt", extensions, begins_s,
                   life_s)
        with open(folder / "tls.crt", "a") as chain:
            chain.write(self.chain_pem)
        return folder

    def node(self, name, hosts=("127.0.0.1", "localhost"), cluster=None, **options):
        return self.issue([f"quoit://node/{cluster or self.cluster}/{name}"], hosts,
                          "serverAuth,clientAuth", **options)

    def user(self, name, **options):
        return self.issue([f"quoit://user/{name}"], **options)

    def revocation_list(self, *folders):
        """The text of a ca.crl with these certificates, and those of earlier calls."""
        for folder in folders:
            openssl("ca", "-config", "config", "-revoke", folder / "tls.crt", cwd=self.folder)
        return openssl("ca", "-config", "config", "-gencrl", cwd=self.folder).decode()


def context(folder):
    """For a Python client: it trusts the folder's ca.crt, and shows tls.crt if there is one."""
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    made.load_verify_locations(folder / "ca.crt")
    if (folder / "tls.crt").exists():
        made.load_cert_chain(folder / "tls.crt", folder / "tls.key")
    return made

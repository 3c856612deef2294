"""doors: certificates, clusters with TLS, and their users, for tests.

Certificates are made by the openssl command, as somebody's own authority would make them, so that
nothing here depends on `quoit cert`.

    with TlsNodes((quoitd, quoit), scratch, pb, n=3) as c:
        c.add_user("ann", grant(READ | WRITE, prefix=b"ann/"), password="secret")
        with c.client(0, "ann") as ann:                      by certificate
            ann.put(b"ann/1", b"x")
        with c.client(1, "ann", password="secret") as ann:   by password
            refused(DENIED, ann.get, b"bob/1")
        c.quoit(0, "get", "ann/1", user="ann")               the command; root unless told

A test file that needs an address off loopback begins with NO_NETWORK = enter_namespace(). It then
runs in a network namespace of its own, in which OUTSIDE is such an address.
"""

import hashlib
import os
import secrets
import shutil
import ssl
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import faked_clock
from client import Client, QuoitError
from harness import check, equal, wait_until
from nodes import Nodes

READ, WRITE, ADMIN, MONITOR = 1, 2, 4, 8  # rights
LOGIN, DENIED, TLS = 42, 43, 44  # errors
OUTSIDE = "10.78.0.1"
DAY_S = 86400
PASSWORD_COST = 14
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


def fingerprint(certificate):
    """The SHA-256 of the public key of the first certificate in the file."""
    pem = openssl("x509", "-in", certificate, "-pubkey", "-noout")
    return hashlib.sha256(openssl("pkey", "-pubin", "-outform", "DER", stdin=pem)).digest()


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


def replace_files(source, folder):
    """Copies a folder of certificates over another, each file in one step."""
    for path in source.iterdir():
        shutil.copy(path, folder / "new")
        (folder / "new").rename(folder / path.name)


def context(folder):
    """For a Python client: it trusts the folder's ca.crt, and shows tls.crt if there is one."""
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    made.load_verify_locations(folder / "ca.crt")
    if (folder / "tls.crt").exists():
        made.load_cert_chain(folder / "tls.crt", folder / "tls.key")
    return made


def grant(rights, bucket=0, prefix=b""):
    return {"rights": rights, "bucket": bucket, "prefix": prefix}


def hashed(password):
    """A Password message, as a dictionary."""
    salt = secrets.token_bytes(16)
    return {"cost": PASSWORD_COST, "salt": salt,
            "hash": hashlib.scrypt(password.encode(), salt=salt, n=1 << PASSWORD_COST, r=8, p=1,
                                   dklen=32)}


def add_user(root, name, *grants, roles=(), password=None):
    """Through the client `root`. The grants go into a role that has the user's name. Returns the
    epoch of the last change."""
    user = {"name": name.encode()}
    roles = [role.encode() for role in roles]
    if grants:
        root.access("ROLE_ADD", role={"name": user["name"], "grants": grants})
        roles.append(user["name"])
    if password:
        user["password"] = hashed(password)
    return root.access("USER_ADD", user={**user, "roles": roles}).epoch


def code_of(call, *args, **options):
    """The node's error code, or 0."""
    try:
        call(*args, **options)
    except QuoitError as error:
        return error.code
    return 0


def refused(code, call, *args, **options):
    """The call must fail with this code. Returns the node's sentence."""
    try:
        call(*args, **options)
    except QuoitError as error:
        equal(error.code, code, f"code of `{error.text}`")
        return error.text
    raise AssertionError(f"it was done, and not refused with {code}")


class TlsNodes(Nodes):
    """Node i has its certificates in folder(i); `more` are options of all nodes."""

    def __init__(self, programs, scratch, pb=None, n=3, host="127.0.0.1", authority=None, more=()):
        super().__init__(programs, scratch, n)
        self.pb, self.host, self.more = pb, host, list(more)
        self.authority = authority or Authority(self.root)
        self.contexts = {}

    def __enter__(self):
        try:
            return super().__enter__()
        except BaseException:
            self.__exit__()
            raise

    def folder(self, i):
        folder = self.root / f"tls-n{i}"
        if not folder.exists():
            self.authority.node(f"n{i}", [self.host, "localhost"], folder=folder)
        return folder

    def folder_of(self, user):
        """user: a name, a folder, or None for a folder without a certificate."""
        if isinstance(user, Path):
            return user
        folder = self.root / (f"tls-user-{user}" if user else "tls-anonymous")
        if folder.exists():
            return folder
        if user:
            return self.authority.user(user, folder=folder)
        return self.authority.anonymous(folder)

    def options(self, i):
        return ["--tls", str(self.folder(i)), *self.more]

    def quoit(self, i, *args, stdin=None, user="root"):
        return super().quoit(i, "--tls", str(self.folder_of(user)), *args, stdin=stdin)

    def client(self, i, user="root", password=None, **options):
        """With a password it shows no certificate, and has logged in."""
        folder = self.folder_of(None if password else user)
        if folder not in self.contexts:
            self.contexts[folder] = context(folder)
        made = Client(self.pb, (self.host, self.clients[i]), tls=self.contexts[folder], **options)
        try:
            if password:
                made.hello()
                made.login(user.encode(), password.encode())
        except BaseException:
            made.close()
            raise
        return made

    def epoch(self, i):
        check(self.processes[i].poll() is None, f"n{i} has ended:\n{self.log(i)}")
        if self.pb is None:
            return super().epoch(i)
        try:
            with self.client(i) as c:
                return c.ring().epoch
        except (OSError, QuoitError):
            return 0

    def all_reach(self, epoch):
        """Until each node that runs has this ring, or a later one."""
        for i, process in enumerate(self.processes):
            if process and process.poll() is None:
                wait_until(f"n{i} has epoch {epoch}", lambda: self.epoch(i) >= epoch)

    def add_user(self, name, *grants, **options):
        """See add_user. Returns when all nodes know of the user."""
        with self.client(0) as root:
            self.all_reach(add_user(root, name, *grants, **options))


class Hurried(TlsNodes):
    """Both clocks of n0 can be put forward, so that a minute passes at once."""

    @staticmethod
    def works_with(quoitd):
        """TSan and libfaketime do not go together."""
        return b"__tsan_init" not in quoitd.read_bytes()

    def environment(self, i):
        if i > 0:
            return os.environ
        self.hurry(0)
        return {**os.environ, **faked_clock.environment(self.root / "clock"),
                "FAKETIME_DONT_FAKE_MONOTONIC": "0"}

    def hurry(self, seconds):
        """The node notices within faked_clock.FILE_READ_S."""
        faked_clock.set_offset(self.root / "clock", seconds)


def enter_namespace():
    """Starts this program anew in a network namespace of its own, with the address OUTSIDE. Returns
    None there, and a sentence for Skip if it cannot be done."""
    sys.path.append(str(Path(__file__).resolve().parent.parent / "chaos"))
    import network
    if why := network.enter([sys.executable, "-B", *sys.argv]):
        return why
    os.environ["PATH"] = network.PATH
    network.run("ip", "link", "add", "outside", "type", "bridge")
    network.run("ip", "address", "add", f"{OUTSIDE}/24", "dev", "outside")
    network.run("ip", "link", "set", "outside", "up")
    return None

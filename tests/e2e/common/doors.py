"""doors: what tests of TLS, users and permissions share.

A test file that needs an address off loopback begins with NO_NETWORK = enter_namespace(). It then
runs in a network namespace of its own, in which OUTSIDE is such an address.
"""

import hashlib
import os
import shutil
import sys
from pathlib import Path

from client import QuoitError
from harness import equal
from rig.certificates import openssl

READ, WRITE, ADMIN, MONITOR = 1, 2, 4, 8  # rights
LOGIN, DENIED, TLS = 42, 43, 44  # errors
OUTSIDE = "10.78.0.1"


def fingerprint(certificate):
    """The SHA-256 of the public key of the first certificate in the file."""
    pem = openssl("x509", "-in", certificate, "-pubkey", "-noout")
    return hashlib.sha256(openssl("pkey", "-pubin", "-outform", "DER", stdin=pem)).digest()


def replace_files(source, folder):
    """Copies a folder of certificates over another, each file in one step."""
    for path in source.iterdir():
        shutil.copy(path, folder / "new")
        (folder / "new").rename(folder / path.name)


def grant(rights, bucket=0, prefix=b""):
    return {"rights": rights, "bucket": bucket, "prefix": prefix}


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


def enter_namespace():
    """Starts this program anew in a network namespace of its own, with the address OUTSIDE. Returns
    None there, and a sentence for Skip if it cannot be done."""
    sys.path.append(str(Path(__file__).resolve().parents[2] / "chaos"))
    import network
    if why := network.enter([sys.executable, "-B", *sys.argv]):
        return why
    os.environ["PATH"] = network.PATH
    network.run("ip", "link", "add", "outside", "type", "bridge")
    network.run("ip", "address", "add", f"{OUTSIDE}/24", "dev", "outside")
    network.run("ip", "link", "set", "outside", "up")
    return None

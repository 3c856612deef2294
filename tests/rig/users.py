"""users: adding a user through the client protocol."""

import hashlib
import secrets

PASSWORD_COST = 14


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

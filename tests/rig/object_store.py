"""object_store: an S3 server (SeaweedFS) on loopback, and an rclone remote for it.

    with ObjectStore() as store:
        subprocess.run([..., "backup", store.place("shop")], env={**rig.ENV, **store.env})

`scripts/setup s3` installs the server and a recent rclone into build/tools/s3.
"""

import json
import os
import subprocess
from pathlib import Path

from harness import START_S, check, free_ports, listens, wait_until
from rig.folders import scratch
from rig.process import Process

TOOLS = Path(__file__).resolve().parents[2] / "build/tools/s3/bin"
HOST, BUCKET, KEY, SECRET = "127.0.0.1", "backups", "test-key", "test-secret-4711"
SERVICES = "master", "volume", "filer", "s3"


def remote(name, **options):
    """The variables that define a remote. rclone reads no configuration file, and soon gives up."""
    return {"RCLONE_CONFIG": os.devnull, "RCLONE_RETRIES": "1", "RCLONE_LOW_LEVEL_RETRIES": "1",
            **{f"RCLONE_CONFIG_{name}_{key}".upper(): str(v) for key, v in options.items()}}


class ObjectStore:
    def __init__(self):
        check((TOOLS / "weed").exists(), "SeaweedFS is missing: run scripts/setup s3")
        self.folder, self.process = scratch(), None
        names = [f"{s}.{port}" for s in SERVICES for port in ("port", "port.grpc")]
        self.ports = dict(zip(names, free_ports(len(names))))
        # With static keys rclone asks no metadata service.
        self.env = {"PATH": f"{TOOLS}:{os.environ['PATH']}", "AWS_EC2_METADATA_DISABLED": "true",
                    "AWS_CA_BUNDLE": "",
                    **remote("s3", type="s3", provider="SeaweedFS", env_auth="false",
                             access_key_id=KEY, secret_access_key=SECRET, region="us-east-1",
                             endpoint=f"http://{HOST}:{self.ports['s3.port']}")}
        # Like any S3 server, a healthy one sometimes answers 500.
        self.env.update(RCLONE_RETRIES="3", RCLONE_LOW_LEVEL_RETRIES="2")

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()

    @staticmethod
    def place(name):
        return f"rclone:s3/{BUCKET}/{name}"

    def rclone(self, *args, stdin=b""):
        return subprocess.run(["rclone", *map(str, args)], input=stdin, env=self.env,
                              capture_output=True, timeout=START_S)

    def takes_writes(self):
        return self.rclone("rcat", f"s3:{BUCKET}/probe", stdin=bytes(4096)).returncode == 0

    def grant(self, *actions):
        (self.folder / "s3.json").write_text(json.dumps({"identities": [{
            "name": "test", "actions": actions,
            "credentials": [{"accessKey": KEY, "secretKey": SECRET}]}]}))

    def start(self, read_only=False):
        """Also after kill(), with the objects that it had."""
        self.grant(*(["Read", "List"] if read_only else ["Admin"]))
        self.process = Process(
            [TOOLS / "weed", "-logtostderr", "server", f"-dir={self.folder}", f"-ip={HOST}",
             f"-ip.bind={HOST}", f"-s3.ip.bind={HOST}", "-master.telemetry=false",
             "-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=100", "-s3",
             "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock",
             "-filer.localSocket=filer.sock", *(f"-{k}={v}" for k, v in self.ports.items())],
            self.folder / "weed.log", env={"HOME": str(self.folder)}, cwd=self.folder)
        wait_until("the S3 server listens", lambda: listens(self.ports["s3.port"]))
        wait_until("the S3 server is ready", lambda: (read_only or self.takes_writes()) and
                   self.rclone("cat", f"s3:{BUCKET}/probe").stdout)

    def kill(self):
        self.process.end()
        for service in SERVICES:  # no option moves these
            port = self.ports[f"{service}.port.grpc"]
            Path(f"/tmp/seaweedfs-{service}-grpc-{port}.sock").unlink(missing_ok=True)

    def refuse_writes(self, refuses=True):
        """Restarts it, so that writes and deletes get 403, and reads work."""
        self.kill()
        self.start(read_only=refuses)

#!/usr/bin/python3
"""The examples of the security guide and reference print what the pages say (see pages.py).

The machines 10.0.0.1 to 10.0.0.3 are network namespaces, and the reader stands in a fourth.

    test_security_page.py QUOITD QUOIT SOURCE       prints TAP
"""

import contextlib
import json
import re
import shlex
import sys
import tempfile
import time
from pathlib import Path

import rig
from doors import enter_namespace
from harness import Skip, equal, run_all, wait_until
from pages import Shell, blocks, examples
from reader import QUOIT, QUOITD, SOURCE, no_example_was_left_out

NO_NETWORK = enter_namespace()
from network import PREFIX, Network  # noqa: E402  in reach since the line above

PAGE = SOURCE / "docs/operate/security.md"
REFERENCE = SOURCE / "docs/reference/security.md"
SWITCH = "Enable TLS on a running cluster"
HOSTS = [f"10.0.0.{i}" for i in (1, 2, 3)]
LINK_GUARD_S = 1  # a node looks at its links' certificates every 250 ms


class Reader(Shell):
    default_ports = {}  # each machine has its own

    def __init__(self, root, network):
        self.network = network
        super().__init__(root, SOURCE, QUOITD, QUOIT)
        self.output("PATH=$PWD/build/client:$PWD/build/server:$PATH")

    def localized(self, text):
        """A node is started on its own machine: n2 on 10.0.0.2."""
        text = super().localized(text).replace("10.0.0.", PREFIX)
        if machine := re.match(r"quoitd --data \S*quoit-n(\d)", text):
            return f"{shlex.join(self.network.inside(int(machine[1]) - 1))} {text}"
        return text

    def follow(self, page, heading):
        for example in examples(page, heading):
            self.pause_before(example.command)
            self.run(example)

    def wait_for(self, command):
        wait_until(f"`{command}` succeeds", lambda: self.succeeds(command))

    def pause_before(self, command):
        """What a reader is too slow to notice: that a change takes up to a second to arrive."""
        if command.startswith(("quoit get --consistency", "quoit --tls quoit-certs/users/ann",
                               "quoit --tls trust")):
            wait_until("all nodes have one ring",
                       lambda: len({self.status(host).get("epoch") for host in HOSTS}) == 1)
        elif command.startswith(("for n in n1", "quoit cert authority --retire", "mkdir bob")):
            self.wait_files_taken()
        elif command.startswith("quoit --tls bob"):  # the old authority's links are opened anew
            for host in HOSTS:
                self.wait_for(f"! quoit --tls old-root whoami -e {host}:7400")
            self.wait_whole_for(LINK_GUARD_S)

    def wait_whole_for(self, seconds):
        """Until all nodes have reached all replicas for that long without a failure."""
        since = [time.monotonic()]

        def has_lasted():
            if not all(self.succeeds(f"quoit get --direct --consistency all greeting -e {h}:7400")
                       for h in HOSTS):
                since[0] = time.monotonic()
            return time.monotonic() - since[0] > seconds
        wait_until("the links stay open", has_lasted)

    def status(self, host):
        text = self.type(f"quoit admin status -o json -e {host}:7400")[1].read_text()
        return json.loads(text) if text.startswith("{") else {}

    def wait_files_taken(self):
        """Until each node shows the certificate in its folder, and knows the newest authority."""
        self.output("rm -rf newest; cp -r quoit-certs newest; quoit cert user root -q --dir newest")
        for host, folder in zip(HOSTS, ("quoit-certs/nodes/n1", "/tmp/quoit-n2/tls",
                                        "/tmp/quoit-n3/tls")):
            self.wait_for(f"quoit --tls newest/users/root whoami -e {host}:7400")
            self.wait_for(f"openssl s_client -connect {host}:7400 | openssl x509 | "
                          f"cmp - <(openssl x509 -in {folder}/tls.crt)")


@contextlib.contextmanager
def new_reader():
    if NO_NETWORK:
        raise Skip(NO_NETWORK)
    with tempfile.TemporaryDirectory(dir=rig.scratch()) as scratch, Network(3) as network:
        reader = Reader(Path(scratch), network)
        try:
            yield reader
        finally:
            reader.close()


def three_machines_are_secured_and_kept_so():
    with new_reader() as reader:
        for heading in blocks(PAGE, "console"):
            if heading != SWITCH:
                reader.follow(PAGE, heading)
        reader.output("cp -r quoit-certs/users/root old-root")
        reader.follow(REFERENCE, "Rotate the CA")
        reader.output("cat trust/ca.crt >> old-root/ca.crt")
        reader.follow(REFERENCE, "Use your own CA")
        for host in HOSTS:
            reader.wait_for(f"quoit admin status --check -q -e {host}:7400")
            reader.wait_for(f"quoit --tls old-root whoami -e {host}:7400; [ $? = 7 ]")
            equal(reader.type(f"QUOIT_TLS= quoit get greeting -e {host}:7400")[0], 7,
                  "exit code without TLS")
        equal(reader.output("find /tmp/ -name ca.key"), "", "keys of the authority on nodes")


def a_plain_node_is_switched():
    with new_reader() as reader:
        reader.output("export QUOIT_ENDPOINTS=10.0.0.1:7400")
        reader.output("quoitd --data /tmp/quoit-n1 --name n1 --insecure --listen 10.0.0.1:7400 "
                      "--peer-listen 10.0.0.1:7401 &")
        reader.wait_for("quoit put greeting hello")
        for example in examples(PAGE, SWITCH):
            if example.command.endswith("&"):
                reader.output("kill $! && wait $!")
            reader.run(example)


if __name__ == "__main__":
    sys.exit(run_all([three_machines_are_secured_and_kept_so, a_plain_node_is_switched,
                      *([] if NO_NETWORK else [no_example_was_left_out])]))

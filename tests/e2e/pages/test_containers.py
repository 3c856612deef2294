#!/usr/bin/python3
"""The files of scripts/containers work as docs/operate/containers.md says.

Command lines, environment, mounts, users and probes are read from those files, and the commands for
certificates from the page. containers.py runs them.

    test_containers.py QUOITD QUOIT SOURCE       prints TAP
"""

import contextlib
import http.client
import json
import os
import re
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml

import rig  # noqa: F401
from doors import enter_namespace
from gateway import authorization
from harness import START_S, Skip, check, equal, has, main, wait_until
from pages import blocks

NO_NETWORK = enter_namespace()
from containers import Container, Root, first_process, give, output_of  # noqa: E402
from network import Network  # noqa: E402  both in reach since enter_namespace

PAGE = "docs/operate/containers.md"
QUOITD, QUOIT, SOURCE = (Path(a).resolve() for a in sys.argv[1:4])
FILES = SOURCE / "scripts/containers"
IMAGE = dict(re.findall(r"^([A-Z]+) (.*)", (FILES / "Containerfile").read_text(), re.M))
ENTRYPOINT = json.loads(IMAGE["ENTRYPOINT"])
USER = [int(number) for number in IMAGE["USER"].split(":")]
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
PASSWORD = "correct horse"
NODES_MAX = 4  # the next namespace is the application's
DNS_CACHE_S = 30  # of CoreDNS, as Kubernetes sets it up


class Cluster(contextlib.ExitStack):
    """What Compose and Kubernetes share. Each has new_node, names, is_ready and from_outside."""

    client_mounts, client_env = (), {}

    def __enter__(self):
        if NO_NETWORK:
            raise Skip(NO_NETWORK)
        os.umask(0o022)
        self.scratch = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="quoit-boxes-")))
        self.network = self.enter_context(Network(NODES_MAX + 1))
        self.application = self.network.inside(NODES_MAX)
        self.root = Root(self.scratch / "root", [QUOITD, QUOIT])
        self.nameless = Root(self.scratch / "nameless", [QUOIT])
        self.nodes = []
        if output_of(self.root.start(self.application, ["true"], user=USER, **PIPES)).returncode:
            raise Skip("no right to mount, or to make a namespace for processes")
        return self

    def add(self, name, volume_at, owner, mounts=(), **how):
        folder = self.scratch / name
        (folder / "volume").mkdir(parents=True)
        give(folder / "volume", *owner)
        node = Container(self.root, self.network, len(self.nodes), folder,
                         mounts=[(folder / "volume", volume_at), *mounts], **how)
        node.name, node.volume = name, folder / "volume"
        self.nodes.append(node)
        self.callback(node.kill)
        return node

    def start_gateway(self, temporary_at, mounts=(), **how):
        """In the application's network, before any node runs."""
        folder = self.scratch / "gateway"
        folder.mkdir()
        give(folder, 0, 0, 0o777)
        self.gateway = Container(self.root, self.network, NODES_MAX, folder,
                                 mounts=[(folder, temporary_at), *mounts], **how)
        self.gateway.name = folder.name
        self.callback(self.gateway.kill)
        self.gateway.start()
        wait_line(self.gateway, "listening on")

    def use_gateway(self, connection, **headers):
        with contextlib.closing(connection):
            connection.request("GET", "/v1/buckets/default/keys/user:42", headers=headers)
            equal(connection.getresponse().read(), b"Ada")
            connection.request("POST", "/v1/query", '{"sql": "SELECT 6 * 7 AS n UNION SELECT 42"}',
                               {**headers, "Content-Type": "application/json"})
            has(connection.getresponse().read().decode(), '"n":42')
        self.gateway.stop()

    def publish_names(self):
        self.root.set_names(self.names())

    def start_quoit(self, *args, root=None, inside=None):
        return (root or self.root).start(inside or self.application, ["quoit", *args],
                                         self.client_mounts, env=self.client_env, **PIPES)

    def quoit(self, *args, **where):
        done = output_of(self.start_quoit(*args, **where))
        equal(done.returncode, 0, f"exit code of {args} ({done.stderr})")
        return done.stdout

    def succeeds(self, *args):
        return output_of(self.start_quoit(*args)).returncode == 0

    def wait_ready(self, node):
        wait_until(f"{node.name} is ready", lambda: node.check_runs() or self.is_ready(node))

    def wait_whole(self):
        """Until every node is ready, and reaches all replicas."""
        for node in self.nodes:
            self.wait_ready(node)
            at = ["--direct", "-e", self.endpoint(node)]
            wait_until(f"{node.name} is healthy and reaches all",
                       lambda: self.succeeds("admin", "status", "--check", "-q", *at) and
                       self.succeeds("put", "-c", "all", "whole", "yes", *at))

    def change(self, *plan):
        """It is refused until the new node is known, and a lost one is taken for down."""
        at = ["-e", self.endpoint(self.nodes[1])]
        wait_until(f"{plan} is done", lambda: self.succeeds("admin", *plan, "--yes", *at))

    def check_data(self):
        self.wait_whole()
        equal(self.quoit("get", "-c", "all", "user:42"), "Ada")
        equal(self.from_outside("get", "user:42"), "Ada")
        has(self.from_outside("ls", "user:"), "user:42")


class Compose(Cluster):
    SERVICES = yaml.safe_load((FILES / "compose.yaml").read_text())["services"]
    GATEWAY = SERVICES.pop("gateway")
    client_env = {"QUOIT_ENDPOINTS": ",".join(f"{name}:7400" for name in SERVICES)}

    def new_node(self):
        name, service = list(self.SERVICES.items())[len(self.nodes)]
        return self.add(name, service["volumes"][0].split(":")[1], (*USER, 0o700), user=USER,
                        command=ENTRYPOINT + shlex.split(service["command"]))

    def names(self):
        return [(node.name, node.address) for node in self.nodes]

    def endpoint(self, node):
        return f"{node.name}:7400"

    def is_ready(self, node, service=None):
        kind, *command = (service or self.SERVICES[node.name])["healthcheck"]["test"]
        equal(kind, "CMD")
        return output_of(self.root.start(node.inside, command, user=USER, **PIPES)).returncode == 0

    def published(self, node):
        """The targets of its published ports: for clients, for browsers, and for Redis clients."""
        hosts, _, ports = zip(*(text.split(":") for text in self.SERVICES[node.name]["ports"]))
        equal(set(hosts), {"127.0.0.1"}, "the addresses at which an open node is published")
        return [(node.address, int(port)) for port in ports]

    def from_outside(self, *args):
        targets = ("%s:%d" % self.published(node)[0] for node in self.nodes)
        return self.quoit(*args, "-e", ",".join(targets), root=self.nameless)

    def new_gateway(self):
        command = self.GATEWAY["entrypoint"] + shlex.split(self.GATEWAY["command"])
        self.start_gateway(*self.GATEWAY["volumes"], user=USER, command=command)
        check(not self.is_ready(self.gateway, self.GATEWAY), "it is healthy without nodes")

    def check_gateway(self):
        wait_until("the gateway is healthy", lambda: self.is_ready(self.gateway, self.GATEWAY))
        (host, _, port), = (text.split(":") for text in self.GATEWAY["ports"])
        equal(host, "127.0.0.1", "the address at which an open gateway is published")
        self.use_gateway(http.client.HTTPConnection(self.gateway.address, int(port), START_S),
                         Host=f"gateway:{port}")

    def check_other_ports(self):
        for _, console, redis in map(self.published, self.nodes):
            for host, status in ("127.0.0.1:7402", 200), ("other.example:7402", 403):
                conn = http.client.HTTPConnection(*console, timeout=START_S)
                with contextlib.closing(conn):
                    conn.request("GET", "/api/status", headers={"Host": host})
                    equal(conn.getresponse().status, status, f"status of the web console at {host}")
            with socket.create_connection(redis, START_S) as conn:
                conn.sendall(b"PING\r\n")
                equal(conn.recv(7, socket.MSG_WAITALL), b"+PONG\r\n")


class Kubernetes(Cluster):
    OBJECTS = {(o["kind"], o["metadata"]["name"]): o["spec"]
               for file in FILES.glob("kubernetes*.yaml")
               for o in yaml.safe_load_all(file.read_text())}
    SET = OBJECTS["StatefulSet", "quoit"]
    POD = SET["template"]["spec"]
    CONTAINER, = POD["containers"]
    GROUP = POD["securityContext"]["fsGroup"]
    SECRETS = {volume["name"]: volume["secret"] for volume in POD["volumes"]}
    GATEWAY_POD = OBJECTS["Deployment", "quoit-gateway"]["template"]["spec"]
    GATEWAY, = GATEWAY_POD["containers"]
    NAMESPACE = "quoit"  # as on the page
    SERVICE = f"quoit.{NAMESPACE}.svc"
    client_env = {"QUOIT_TLS": "/certs", "QUOIT_ENDPOINTS": f"{SERVICE}:7400"}

    def __enter__(self):
        super().__enter__()
        for secret in self.SECRETS.values():
            (self.scratch / "secrets" / secret["secretName"]).mkdir(parents=True)
        self.authority, self.loop = blocks(SOURCE / PAGE, "sh")["Kubernetes"]
        self.follow_page(self.authority + self.loop)
        self.client_mounts = [(self.scratch / "quoit-certs/users/root", "/certs")]
        return self

    def follow_page(self, commands, secrets=SECRETS):
        """Mounts the Secrets that the commands make."""
        done = subprocess.run(
            ["sh", "-ec", f'kubectl() {{ echo "$*" >&2; }}; ns={self.NAMESPACE}\n{commands}'],
            cwd=self.scratch, env={"PATH": f"{QUOIT.parent}:/usr/bin"}, executable="/bin/sh",
            text=True, capture_output=True)
        equal(done.returncode, 0, done.stderr)
        made = dict(re.findall(r"create secret generic (\S+) (.*)", done.stderr))
        for secret in secrets.values():
            if sources := re.findall(r"--from-file=(\S+)", made.get(secret["secretName"], "")):
                self.mount_secret(secret, [self.scratch / source for source in sources])

    def mount_secret(self, secret, sources):
        """As the kubelet does: links through ..data, which is exchanged in one step."""
        folder = self.scratch / "secrets" / secret["secretName"]
        folder.mkdir(exist_ok=True)
        version = Path(tempfile.mkdtemp(prefix="..", dir=folder))
        version.chmod(0o755)
        for file in sources[0].iterdir() if sources[0].is_dir() else sources:
            give(Path(shutil.copy(file, version)), 0, self.GROUP, secret["defaultMode"])
            if not (folder / file.name).is_symlink():
                (folder / file.name).symlink_to(f"..data/{file.name}")
        (folder / "..new").symlink_to(version.name)
        (folder / "..new").rename(folder / "..data")

    def new_node(self):
        name, env = f"quoit-{len(self.nodes)}", {}
        fields = {"metadata.name": name, "metadata.namespace": self.NAMESPACE}

        def expanded(text):
            return re.sub(r"\$\((\w+)\)", lambda found: env[found[1]], text)
        for entry in self.CONTAINER["env"]:
            env[entry["name"]] = (expanded(entry["value"]) if "value" in entry else
                                  fields[entry["valueFrom"]["fieldRef"]["fieldPath"]])
        places = {mount["name"]: mount["mountPath"] for mount in self.CONTAINER["volumeMounts"]}
        return self.add(
            name, places[self.SET["volumeClaimTemplates"][0]["metadata"]["name"]],
            (0, self.GROUP, 0o2775), env=env,
            mounts=[(self.scratch / "secrets" / secret["secretName"], places[volume])
                    for volume, secret in self.SECRETS.items()],
            user=[self.POD["securityContext"][key] for key in ("runAsUser", "runAsGroup")],
            command=ENTRYPOINT + [expanded(text) for text in self.CONTAINER["args"]])

    def new_gateway(self):
        secrets = {v["name"]: v["secret"] for v in self.GATEWAY_POD["volumes"] if "secret" in v}
        self.follow_page(*blocks(SOURCE / PAGE, "sh")["Add the HTTP gateway"], secrets)
        places = {mount["name"]: mount["mountPath"] for mount in self.GATEWAY["volumeMounts"]}
        self.start_gateway(
            places["tmp"], [(self.scratch / "secrets" / secret["secretName"], places[volume])
                            for volume, secret in secrets.items()],
            user=[self.GATEWAY_POD["securityContext"][key] for key in ("runAsUser", "runAsGroup")],
            command=[text.replace("$(NAMESPACE)", self.NAMESPACE)
                     for text in self.GATEWAY["command"] + self.GATEWAY["args"]])
        check(self.passes(self.gateway, "livenessProbe", self.GATEWAY), "it needs nodes to live")

    def check_gateway(self):
        wait_until("the gateway is ready",
                   lambda: self.passes(self.gateway, "readinessProbe", self.GATEWAY))
        password = self.scratch / "quoit-certs/users/root/password"
        password.touch(0o600)
        password.write_text(PASSWORD)
        self.quoit("admin", "user", "add", "app", "--role=reader",
                   "--new-password-file=/certs/password")
        for node in self.nodes:
            wait_until(f"{node.name} knows the user", lambda: self.succeeds(
                "whoami", "--direct", "-e", self.endpoint(node), "--user=app",
                "--password-file=/certs/password"))
        host = f"quoit-gateway.{self.NAMESPACE}.svc"
        port = self.OBJECTS["Service", "quoit-gateway"]["ports"][0]["port"]
        connection = http.client.HTTPConnection(host, port)
        connection.auto_open = False  # the name does not resolve here
        connection.sock = ssl.create_default_context(cafile=self.scratch / "tls.crt").wrap_socket(
            socket.create_connection((self.gateway.address, port), START_S), server_hostname=host)
        self.use_gateway(connection, Authorization=authorization(("app", PASSWORD)))

    def host(self, node):
        return f"{node.name}.{self.SET['serviceName']}.{self.NAMESPACE}.svc"

    def endpoint(self, node):
        return f"{self.host(node)}:7400"

    def names(self):
        """The name of the service stands for the addresses of its pods."""
        headless = self.OBJECTS["Service", self.SET["serviceName"]]
        check(headless["publishNotReadyAddresses"], "pods that are not ready need their names")
        equal(self.SET["podManagementPolicy"], "Parallel", "pods must start before one is ready")
        return [(name, node.address) for node in self.nodes
                for name in (self.host(node), self.SERVICE)]

    def port(self, name, container=CONTAINER):
        return {port["name"]: port["containerPort"] for port in container["ports"]}[name]

    def passes(self, node, probe, container=CONTAINER):
        get = container[probe]["httpGet"]
        equal(get["scheme"], "HTTPS")
        trusting = ssl._create_unverified_context()  # as the kubelet is
        with contextlib.closing(http.client.HTTPSConnection(
                node.address, self.port(get["port"], container), context=trusting,
                timeout=container[probe]["timeoutSeconds"])) as connection:
            try:
                connection.request("GET", get["path"])
                return connection.getresponse().status == 200
            except OSError:
                return False

    def is_ready(self, node):
        return self.passes(node, "readinessProbe")

    def check_lives_unready(self, node):
        for probe in "startupProbe", "livenessProbe":
            wait_until(f"{probe} passes", lambda: self.passes(node, probe))
        check(not self.is_ready(node), f"{node.name} is ready")

    def from_outside(self, *args):
        """As through port-forward, which connects to the pod's loopback."""
        return self.quoit(*args, "-e", f"127.0.0.1:{self.port('clients')}", root=self.nameless,
                          inside=self.nodes[1].inside)


def wait_line(node, text):
    wait_until(f"{node.name} logs {text!r}",
               lambda: node.check_runs() or text in node.log.read_text())


def start_first(c, while_alone=lambda node: None):
    """The last node comes first, and no name is known before all run."""
    c.new_gateway()
    for node in reversed([c.new_node() for _ in range(3)]):
        node.start()
        wait_line(node, "for=peers")
        while_alone(node)
    c.publish_names()
    c.wait_whole()
    c.quoit("put", "user:42", "Ada")
    c.check_gateway()


def restart_all(c):
    """Each node gets the address of another, and at first the names lead to the wrong nodes."""
    numbers = [node.address.rpartition(".")[2] for node in c.nodes]
    c.nodes[0].kill()
    for node in c.nodes[1:]:
        node.stop()
    for node, number in zip(c.nodes, numbers[1:] + numbers[:1]):
        node.move_to(number)
    for node in c.nodes:
        node.log.unlink()
        node.start()
        wait_line(node, "serving")
    c.publish_names()
    c.check_data()


def lose_first_volume(c):
    """The node starts empty while the others are down, which must not make it a cluster."""
    first = c.nodes[0]
    for node in c.nodes:
        node.stop()
    for path in first.volume.iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    first.log.unlink()
    first.start()
    wait_line(first, "for=peers")
    for node in c.nodes[1:]:
        node.start()
    wait_line(first, "waiting to be added")
    check(not c.is_ready(first), "the empty node is ready")
    c.change("replace", first.name, first.name)
    c.check_data()


def restart_one_by_one(c):
    """Under load. The test waits for conditions where the kubelet waits for the probe's delay."""
    check(c.CONTAINER["readinessProbe"]["initialDelaySeconds"] > DNS_CACHE_S,
          "a pod is ready while the others may have its old address")
    load = c.start_quoit("bench", "--keys", "100", "--clients", "2", "--rate", "200", "--warmup",
                         "0s", "--duration", "10m", "-o", "json")
    c.callback(load.kill)
    wait_until("the load has begun", lambda: c.succeeds("ttl", "bench:000000000099"))
    for number, node in enumerate(reversed(c.nodes), 100):
        node.stop()
        node.move_to(number)
        node.start()
        c.wait_ready(node)
        c.publish_names()
        c.wait_whole()
    os.kill(first_process(load), signal.SIGINT)
    result = json.loads(output_of(load).stdout)
    equal(result["error_codes"], {}, "failed requests")
    check(result["ops"] > 0, "no request was made")


def grow_and_shrink(c):
    c.follow_page(c.loop.replace("quoit-0 quoit-1 quoit-2", "quoit-3"))
    last = c.new_node()
    c.publish_names()
    last.start()
    c.check_lives_unready(last)
    c.change("add", last.name)
    c.check_data()
    c.change("drain", last.name)
    equal(last.process.wait(START_S), 0, "exit status of the drained node")
    c.nodes.remove(last)
    c.publish_names()
    c.check_data()


def renew_certificates(c):
    c.follow_page(c.loop)
    for node in c.nodes:
        new = ssl.PEM_cert_to_DER_cert(
            (c.scratch / "quoit-certs/nodes" / node.name / "tls.crt").read_text())
        wait_until(f"{node.name} shows its new certificate", lambda: new == (
            ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate((node.address, 7402)))))


def compose_keeps_one_cluster():
    with Compose() as c:
        start_first(c)
        c.check_other_ports()
        restart_all(c)
        lose_first_volume(c)


def a_stateful_set_keeps_one_cluster():
    with Kubernetes() as c:
        start_first(c, c.check_lives_unready)
        renew_certificates(c)
        restart_one_by_one(c)
        restart_all(c)
        lose_first_volume(c)
        grow_and_shrink(c)


# Has an outdated pod for each file quoit-N. Evictions get the answers in the file `answers`.
MOCK_KUBECTL = """#!/bin/sh
case "$*" in
"-n shop get poddisruptionbudget "*) test -e budget ;;
"-n shop get statefulset "*) echo "2,2,new,3,$((3 - $(ls | grep -c quoit-))),3" ;;
"-n shop get pods "*"hash!=new "*) ls | grep quoit- || true ;;
"-n shop create --raw /api/v1/namespaces/shop/pods/"*/eviction*)
    answer=$(head -n 1 answers); sed -i 1d answers
    [ -n "$answer" ] || exec rm "$(grep -o 'quoit-[0-9]')"
    echo "$answer" >&2; exit 1 ;;
*) exit 64 ;;
esac
"""


def pods_are_replaced_only_within_the_disruption_budget():
    equal(Kubernetes.SET["updateStrategy"]["type"], "OnDelete", "a rolling update ignores it")
    equal(Kubernetes.OBJECTS["PodDisruptionBudget", "quoit"]["maxUnavailable"], 1)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for file, text in ("kubectl", MOCK_KUBECTL), ("sleep", "#!/bin/sh\n"):
            (folder / file).write_text(text)
            (folder / file).chmod(0o755)
        for i in range(3):
            (folder / f"quoit-{i}").touch()

        def rollout(answers):
            """Its exit code, and the number of pods that are still outdated."""
            (folder / "answers").write_text(answers)
            done = subprocess.run([FILES / "rollout", "shop"], cwd=folder, capture_output=True,
                                  env={"PATH": f"{folder}:/usr/bin:/bin"}, timeout=START_S)
            return done.returncode, len(list(folder.glob("quoit-*")))
        equal(rollout(""), (1, 3), "without a budget")
        (folder / "budget").touch()
        equal(rollout("Error from server (Forbidden): no\n"), (1, 3), "without the permission")
        equal(rollout("Error from server (TooManyRequests): budget\n" * 7), (0, 0))


def sigterm_ends_process_1_during_its_start():
    """Here the start waits for a token on standard input."""
    with Compose() as c:
        process = c.root.start(c.application, [*ENTRYPOINT, "--join-token=-"], user=USER, **PIPES)
        c.callback(process.kill)
        wait_until("the container runs", lambda: first_process(process))
        pid = first_process(process)
        status = Path(f"/proc/{pid}/status")
        wait_until("quoitd has set up its signals", lambda: re.search(
            r"^Name:\tquoitd$.*^SigBlk:\t0*[1-9a-f]", status.read_text(), re.M | re.S))
        os.kill(pid, signal.SIGTERM)
        equal(process.wait(START_S), 128 + signal.SIGTERM, "exit status")


if __name__ == "__main__":
    main([compose_keeps_one_cluster, a_stateful_set_keeps_one_cluster,
          pods_are_replaced_only_within_the_disruption_budget,
          sigterm_ends_process_1_during_its_start], sys.argv[4:])

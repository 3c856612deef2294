"""session: the operator's day. It runs a command, holds it to its promise, and keeps the story."""

import contextlib
import json
import random
import signal
import textwrap
import time

import rig
import checks
import model
from harness import check
from sites import Tool, now_ms
from state import Cluster, World, facts_of, image_of

REFUSALS_TRIED = 0.15  # the share of the commands that must be refused which are run nevertheless
KILLED = 0.5           # with the kind "kills": the share of the long commands that are killed
# By subcommand, about how often it waits before it ends. See Tool.n_waits.
WAITS_MAX = {"backup": 12, "restore": 16, "mirror": 200, "admin": 60}
INPUT_BYTES_SHOWN, OUTPUT_LINES_SHOWN = 100, 6
PAUSE_S_MIN, PAUSE_S_MAX = 0.1, 1.6  # between looks at the clusters, each of which starts programs


class NotNow(Exception):
    """The action does not fit the state, and has done nothing. Another one is drawn."""


class Session:
    def __init__(self, sites, kinds, patience_s, is_verbose):
        self.sites, self.kinds, self.patience_s, self.is_verbose = (
            sites, kinds, patience_s, is_verbose)
        self.world = World({name: Cluster(i) for i, name in enumerate(sites, 1)})
        self.home, self.story, self.random = rig.scratch(), [], random.Random(0)
        self.mirror = None     # the Tool of world.mirror
        self.timelines = {name: model.Timeline() for name in sites}
        self.backups = {}      # by folder
        self.snapshots = {}    # by cluster: (folder, image)
        self.outage = None
        self.flooded = None    # the cluster that has the ballast
        self.buckets = {}      # those that this seed creates: {name: (is_strong, has_tenants)}
        self.note_change(self.sites, now_ms(), model.nothing)

    def __getitem__(self, name):
        return self.world.clusters[name]

    def close(self):
        for tool in self.mirror, *(f for b in self.backups.values() for f in b.followers):
            if tool and tool.poll() is None:
                tool.end()

    # ---- chance

    def pick(self, options):
        options = sorted(options)
        self.need(options)
        return self.random.choice(options)

    def chance(self, probability):
        return self.random.random() < probability

    def need(self, condition):
        if not condition:
            raise NotNow

    # ---- commands

    def tell(self, line):
        self.story.append(line)
        if self.is_verbose:
            print("#", line.replace("\n", "\n# "), flush=True)

    def start(self, line, stdin="", variables=None, suffix=""):
        prefix = "".join(f"{name}={value} " for name, value in (variables or {}).items())
        if stdin:
            suffix = f" <<<${stdin[:-1][:INPUT_BYTES_SHOWN]!r}"
        self.tell(f"$ {prefix}quoit {line}{suffix}")
        return Tool(self.sites, self.home, line, stdin, variables)

    def start_service(self, line):
        return self.start(line, suffix=" &")

    def ended(self, tool, code):
        lines = tool.said().splitlines() if "-o json" not in tool.line or code else []
        lines = lines if len(lines) <= OUTPUT_LINES_SHOWN else ["...", *lines[-OUTPUT_LINES_SHOWN:]]
        lines += [f"[exit code {code}]" if code > 0 else "[killed]"] if code else []
        if lines:
            self.tell(textwrap.indent("\n".join(lines), "    "))
        return tool

    def run(self, line, stdin="", variables=None):
        tool = self.start(line, stdin, variables)
        return self.ended(tool, tool.finish())

    def must(self, line):
        """A command that the model need not know, and that must succeed."""
        tool = self.run(line)
        check(tool.returncode == 0, f"exit code {tool.returncode}, but it must be done")
        return tool

    def stop(self, tool, number):
        self.tell(f"$ kill -{signal.Signals(number).name[3:]} %quoit {tool.line}")
        check(tool.poll() is None, f"it has ended unasked: {tool.said()}")
        tool.send_signal(number)
        self.ended(tool, tool.finish())
        check(number != signal.SIGTERM or tool.returncode == 0, "a clean stop must exit with 0")

    def plan(self, promise, *args, **options):
        """The outcomes of a command. A mirror that would interfere with it is stopped."""
        found = model.outcomes(self.world, promise, *args, **options)
        self.need(any(o.end != model.REFUSED for o in found) or self.chance(REFUSALS_TRIED))
        if any(self.disturbs_mirror(o.world) for o in found):
            self.stop_mirror()
            found = model.outcomes(self.world, promise, *args, **options)
        return found

    def do(self, line, promise, *args, stdin="", variables=None, **options):
        """Runs a command, and checks its promise. Returns the Tool."""
        found, began_ms = self.plan(promise, *args, **options), now_ms()
        return self.judge(found, began_ms, self.run(line, stdin, variables))

    def do_long(self, line, promise, *args, fills=None, again=None, **options):
        """As `do`, but the command may be killed half way, and is then run again. fills: the
        cluster whose records it changes. again: the second run's line and options, if others."""
        found, began_ms = self.plan(promise, *args, **options), now_ms()
        is_killed = "kills" in self.kinds and self.chance(KILLED)
        if is_killed and all(o.end == model.DONE for o in found):
            self.kill(line, found[0].world, fills)
            line, options = again or (line, options)
            found = model.outcomes(self.world, promise, *args, **options)
            for o in found:
                o.names = set()  # the first run may have done that part
        return self.judge(found, began_ms, self.run(line))

    def kill(self, line, after, fills):
        n_waits = self.random.randint(1, WAITS_MAX[line.split()[2]])
        tool = self.start(line, suffix=f"  # is killed when it has waited {n_waits} times")
        self.ended(tool, tool.kill_after(n_waits))
        seen = self.look()[1]
        self.demand(checks.one_side_is_writable(self.world, after, seen))
        self.demand(checks.records_are_intact(self.world, {
            name: seen[name] for name in seen.keys() - {fills, *self.world.mirror[1:]}}))
        self.await_none(lambda: checks.healthy_serves(self.world, after, *self.look()))

    @contextlib.contextmanager
    def doing(self, what, promise, *args):
        """For what is done to machines. The body does it."""
        found, began_ms = self.plan(promise, *args), now_ms()
        self.tell(f"# {what}")
        yield
        self.adopt(found, began_ms)

    # ---- the mirror that keeps running

    def disturbs_mirror(self, world):
        """Whether this world differs in the mirror's target, or the mirror cannot go on in it."""
        if not self.world.mirror or world.mirror != self.world.mirror:
            return False
        target = world.mirror[1]
        return facts_of(target, world.clusters[target]) != facts_of(target, self[target]) or any(
            o.end != model.DONE for o in model.outcomes(world, model.mirror, *world.mirror))

    def stop_mirror(self, number=signal.SIGTERM):
        self.stop(self.mirror, number)
        self.mirror, self.world.mirror = None, ()

    # ---- checks

    def look(self):
        """({cluster: verdict}, {cluster: facts}). A full standby may lag for as long as it is."""
        looks = {name: site.look() for name, site in self.sites.items()
                 if not (self[name].is_full and name in self.world.mirror[1:])}
        return ({name: status["verdict"] for name, (status, _) in looks.items()},
                {name: facts for name, (_, facts) in looks.items()})

    def demand(self, complaints):
        check(not complaints, "\n".join(complaints))

    def await_none(self, complaints):
        """Left alone, the clusters must come to a state without complaints."""
        deadline, pause_s = time.monotonic() + self.patience_s, PAUSE_S_MIN
        while lines := complaints():
            check(time.monotonic() < deadline, "\n".join([f"after {self.patience_s} s:", *lines]))
            time.sleep(pause_s)
            pause_s = min(2 * pause_s, PAUSE_S_MAX)

    def await_healthy(self, name):
        def complaints():
            status = self.sites[name].status(self.sites[name].asked)
            return [] if status.get("verdict") == "HEALTHY" else [
                f"{name} is not HEALTHY", *(p["text"] for p in status.get("problems", []))]
        self.await_none(complaints)

    def judge(self, found, began_ms, tool):
        self.demand(checks.exit_code(found, tool.returncode))
        outcome = self.adopt([o for o in found if o.end == checks.ENDS[tool.returncode]], began_ms)
        exported = {(file.name.partition(".")[0], row["key"], row.get("value"))
                    for file in self.home.glob("lost/*.jsonl")
                    for row in map(json.loads, file.read_text().splitlines())}
        self.demand(checks.output(outcome, tool.said(), exported))
        return tool

    def adopt(self, found, began_ms):
        """The clusters must be as one of the outcomes says, which becomes the model's world. Only
        the target of a running mirror gets time for that."""
        lagging = found[0].world.mirror[1:]
        before, self.world = self.world, found[0].world
        verdicts, seen = self.look()
        outcome, lines = checks.closest(found, {n: f for n, f in seen.items() if n not in lagging})
        self.demand(lines)
        self.world = outcome.world
        checks.settle(self.world, {n: f for n, f in seen.items() if n not in lagging})
        if self.mirror and not self.world.mirror:
            self.tell(f"$ wait %quoit {self.mirror.line}")
            self.ended(self.mirror, self.mirror.finish())
            self.mirror = None
        if lagging and lagging[0] in seen:
            self.await_mirror(lagging[0], seen[lagging[0]])
        self.note_change([name for name in self.sites if self[name] != before.clusters[name]],
                         began_ms, outcome.promise, lagging)
        for name, verdict in verdicts.items():
            if verdict != "HEALTHY" and not (self[name].lacks_node or self[name].is_full):
                self.await_healthy(name)
        return outcome

    def await_mirror(self, target, facts):
        [caught_up] = model.outcomes(self.world, model.start_mirror, *self.world.mirror)
        looks = [facts]

        def complaints():
            check(self.mirror.poll() is None, f"the mirror has ended: {self.mirror.said()}")
            return checks.differences(target, caught_up[target],
                                      looks.pop() if looks else self.sites[target].look()[1])
        self.await_none(complaints)
        self.world = caught_up.world

    def note_change(self, names, began_ms, promise, mirrored=()):
        for name in names:
            cause = model.mirror if name in mirrored else promise
            self.timelines[name].add(began_ms, now_ms(), cause, image_of(self.world, name))

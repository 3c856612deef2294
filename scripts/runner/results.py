"""The last result and the output of each task, in files of its own, so that a killed run loses only
the tasks that were running."""

import hashlib
import json
import re
from dataclasses import asdict, dataclass
from pathlib import Path

from .verdict import Verdict


@dataclass
class Result:
    key: str  # the hash of the task's command and inputs; empty if it may not be reused
    verdict: Verdict
    cpu_s: float
    wall_s: float

    @property
    def has_passed(self) -> bool:
        return not self.verdict.failures


class Results:
    def __init__(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.folder = folder

    def path(self, name: str, suffix: str) -> Path:
        """Readable, and different for each name."""
        words = re.sub(r"[^\w.]+", "-", name, flags=re.ASCII)[:100]
        return self.folder / f"{words}-{hashlib.sha256(name.encode()).hexdigest()[:6]}{suffix}"

    def last(self, name: str) -> Result | None:
        try:
            fields = json.loads(self.path(name, ".json").read_text(encoding="utf-8"))
            return Result(verdict=Verdict(**fields.pop("verdict")), **fields)
        except (OSError, ValueError, TypeError, KeyError):  # none, or cut short by a kill
            return None

    def keep(self, name: str, result: Result) -> None:
        self.path(name, ".json").write_text(json.dumps(asdict(result)), encoding="utf-8")

    def forget(self, name: str) -> None:
        self.path(name, ".json").unlink(missing_ok=True)

    def output(self, name: str, suffix: str) -> str:
        return self.path(name, suffix).read_text(encoding="utf-8", errors="replace")

    def keep_failure(self, name: str) -> None:
        """Saves the output as NAME.failed, where a later run that passes leaves it."""
        output = self.output(name, ".out") + self.output(name, ".err")
        self.path(name, ".failed").write_text(output, encoding="utf-8")

"""monitoring_files: reads the alert rules and the dashboard of scripts/monitoring."""

import json
import string
from pathlib import Path

import yaml

FOLDER = Path(__file__).resolve().parents[3] / "scripts/monitoring"
ALERTS, DASHBOARD = FOLDER / "alerts.yml", FOLDER / "grafana.json"


def rules():
    return [rule for group in yaml.safe_load(ALERTS.read_text())["groups"]
            for rule in group["rules"]]


def dashboard():
    return json.loads(DASHBOARD.read_text())


def panel_queries():
    """Each variable has its name as its value. One that the dashboard lacks is a KeyError."""
    told = dashboard()
    values = {v["name"]: v["name"] for v in told["templating"]["list"]}
    return [string.Template(target["expr"]).substitute(values, __rate_interval="1m")
            for panel in told["panels"] for target in panel.get("targets", [])]

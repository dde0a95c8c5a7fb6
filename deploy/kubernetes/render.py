#!/usr/bin/env python3
"""Renders the kustomize base and its components from the chart. Run it after each change of the chart, the alert rules or the dashboard.

    render.py [--check]         --check writes nothing, and fails if a file differs

It needs PyYAML, and takes helm from $HELM or from the PATH."""

import argparse
import functools
import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path

import component_patches
from component_table import COMPONENTS

HERE = Path(__file__).resolve().parent
HEADER = "# Rendered from the chart by deploy/kubernetes/render.py.\n"
COPIED = "# Copied from deploy/integrations/prometheus/alerts.yml by deploy/kubernetes/render.py.\n"
SOURCE = re.compile(r"^---\n# Source: pillarbox/templates/(\S+)\n", re.M)


@functools.cache
def templates(*settings: str) -> dict[str, str]:
    """What each template renders to, by its name."""
    command = [os.environ.get("HELM", "helm"), "template", "pillarbox", str(HERE / "chart"), "--skip-tests", "--values", str(HERE / "base.values.yaml")]
    done = subprocess.run(command + [f"--set={s}" for s in settings], capture_output=True, text=True, timeout=120)
    if done.returncode != 0:
        sys.exit(done.stderr)
    parts = SOURCE.split(done.stdout)[1:]
    documents: dict[str, list[str]] = {}
    for name, text in zip(parts[::2], parts[1::2]):
        documents.setdefault(name, []).append(text.strip() + "\n")
    return {name: "---\n".join(texts) for name, texts in documents.items()}


def rendered() -> dict[Path, str]:
    # A chart can read only its own folder, and a link would break a copy of that.
    files = {HERE / "chart/files/alerts.yml": COPIED + (HERE.parent / "integrations/prometheus/alerts.yml").read_text()}
    files[HERE / "chart/files/dashboard.json"] = (HERE.parent / "integrations/grafana/pillarbox.json").read_text()
    for name, text in templates().items():
        if name.endswith("-config.yaml"):  # kustomize makes the ConfigMaps, of files that an overlay may copy
            files[HERE / "base/config" / name.replace("-config", "")] = textwrap.dedent(text.partition("pillarbox.yaml: |\n")[2])
        else:
            files[HERE / "base" / name] = HEADER + text
    switched = templates("backup.enabled=true", "restore.enabled=true", "api.enabled=true")
    for name in ("api", "backup", "restore"):
        files[HERE / "components" / name / f"{name}.yaml"] = HEADER + switched[f"{name}.yaml"]
    owners = {"Deployment/pillarbox-api": "api", "CronJob/pillarbox-backup": "backup", "Job/pillarbox-restore": "restore"}
    for component in COMPONENTS:
        for name, text in component_patches.files(component, lambda values: "---\n".join(templates(*sorted(values)).values()), owners).items():
            files[HERE / "components" / component.name / name] = HEADER + text
    return files


def main() -> int:
    parser = argparse.ArgumentParser(description="Renders the kustomize base from the chart.")
    parser.add_argument("--check", action="store_true")
    check = parser.parse_args().check
    files = rendered()
    stale = [path for path in HERE.rglob("*.yaml") if path not in files and path.read_text().startswith(HEADER)]
    changed = [path for path, text in files.items() if not path.exists() or path.read_text() != text]
    for path in stale + changed:
        if check:
            print(f"{path.relative_to(HERE)} is out of date: run deploy/kubernetes/render.py")
        elif path in files:
            path.parent.mkdir(exist_ok=True)
            path.write_text(files[path])
        else:
            path.unlink()
    return 1 if check and stale + changed else 0


if __name__ == "__main__":
    sys.exit(main())

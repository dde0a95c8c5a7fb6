"""Derives a kustomize component from the difference between two renderings of the chart.

The patches append to lists, so that they work with other components, and with overlays that patch the base by index.
Configuration keys become environment variables, because overlays replace the configuration files with their own copies."""

import json
import re
from collections.abc import Callable, Iterator
from typing import Any

import yaml  # type: ignore

from component_table import SETTINGS, Component, Values

Object = dict[str, Any]
Render = Callable[[Values], str]

# Overlays set these themselves, in their configuration file. A variable would override them.
OVERLAY_KEYS = ("acme.directory", "acme.contact")
# Overlays and other components shift the indexes in these lists. Their unused entries are harmless, so they are never removed.
APPEND_ONLY = ("/env", "/ports")


def objects(render: Render, values: Values) -> dict[str, Object]:
    """Renders the chart, and returns its objects by KIND/NAME. A later value overrides an earlier one."""
    text = render(tuple({value.partition("=")[0]: value for value in values}.values()))
    for variable, placeholder in SETTINGS.items():
        text = text.replace(placeholder, f"$({variable})")
    found = {}
    documents: Iterator[Object | None] = yaml.load_all(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    for doc in filter(None, documents):
        if doc["kind"] == "Job":
            doc["metadata"]["name"] = doc["metadata"]["name"].rpartition("-")[0]  # Removes the hash of its pod.
        found[f"{doc['kind']}/{doc['metadata']['name']}"] = doc
    return found


def pod_of(doc: Object) -> Object:
    spec = doc.get("spec", {})
    pod: Object = spec.get("jobTemplate", {"spec": spec})["spec"].get("template", {}).get("spec", {})
    return pod


def add_changed_keys(pod: Object, before: dict[str, Object], after: dict[str, Object]) -> None:
    """Adds a variable for each key that has changed in the pod's configuration file."""
    env = pod["containers"][-1]["env"]
    for name in (volume["configMap"]["name"] for volume in pod["volumes"] if volume["name"] == "config"):
        old, new = (yaml.load(docs[f"ConfigMap/{name}"]["data"]["pillarbox.yaml"], yaml.BaseLoader) for docs in (before, after))
        for key, value in new.items():
            variable = "PILLARBOX_" + key.upper().replace(".", "_")
            if old.get(key) != value and key not in OVERLAY_KEYS and all(entry["name"] != variable for entry in env):
                env.append({"name": variable, "value": value})


def add_settings(pod: Object) -> None:
    """Defines the settings that the main container refers to, before their first use."""
    main = pod["containers"][-1]
    defined = {entry["name"] for entry in main["env"]}
    used = [name for name in SETTINGS if name not in defined and f"$({name})" in json.dumps(main)]
    main["env"][:0] = [{"name": name, "valueFrom": {"configMapKeyRef": {"name": "pillarbox-settings", "key": name}}} for name in used]


def list_changes(path: str, old: list[Any], new: list[Any]) -> Iterator[Object]:
    if path.endswith(APPEND_ONLY) or all(entry in new for entry in old):
        added = [entry for entry in new if entry not in old]
    elif all(isinstance(entry, dict) and "name" in entry for entry in old):
        remaining = {entry["name"]: entry for entry in new}
        for i, entry in reversed(list(enumerate(old))):
            successor = remaining.pop(entry["name"], None)
            if successor != entry:
                yield {"op": "test", "path": f"{path}/{i}/name", "value": entry["name"]}
                yield from changes(f"{path}/{i}", entry, successor) if successor else [{"op": "remove", "path": f"{path}/{i}"}]
        added = list(remaining.values())
    else:
        for i, entry in enumerate(old):
            yield from changes(f"{path}/{i}", entry, new[i])
        added = new[len(old):]
    yield from ({"op": "add", "path": f"{path}/-", "value": entry} for entry in added)


def changes(path: str, old: Any, new: Any) -> Iterator[Object]:
    """Yields the JSON patch (RFC 6902) from `old` to `new`."""
    if isinstance(old, dict):
        for key in old | new:
            member = f"{path}/{key.replace('/', '~1')}"
            if key in old and key in new:
                yield from changes(member, old[key], new[key])
                continue
            # A member is also added before it is removed, because the overlay may lack the component that sets it.
            yield {"op": "add", "path": member, "value": new.get(key, {})}
            if key not in new:
                yield {"op": "remove", "path": member}
    elif isinstance(old, list):
        yield from list_changes(path, old, new)
    elif old != new:
        yield {"op": "replace", "path": path, "value": new}


def one_line(value: Object) -> str:
    return str(yaml.safe_dump(value, default_flow_style=True, sort_keys=False, width=1 << 16)).strip()


def patch(old: Object, new: Object | None) -> str:
    """Returns an entry of `patches`, or an empty string. kustomize skips the entry if the overlay lacks its target."""
    name = old["metadata"]["name"]
    if new is None:
        lines = [one_line({"$patch": "delete", "apiVersion": old["apiVersion"], "kind": old["kind"], "metadata": {"name": name}})]
    else:
        lines = [f"- {one_line(operation)}" for operation in changes("", old, new)]
    target = one_line({"kind": old["kind"], "name": name + ".*" if old["kind"] == "Job" else name})
    return f"  - target: {target}\n    patch: |\n" + "".join(f"      {line}\n" for line in lines) if lines else ""


def compare(component: Component, context: Values, render: Render) -> Iterator[tuple[str, Object | None, Object | None]]:
    """Yields the KIND/NAME of each object, and the object without and with the component."""
    before, after = objects(render, context), objects(render, context + component.values)
    for pod in filter(None, map(pod_of, after.values())):
        add_changed_keys(pod, before, after)
    for pod in filter(None, map(pod_of, [*before.values(), *after.values()])):
        add_settings(pod)
    for name in sorted(before | after):
        if re.search(component.only, name) and not name.startswith("ConfigMap/"):
            yield name, before.get(name), after.get(name)


def order_marker(earlier: set[str]) -> str:
    """Returns an entry of `patches` that annotates the StatefulSet with the components that must not be listed later."""
    metadata = {"name": "pillarbox-storage", "annotations": {f"pillarbox/after-{name}": "true" for name in sorted(earlier)}}
    marker = one_line({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata})
    return f"  - target: {{kind: StatefulSet, name: pillarbox-storage}}\n    patch: |\n      {marker}\n" if earlier else ""


def order_guard(name: str) -> str:
    """Returns an entry of `patches` that fails if that annotation exists. kustomize prints the path, so it contains the message."""
    return (f"  - target: {{kind: StatefulSet, annotationSelector: pillarbox/after-{name}}}\n    patch: |\n"
            f"      - {{op: test, path: '/Wrong order: move the component {name} up, as in KUBERNETES-KUSTOMIZE.md', value: true}}\n")


def files(component: Component, render: Render, owners: dict[str, str]) -> dict[str, str]:
    """Returns the component's files by name, and adds its objects to `owners`, which maps a KIND/NAME to its component."""
    pairs = {name: (old, new) for context in component.contexts for name, old, new in compare(component, context, render)}
    resources = [new for old, new in pairs.values() if old is None]
    entries = {name: patch(old, new) for name, (old, new) in pairs.items() if old is not None}
    earlier = {owners[name] for name, entry in entries.items() if entry and name in owners}
    owners.update({name: component.name for name in pairs if name not in entries})
    patches = (order_guard(component.name) if resources else "") + "".join(entries.values()) + order_marker(earlier)
    text = f"# {component.summary}\n# See deploy/docs/KUBERNETES-KUSTOMIZE.md for its Secrets, settings and position in the list.\n"
    text += "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
    result = {}
    if component.includes:
        text += "components:\n" + "".join(f"  - ../{name}\n" for name in component.includes)
    if resources:
        text += "resources:\n  - resources.yaml\n"
        result["resources.yaml"] = yaml.safe_dump_all(resources, sort_keys=False)
    return result | {"kustomization.yaml": text + (f"patches:\n{patches}" if patches else "")}

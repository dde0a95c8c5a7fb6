"""The files of the product depend on each other in one direction only. Each rule takes a Tree and yields "path:line: what is wrong".

To end a circle, move the functions that everybody calls out of the file that calls everybody.
"""

import os
import re

from rules import INCLUDE

# Circles that are accepted: (folder, files, reason). This list may only shrink.
ALLOWED = [
    ("frontend/net", "fiber loop",
     "the loop runs the fibers, and a fiber waits on the loop"),
    ("proto/base", "assert buf calendar clock file log log_out metrics metrics_process metrics_top thread",
     "a failed assertion is logged, and the code that writes the log has assertions"),
    ("storage/kv", "lmdb_checkpoint lmdb_txn",
     "a commit begins a checkpoint, and a checkpoint or its replay commits"),
]

# In these folders a .c and its .h count as one file, so that not even the types depend on each other in a circle.
LAYERED = ("storage/node/", "frontend/relay/", "frontend/acme/")

FUNCTION = re.compile(r"^(?!static\b)[A-Za-z_][^;=(){}#]*?\b(\w+)\([^;{}]*\)\n\{", re.M)
MACRO = re.compile(r"^#define (\w+)((?:.*\\\n)*.*)", re.M)
INLINE = re.compile(r"^(?:MUST_CHECK )?static inline [^;(){}]*?\b(\w+)(\(.*?^\})", re.M | re.S)
NAME = re.compile(r"(?:\.|->|\bstruct |\benum )\w+|(\w+)")  # members and tags name no function


def reachable(graph, start):
    seen = set()
    todo = list(start)
    while todo:
        node = todo.pop()
        if node not in seen:
            seen.add(node)
            todo.extend(graph.get(node, ()))
    return seen


def circles_in(graph):
    """The largest sets of nodes in which each reaches all others, as sorted lists."""
    reach = {node: reachable(graph, uses) for node, uses in graph.items()}
    circles = {tuple(sorted(other for other in reach[node] if node in reach.get(other, ()))) for node in graph}
    return sorted(list(circle) for circle in circles if len(circle) > 1)


def include_graph(tree):
    return {path: {m.group(1) for m in INCLUDE.finditer(tree.text(path)) if m.group(1)} for path in tree.program_code()}


def call_graph(tree):
    """For each .c file, the other .c files whose functions it uses, with those functions. A use is a call or a pointer, also through
    a macro or an inline function. A name counts only if an included header has it, so a local variable is no use. The tables of
    commands are made by the build, and are in no file."""
    includes = include_graph(tree)
    names = {path: set(NAME.findall(tree.code(path))) for path in includes}
    defined_in, declared_in, expands_to = {}, {}, {}
    for path in includes:
        code = tree.code(path)
        if path.endswith(".c"):
            defined_in.update(dict.fromkeys(FUNCTION.findall(code), path))
            continue
        for name in re.findall(r"(\w+)\(", code):
            declared_in.setdefault(name, set()).add(path)
        for name, body in MACRO.findall(code) + INLINE.findall(code):
            expands_to.setdefault(name, set()).update(NAME.findall(body))
    graph = {}
    for path in [p for p in includes if p.endswith(".c")]:
        headers = reachable(includes, includes[path])
        for name in reachable(expands_to, names[path]) & defined_in.keys():
            if defined_in[name] != path and not headers.isdisjoint(declared_in.get(name, ())):
                graph.setdefault(path, {}).setdefault(defined_in[name], []).append(name)
    return graph


def calls(tree, allowed=None):
    """No file uses a function of its own through other files."""
    graph = call_graph(tree)
    allowed = [sorted(f"{folder}/{name}.c" for name in files.split()) for folder, files, _ in (ALLOWED if allowed is None else allowed)]
    found = circles_in(graph)
    for circle in found:
        if not any(set(circle) <= set(entry) for entry in allowed):
            uses = [f"{os.path.basename(a)} uses {min(graph[a][b])} of {os.path.basename(b)}" for a in circle for b in circle if b in graph[a]]
            yield f"{circle[0]}:1: is in a circle of calls: {', '.join(uses)}"
    for entry in allowed:
        if any(path in tree.paths for path in entry) and not any(set(entry) <= set(circle) for circle in found):
            yield f"{entry[0]}:1: its circle has shrunk or is gone: correct ALLOWED in tests/tidy/circles.py"


def includes(tree):
    """No file includes itself through others."""
    def unit(path):
        return os.path.splitext(path)[0] + ".h" if path.startswith(LAYERED) else path

    graph = {}
    for path, headers in include_graph(tree).items():
        graph.setdefault(unit(path), set()).update(headers)
    for circle in circles_in(graph):
        yield f"{circle[0]}:1: is in a circle of includes: {', '.join(circle)}"


def folders(tree):
    """No folder includes its own files through other folders."""
    graph = {}
    for path, headers in include_graph(tree).items():
        folder = os.path.dirname(path)
        graph.setdefault(folder, set()).update({os.path.dirname(header) for header in headers} - {folder})
    for circle in circles_in(graph):
        yield f"{circle[0]}: is in a circle of folders: {', '.join(circle)}"


ALL = [calls, includes, folders]

#!/usr/bin/env python3
"""Prints the comparison from files of results (one JSON object a line): for each row and server the median of its rounds, then
Pillarbox against each other server, and the bars. README.md says how to read it."""

import json
import statistics
import sys
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

Line = dict[str, Any]
Row = dict[str, list[Line]]  # the rounds of each server

OURS, CLUSTER = "pillarbox", "cluster"
NOT_SLOWER = ("rate", "before", 1)
GROWTH = ("growth", "", 15)
# row: (what, against which server, figure). "rate" is ops_per_s, "cpu" is CPU per operation the other way round, both as Pillarbox
# over that server; the others are BOUNDS of Pillarbox's own figures.
BARS: dict[str, list[tuple[str, str, float]]] = {
    "lmtp_4k_1": [("rate", "dovecot", 3), NOT_SLOWER],
    "lmtp_4k_16": [("cpu", "dovecot", 8), NOT_SLOWER],
    "lmtp_64k_16": [NOT_SLOWER],
    "append_4k_1": [("rate", "dovecot", 3), NOT_SLOWER],
    "append_4k_16": [("rate", "dovecot", 4), NOT_SLOWER],
    "fetch_flags": [("rate", "dovecot", 3)],
    "fetch_envelope": [("rate", "dovecot", 8), NOT_SLOWER],
    "fetch_headers": [("rate", "dovecot", 3), NOT_SLOWER],
    "fetch_body": [("rate", "dovecot", 1)],
    "store_16": [("rate", "dovecot", 1.5), ("rate", "dovecot_fsync", 4)],
    "store_shared": [NOT_SLOWER],
    "store_4_mailboxes": [("rate", "dovecot", 1), NOT_SLOWER],
    "store_1_mailbox": [("rate", "dovecot", 1), NOT_SLOWER],
    "store_fetch": [("rate", "dovecot", 1), NOT_SLOWER],
    "login": [("rate", "dovecot", 8)],
    "pop3": [("rate", "dovecot", 4)],
    "select": [("rate", "dovecot", 2)],
    "search_header": [("rate", "dovecot", 4)],
    "search_date": [("rate", "dovecot", 4)],
    "search_sent": [("rate", "dovecot", 3)],
    "smtp_4k_16": [("rate", "dovecot", 8), NOT_SLOWER],
    **{f"smtp_{mail}": [NOT_SLOWER] for mail in ("4k_128", "64k_16", "signed_4k", "signed_64k")},
    "relay_4k_16": [("rate", "postfix", 3), ("cpu", "postfix", 4)],
    "relay_4k_128": [("rate", "postfix", 3), ("cpu", "postfix", 4)],
    "idle": [("notice_p99_ms", "", 10), ("pss_per_watcher_kib", "", 16)],
    **{f"{key}_{words}": [("rate", "dovecot", 100), ("rate", "dovecot_xapian", 1)]
       for key in ("text", "body") for words in ("1in10000", "1in1000", "1in100")},
    **{f"{key}_{words}": [("rate", "pillarbox_scan", 1)] for key in ("text", "body") for words in ("common", "2chars", "1char")},
    **{f"sort_{key}_{when}": [("cpu", "dovecot", factor), GROWTH]
       for key in ("arrival", "date", "subject", "from") for when, factor in (("first", 10), ("again", 4))},
    "thread_references_first": [("cpu", "dovecot", 10), GROWTH],
    "thread_references_again": [("cpu", "dovecot", 1), GROWTH],
    "qresync_again": [("cpu", "dovecot", 4), GROWTH],
    "sort_hold": [("hold_ms", "", 10)],
}
# The same for the cluster, which stores three copies and confirms each read with another node.
CLUSTER_BARS: dict[str, tuple[str, str, float]] = {
    "fetch_body": ("cpu", "dovecot", 0.69),
    "fetch_list": ("cpu", "cluster_before", 1),
    "lmtp_4k_16": ("cpu", "dovecot", 2.7),
    "lmtp_64k_16": ("cpu", "dovecot", 1.39),
    "append_4k_1": ("rate", "dovecot", 1),
    "store_4_mailboxes": ("cpu", "cluster_before", 1),
}
QUIET_KINDS, BUSY_KINDS = ("list", "delivery"), ("searches", "downloads", "appends")
QUIET_P99_FACTOR = 5
BOUNDS = {"notice_p99_ms": "{} ms", "pss_per_watcher_kib": "{} KiB", "hold_ms": "{} ms", "growth": "{}x"}
BOUND_NAMES = {"hold_ms": " of waiting", "growth": " the CPU of a tenth"}
DISK_BARS = {"disk_real": 1.0, "disk_newsletter": 0.35, "disk_attach": 0.8}  # bytes a byte of mail
INDEX_PERCENT_MAX = 25
DISK_COLUMNS = ("mail", "bodies", "records", "index", "log", "requests", "files")
RATE_FORM = "{:23} {:14} {:>12} {:>9} {:>9} {:>10} {:>8} {:>9} {:>9}"
DISK_FORM = "{:16} {:14} {:>8} {:>7}" + " {:>8}" * len(DISK_COLUMNS)
DAY_FACTORS = {OURS: 4, CLUSTER: 2}
DAY_STORE_FACTOR = 10
DAY_USAGE = {"cores": "cores", "load_cores": "load's", "memory_mib": "MiB", "anonymous_mib": "anon", "read_mb_per_s": "read MB/s",
             "written_mb_per_s": "written"}
LARGE_COLUMNS = {"used_mb": "used MB", "file_mb": "file MB", "p50_ms": "p50 ms", "max_ms": "longest ms", "idle_percent": "idle % CPU"}
LARGE_WAIT_MS, LARGE_IDLE_NOISE_PERCENT, LARGE_REUSE_PERCENT = 200, 0.2, 90


class Verdict(NamedTuple):
    bar: str
    reached: str
    met: bool
    remark: str = ""


def failed(rounds: list[Line]) -> bool:
    return any(line.get("failed") for line in rounds)


def median(rounds: list[Line], key: str) -> float:
    return statistics.median(line.get(key, 0) for line in rounds)


def ratio(what: str, ours: list[Line], theirs: list[Line]) -> float:
    key = "ops_per_s" if what == "rate" else "server_cpu_us_per_op"
    a, b = median(ours, key), median(theirs, key)
    if what == "cpu":
        a, b = b, a
    return a / b if b else 0.0


def wrong_answers(rounds: list[Line]) -> list[str]:
    return [answer for line in rounds for answer in line.get("wrong", [])]


def figures(rounds: list[Line]) -> list[str]:
    if failed(rounds):
        return ["failed", "", "", "", ""]
    rate, pss_kib = median(rounds, "ops_per_s"), median(rounds, "pss_kib")
    return [f"{rate:,.{2 if rate < 10 else 0}f}/s", f"{median(rounds, 'p50_ms'):.2f}", f"{median(rounds, 'p99_ms'):.2f}",
            f"{median(rounds, 'server_cpu_us_per_op'):,.0f}", f"{pss_kib / 1024:,.0f}" if pss_kib else ""]


def remarks(rounds: list[Line]) -> Iterator[str]:
    if median(rounds, "notices"):
        yield (f"notice p50 {median(rounds, 'notice_p50_ms'):.1f} ms, p99 {median(rounds, 'notice_p99_ms'):.1f} ms; "
               f"{median(rounds, 'pss_per_watcher_kib'):.1f} KiB for each of {rounds[0]['watchers']} idle connections")
    if median(rounds, "index_cpu_us"):
        yield f"afterwards {median(rounds, 'index_cpu_us') / max(1, median(rounds, 'ops')):,.0f} us/op until all is in the text index"
    if wrong := wrong_answers(rounds):
        yield f"{len(wrong)} of {sum(line.get('ops', 0) for line in rounds)} answers are wrong, such as {wrong[0]}"


def rate_lines(name: str, row: Row) -> Iterator[str]:
    for server, rounds in row.items():
        compared = server != OURS and OURS in row and not failed(rounds + row[OURS])
        ratios = [f"{ratio(what, row[OURS], rounds):.2f}x" if compared else "" for what in ("rate", "cpu")]
        yield RATE_FORM.format(name, server, *figures(rounds), *ratios)
        yield from (f"{'':38} {remark}" for remark in remarks(rounds))


def rate_verdict(what: str, against: str, factor: float, row: Row, server: str = OURS) -> Verdict:
    bar = f"{factor}x {'the rate of' if what == 'rate' else 'less CPU than'} {against}"
    if failed(row[against]):
        return Verdict(bar, "failed", False)
    reached = ratio(what, row[server], row[against])
    each = [ratio(what, [ours], [theirs]) for ours, theirs in zip(row[server], row[against])]
    return Verdict(bar, f"{reached:.2f}x", reached >= factor, f"rounds {min(each):.2f} to {max(each):.2f}" if len(each) > 1 else "")


def rate_verdicts(name: str, row: Row) -> Iterator[Verdict]:
    for what, against, figure in BARS.get(name, []):
        if what in BOUNDS:
            reached = median(row[OURS], what)
            yield Verdict(f"at most {BOUNDS[what].format(figure)}{BOUND_NAMES.get(what, '')}", BOUNDS[what].format(f"{reached:.1f}"),
                          reached <= figure, row[OURS][0].get("remark", ""))
        elif against in row:
            yield rate_verdict(what, against, figure, row)
    if "wrong" in row[OURS][0]:
        wrong = wrong_answers(row[OURS] + row.get("pillarbox_scan", []) + row.get(CLUSTER, []))
        yield Verdict("no wrong answer", str(len(wrong)), not wrong)
    if "answers" in row[OURS][0] and "dovecot" in row:
        other = [command for ours, theirs in zip(row[OURS], row["dovecot"])
                 for command, digest in ours["answers"].items() if digest != theirs.get("answers", {}).get(command)]
        yield Verdict("no other answer than dovecot's", str(len(other)), not other, ", ".join(other))


def per_byte(line: Line, column: str) -> float:
    """Pages count as far as they were added to an empty store. Files count whole."""
    empty = 0 if column == "files" else line.get("empty", {}).get(column, 0)
    return (line["full"].get(column, 0) - empty) / line["sent"]["octets"]


def is_whole(line: Line) -> bool:
    """Whether the measured pages hold every message, on each node."""
    full = line["full"]
    return "nodes" not in full or full.get("stored") == full["nodes"] * line["sent"]["messages"]


def disk_lines(name: str, row: Row) -> Iterator[str]:
    for server, (line, *_) in row.items():
        columns = [f"{per_byte(line, column):.3f}" if column in line["full"] else "" for column in DISK_COLUMNS]
        yield DISK_FORM.format(name, server, line["sent"]["messages"], f"{line['sent']['octets'] / 1e6:.1f}", *columns)
        if line.get("indexed") == 0:
            yield f"{'':31} too few messages for a text index"
        if not is_whole(line):
            yield f"{'':31} these figures are wrong: the stores hold {line['full'].get('stored', 0)} messages"


def disk_verdicts(name: str, row: Row) -> Iterator[Verdict]:
    line = row[OURS][0]
    mail = per_byte(line, "mail")
    if name in DISK_BARS:
        yield Verdict(f"at most {DISK_BARS[name]} bytes a byte", f"{mail:.3f}", mail <= DISK_BARS[name] and is_whole(line))
    if line.get("indexed"):
        percent = 100 * per_byte(line, "index") / mail
        complete = line["indexed"] == line["sent"]["messages"]
        yield Verdict(f"index at most {INDEX_PERCENT_MAX} % of the mail", f"{percent:.1f} %", percent <= INDEX_PERCENT_MAX and complete,
                      "" if complete else f"only {line['indexed']} messages are indexed")


def day_lines(row: Row) -> Iterator[str]:
    """Every step of each server, with the p99 of each kind in ms."""
    def columns(*values: object) -> str:
        return " ".join(f"{value!s:>9}" for value in values)

    for server, (line, *_) in row.items():
        yield f"day of {server}: {line['mail']} mail, a store of {line['store_mib']:,} MiB, {line['limit_mib']} MiB of memory"
        if line.get("failed"):
            yield from ("failed", "")
            continue
        yield columns("load", "", *line["steps"][0]["kinds"], *DAY_USAGE.values())
        for step in line["steps"]:
            kinds = step["kinds"].values()
            troubles = {"failed": sum(kind["failed"] for kind in kinds), "killed for memory so far": step["oom_kills"]}
            yield (columns(f"{step['rate']}/s", "held" if step["held"] else "missed" if step["whole"] else "overrun",
                           *(kind["p99_ms"] if kind["ops"] else "" for kind in kinds), *(step.get(key, "") for key in DAY_USAGE))
                   + "".join(f"  {count} {what}" for what, count in troubles.items() if count))
        yield from (f"highest load: {'' if line['searched'] else 'at least '}{line['load']}/s", "")


def day_verdicts(row: Row, server: str = OURS) -> Iterator[Verdict]:
    ours, factor = row[server][0], DAY_FACTORS[server]
    store = min(line["store_mib"] / line["limit_mib"] for line, *_ in row.values())
    yield Verdict(f"a store of {DAY_STORE_FACTOR}x the memory", f"{store:.1f}x", store >= DAY_STORE_FACTOR)
    for theirs in row.get("dovecot", []):
        bar = f"{factor}x the load of dovecot"
        if theirs.get("searched") and theirs["load"]:
            yield Verdict(bar, f"{ours['load'] / theirs['load']:.2f}x", ours["load"] >= factor * theirs["load"])
        else:
            yield Verdict(bar, "unknown", False, "its highest load was not found")


def large_lines(row: Row) -> Iterator[str]:
    for line in row.get(OURS, []):
        yield f"{'large':12}" + "".join(f"{title:>12}" for title in LARGE_COLUMNS.values())
        for name, state in line.get("states", {}).items():
            yield f"{name:12}" + "".join(f"{state[key]:12,.1f}" for key in LARGE_COLUMNS if key in state)
        yield ""


def large_verdicts(states: dict[str, dict[str, float]]) -> Iterator[Verdict]:
    longest_ms, idle = states["expunging"]["max_ms"], states["expunged"]["idle_percent"]
    grown, added = states["refilled"]["file_mb"] - states["full"]["file_mb"], states["refilled"]["used_mb"] - states["expunged"]["used_mb"]
    reused = 100 * max(1 - grown / added, 0)
    yield Verdict(f"no delivery waits {LARGE_WAIT_MS} ms", f"{longest_ms:.0f} ms", longest_ms < LARGE_WAIT_MS)
    yield Verdict("as idle as a new server", f"{idle:.1f} %", idle <= states["new"]["idle_percent"] + LARGE_IDLE_NOISE_PERCENT)
    yield Verdict(f"{LARGE_REUSE_PERCENT} % of new mail in freed pages", f"{reused:.0f} %", reused >= LARGE_REUSE_PERCENT)


def busy_lines(row: Row) -> Iterator[str]:
    for server, rounds in row.items():
        quiet = (f"{kind} p99 {median(rounds, f'{kind}_alone_p99_ms'):.1f} ms alone, {median(rounds, f'{kind}_beside_p99_ms'):.1f} ms beside"
                 for kind in QUIET_KINDS)
        busy = ", ".join(f"{median(rounds, f'{kind}_per_s'):,.0f} {kind}/s" for kind in BUSY_KINDS)
        yield f"{'busy_tenant':23} {server:14} " + ("failed" if failed(rounds) else "; ".join([*quiet, busy]))
    if row:
        yield ""


def busy_verdicts(rounds: list[Line]) -> Iterator[Verdict]:
    for kind in QUIET_KINDS:
        factor = median(rounds, f"{kind}_beside_p99_ms") / median(rounds, f"{kind}_alone_p99_ms")
        yield Verdict(f"{kind}: at most {QUIET_P99_FACTOR}x its p99 alone", f"{factor:.1f}x", factor <= QUIET_P99_FACTOR)


def verdicts(name: str, row: Row) -> Iterable[Verdict]:
    if OURS not in row or failed(row[OURS]):
        return [Verdict("a figure", "failed", False)] if OURS in row else []
    if name == "day":
        return day_verdicts(row)
    if name == "busy_tenant":
        return busy_verdicts(row[OURS])
    if name == "large":
        return large_verdicts(row[OURS][0]["states"])
    return disk_verdicts(name, row) if name.startswith("disk_") else rate_verdicts(name, row)


def cluster_verdicts(name: str, row: Row) -> Iterator[Verdict]:
    if CLUSTER not in row:
        return
    if failed(row[CLUSTER]):
        yield Verdict("a figure", "failed", False)
    elif name == "day":
        yield from day_verdicts(row, CLUSTER)
    elif name == "busy_tenant":
        yield from busy_verdicts(row[CLUSTER])
    elif name in CLUSTER_BARS and CLUSTER_BARS[name][1] in row:
        yield rate_verdict(*CLUSTER_BARS[name], row, CLUSTER)


def table(lines: Iterable[Line]) -> Iterator[str]:
    rows: dict[str, Row] = {}
    for line in lines:
        rows.setdefault(line["row"], {}).setdefault(line["server"], []).append(line)
    disk = [text for name, row in rows.items() if name.startswith("disk_") for text in disk_lines(name, row)]
    rates = [text for name, row in rows.items() if not name.startswith(("day", "large", "disk_", "sort_answers", "sort_hold", "busy_tenant"))
             for text in rate_lines(name, row)]
    yield from day_lines(rows.get("day", {}))
    yield from large_lines(rows.get("large", {}))
    yield from busy_lines(rows.get("busy_tenant", {}))
    if disk:
        yield from (DISK_FORM.format("bytes a byte", "server", "messages", "MB", *DISK_COLUMNS), *disk, "")
    if rates:
        yield from (RATE_FORM.format("row", "server", "rate", "p50 ms", "p99 ms", "CPU us/op", "PSS MiB", "our rate", "our CPU"), *rates, "")
    for title, evaluate in ("bar", verdicts), ("bar of the cluster", cluster_verdicts):
        found = [f"{name:23} {verdict.bar:34} {verdict.reached:>10}   {'met' if verdict.met else 'missed':6}   {verdict.remark}"
                 for name, row in rows.items() for verdict in evaluate(name, row)]
        if found:
            yield from (f"{'row':23} {title:34} {'reached':>10}", *found, "")


def main() -> None:
    lines: list[Line] = []
    for path in sys.argv[1:]:
        with open(path, encoding="utf-8") as f:
            lines += map(json.loads, f)
    print("\n".join(text.rstrip() for text in table(lines)))


if __name__ == "__main__":
    main()

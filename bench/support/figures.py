"""Formats a stored run as Markdown. REGIONS has a function for each marked region of RESULTS.md and of the README."""

import shlex
import statistics
from collections.abc import Callable, Iterable, Sequence

from stored_run import Part
from table import BUSY_KINDS, CLUSTER, OURS, QUIET_KINDS, Line, failed

MISSING = "not measured"
DOVECOT, FSYNC, POSTFIX = "dovecot", "dovecot_fsync", "postfix"
RATE, CPU = "ops_per_s", "server_cpu_us_per_op"
OUR_TITLES = ("one process", "cluster")

RECEIVING = ("lmtp_4k_1", "lmtp_4k_16", "lmtp_4k_128", "lmtp_64k_16", "sieve_4k_16", "smtp_4k_16", "smtp_64k_16", "smtp_signed_4k")
SENDING = ("relay_4k_16", "relay_signed")
WRITING = ("append_4k_1", "append_4k_16", "store_1", "store_16", "store_4_mailboxes", "store_fetch")
READING = ("fetch_flags", "fetch_envelope", "fetch_headers", "fetch_structure", "fetch_list", "fetch_body", "search_header", "search_date",
           "search_sent", "login", "pop3", "pop3_poll", "select")
EPOLL = ("lmtp_4k_16", "fetch_list", "fetch_body", "login")
TEXT = tuple(f"text_{words}" for words in ("1in10000", "1in1000", "1in100", "common", "2chars", "1char"))
SORT_COMMANDS = {"sort_arrival": "SORT ARRIVAL", "sort_date": "SORT DATE", "sort_subject": "SORT SUBJECT", "sort_from": "SORT FROM",
                 "thread_references": "THREAD REFERENCES", "qresync": "SELECT with QRESYNC"}
SORTING = {f"{row}_{when}": f"{command}, {word}" for row, command in SORT_COMMANDS.items() for when, word in (("first", "first"), ("again", "repeated"))}
DISK_KINDS = {"real": "real messages of mailing lists", "plain": "generated notes", "modern": "generated notes with signatures",
              "newsletter": "generated newsletters", "attach": "generated messages with attachments"}
DAY_KINDS = ("deliver", "submit", "list", "read", "search", "pop3", "reconnect", "resync")
HEADLINES = {"lmtp_4k_16": "LMTP deliveries of 4 KiB per second, 16 connections", "append_4k_1": "APPENDs of 4 KiB per second, one connection",
             "fetch_list": "lists of 50 messages per second", "fetch_body": "bodies of 64 KiB per second",
             "store_4_mailboxes": "flag changes per second in four mailboxes; Dovecot does not flush them"}


def number(value: float) -> str:
    """Small numbers get decimals, so that most numbers have two or three significant digits."""
    return f"{value:,.{0 if abs(value) >= 9.95 else 1 if abs(value) >= 0.995 else 2}f}"


def two_decimals(value: float) -> str:
    return f"{value:.2f}"


def milliseconds(microseconds: float) -> str:
    return number(microseconds / 1000)


class Run:
    def __init__(self, parts: list[Part]) -> None:
        self.parts = parts
        self.lines = [line for part in parts for line in part.lines]

    def mailbox_size(self, part_name: str, option: str) -> str:
        """Returns " in N messages" if the part was measured with that option."""
        sizes = [size for part in self.parts if part.part == part_name for word, size in zip(part.options, part.options[1:]) if word == option]
        return f" in {int(sizes[-1]):,} messages" if sizes and sizes[-1].isdigit() else ""

    def rounds(self, row: str, server: str) -> list[Line]:
        return [line for line in self.lines if (line["row"], line["server"]) == (row, server)]

    def values(self, row: str, server: str, key: str) -> list[float]:
        """If one round failed, the others do not count either."""
        rounds = self.rounds(row, server)
        return [] if failed(rounds) else [line[key] for line in rounds if key in line]

    def cell(self, row: str, server: str, key: str, form: Callable[[float], str] = number) -> str:
        """The median, followed by the lowest and the highest round if there are several."""
        values = self.values(row, server, key)
        if not values:
            return "failed" if failed(self.rounds(row, server)) else MISSING
        spread = f" ({form(min(values))} to {form(max(values))})" if len(values) > 1 else ""
        return form(statistics.median(values)) + spread

    def cells(self, row: str, peers: Iterable[str], key: str, form: Callable[[float], str] = number) -> list[str]:
        return [self.cell(row, server, key, form) for server in (OURS, CLUSTER, *peers)]

    def ratios(self, row: str, peer: str, key: str) -> str:
        """The medians of one process and of the cluster, each divided by the peer's median."""
        theirs = statistics.median(self.values(row, peer, key) or [0])
        ours = [self.values(row, server, key) for server in (OURS, CLUSTER)]
        return ", ".join(number(statistics.median(values) / theirs) if values else "-" for values in ours) if theirs and any(ours) else ""


def markdown(titles: Sequence[str], rows: Iterable[Sequence[str]], align: str = "--:") -> str:
    def line(cells: Sequence[str]) -> str:
        return "|" + "".join(f" {cell} |" if cell else " |" for cell in cells)

    return "\n".join([line(titles), "|---|" + f"{align}|" * (len(titles) - 1), *map(line, rows)])


def peer_of(row: str) -> str:
    return POSTFIX if row in SENDING else "dovecot_sieve" if row.startswith("sieve_") else DOVECOT


def setup(run: Run) -> str:
    versions = run.parts[0].setup
    rows = [(f"`{part.part}`" + ("" if part.complete else ", incomplete"), part.date, number(part.seconds / 60), f"`{shlex.join(part.options)}`")
            for part in run.parts]
    return (f"**Machine:** {versions['machine']}.\n"
            f"**Versions:** Pillarbox {versions['pillarbox']}, Dovecot {versions['dovecot']}, Postfix {versions['postfix']}.\n\n"
            + markdown(("part", "date", "minutes", "options of `compare.sh`"), rows, "---"))


def day_loads(run: Run) -> list[str]:
    """If the search ended early, the server may sustain a higher load."""
    return [("at least " if run.values("day", server, "searched") == [False] else "") + run.cell("day", server, "load", "{:,.0f}".format)
            for server in (OURS, CLUSTER, DOVECOT)]


def day(run: Run) -> str:
    def cells(key: str) -> list[str]:
        return run.cells("day", [DOVECOT], key)

    def cpu_ms(key: str) -> list[str]:
        pairs = (list(zip(run.values("day", server, key), run.values("day", server, "load"))) for server in (OURS, CLUSTER, DOVECOT))
        return [number(1000 * pair[0][0] / pair[0][1]) if pair and pair[0][1] else other for pair, other in zip(pairs, cells(key))]

    if not any(line["row"] == "day" for line in run.lines):
        return "The stored run does not include the part `day`."
    rows = [["**clients per second**", *(f"**{load}**" for load in day_loads(run))],
            *([f"p99 of `{kind}`, ms", *cells(f"{kind}_p99_ms")] for kind in DAY_KINDS),
            ["server's CPU time per client, ms", *cpu_ms("cores")], ["load program's CPU time per client, ms", *cpu_ms("load_cores")],
            *([title, *cells(key)] for key, title in (
                ("store_mib", "size of all stores, MiB"), ("limit_mib", "memory limit, MiB"), ("anonymous_mib", "anonymous memory, MiB"),
                ("read_mb_per_s", "read from the device, MB per second"), ("written_mb_per_s", "written to the device, MB per second")))]
    all_searched = all(False not in run.values("day", server, "searched") for server in (OURS, CLUSTER, DOVECOT))
    ratios = run.ratios("day", DOVECOT, "load") if all_searched else ""
    return markdown(("", *OUR_TITLES, "Dovecot with Postfix"), rows) + (ratios and f"\n\nThe ratios of the loads are {ratios.replace(', ', ' and ')}.")


def cold(run: Run) -> str:
    load = max(run.values("day", OURS, "first_load"), default=0)
    day_title = f"the day at {load:.0f} clients per second" if load else "the day"
    rows = [["`cold_lmtp`: CPU time per delivery, ms", *run.cells("cold_lmtp", [DOVECOT], CPU, milliseconds)],
            *([f"`cold_lmtp`: {share}, ms", *run.cells("cold_lmtp", [DOVECOT], f"{share}_ms")] for share in ("p50", "p99")),
            [f"{day_title}: CPU time per client, ms", *run.cells("day", [DOVECOT], "first_cpu_ms")],
            [f"{day_title}: highest p99 of any kind, ms", *run.cells("day", [DOVECOT], "first_p99_ms")]]
    return markdown(("", *OUR_TITLES, "Dovecot"), rows)


def busy(run: Run) -> str:
    titles = {f"{kind}_{when}_p99_ms": f"quiet tenant: p99 of a {kind} {words}, ms"
              for kind in QUIET_KINDS for when, words in (("alone", "alone"), ("beside", "beside the busy tenant"))}
    titles |= {f"{kind}_per_s": f"busy tenant: {kind} per second" for kind in BUSY_KINDS}
    return markdown(("`busy_tenant`", *OUR_TITLES, "Dovecot"), ([title, *run.cells("busy_tenant", [DOVECOT], key)] for key, title in titles.items()))


def epoll(run: Run) -> str:
    return markdown(("cluster", "per second with io_uring", "with epoll", "CPU microseconds with io_uring", "with epoll"),
                    ([f"`{row}`", *(run.cell(row, server, key) for key in (RATE, CPU) for server in (CLUSTER, "cluster_epoll"))] for row in EPOLL))


def disk(run: Run) -> str:
    rows = []
    for kind, title in DISK_KINDS.items():
        row = f"disk_{kind}"
        count = next((f"{line['messages']:,} " for line in run.lines if line["row"] == row and "messages" in line), "")
        index = run.cell(row, OURS, "index", two_decimals) if run.values(row, OURS, "index") else ""
        rows.append([count + title, *run.cells(row, (DOVECOT, "dovecot_zstd"), "mail", two_decimals), index])
    return markdown(("mail", *OUR_TITLES, "Dovecot", "Dovecot with zstd", "text index of one process, in addition"), rows)


def rates(run: Run, rows: Iterable[str], peer_title: str) -> str:
    return markdown(("operations per second", *OUR_TITLES, peer_title, "ratios"),
                    ([f"`{row}`", *run.cells(row, [peer_of(row)], RATE), run.ratios(row, peer_of(row), RATE)] for row in rows))


def receiving(run: Run) -> str:
    small, large = (run.cell(row, OURS, "index_us_per_op", milliseconds) for row in ("smtp_4k_16", "smtp_64k_16"))
    index = f"\n\nAfter an `smtp` load, one process needs {small} ms of CPU time per message of 4 KiB to complete the text index, and {large} ms per message of 64 KiB."
    return rates(run, RECEIVING, "Dovecot") + ("" if {small, large} & {MISSING, "failed"} else index)


def writing(run: Run) -> str:
    return markdown(("operations per second", *OUR_TITLES, "Dovecot", "ratios", "Dovecot with fsync", "ratios"),
                    ([f"`{row}`", *run.cells(row, [DOVECOT], RATE), run.ratios(row, DOVECOT, RATE), run.cell(row, FSYNC, RATE), run.ratios(row, FSYNC, RATE)]
                     for row in WRITING))


def costs(run: Run, title: str, key: str) -> str:
    return markdown((title, *OUR_TITLES, "Dovecot or Postfix"),
                    ([f"`{row}`", *run.cells(row, [peer_of(row)], key)] for row in RECEIVING + SENDING + WRITING + READING))


def idle(run: Run) -> str:
    titles = {"pss_per_watcher_kib": "memory per connection without TLS, KiB", "notice_p50_ms": "time until a client is notified of a new message, p50 in ms",
              "notice_p99_ms": "time until a client is notified of a new message, p99 in ms"}
    return markdown(("`idle`", *OUR_TITLES, "Dovecot"), ([title, *run.cells("idle", [DOVECOT], key)] for key, title in titles.items()))


def text(run: Run) -> str:
    def cell(row: str, server: str) -> str:
        return run.cell(row, server, "p50_ms") + (", wrong results" if any(run.values(row, server, "wrong")) else "")

    return markdown(("ms per search" + run.mailbox_size("text", "--texts"), *OUR_TITLES, "Dovecot with Xapian", "Dovecot without an index"),
                    ([f"`{row}`", *(cell(row, server) for server in (OURS, CLUSTER, "dovecot_xapian", DOVECOT))] for row in TEXT))


def sorting(run: Run) -> str:
    def answers(row: str) -> str:
        found = [line for line in run.lines if line["row"] == row and "answer" in line]
        return "" if len({line["server"] for line in found}) < 2 else "identical" if len({line["answer"] for line in found}) == 1 else "different"

    rows = [[title, *run.cells(row, [DOVECOT], CPU, milliseconds), answers(row)] for row, title in SORTING.items()]
    rows.append(["longest wait of another session on the same event loop, elapsed ms", *run.cells("sort_hold", [], "hold_ms"), "", ""])
    return markdown(("CPU ms per command" + run.mailbox_size("sorting", "--sorted"), *OUR_TITLES, "Dovecot", "responses"), rows)


def headlines(run: Run) -> str:
    """Rows that were not measured at all are left out."""
    rows = [["clients per second on a provider's day: TLS, far more mail than memory, p99 below 200 ms; Dovecot with Postfix", *day_loads(run)],
            *([title, *run.cells(row, [DOVECOT], RATE)] for row, title in HEADLINES.items()),
            ["KiB of memory per idle connection without TLS", *run.cells("idle", [DOVECOT], "pss_per_watcher_kib")],
            ["bytes on disk per byte of mail from mailing lists", *run.cells("disk_real", [DOVECOT], "mail", two_decimals)]]
    if run.values("disk_real", "dovecot_zstd", "mail"):
        rows[-1][-1] += f", or {run.cell('disk_real', 'dovecot_zstd', 'mail', two_decimals)} with zstd"
    return markdown(("", *OUR_TITLES, "Dovecot"), (row for row in rows if set(row[1:]) != {MISSING}))


REGIONS: dict[str, dict[str, Callable[[Run], str]]] = {
    "README.md": {"headlines": headlines},
    "bench/RESULTS.md": {
        "setup": setup, "day": day, "disk": disk, "receiving": receiving, "sending": lambda run: rates(run, SENDING, "Postfix"),
        "writing": writing, "reading": lambda run: rates(run, READING, "Dovecot"), "idle": idle,
        "cpu": lambda run: costs(run, "CPU microseconds per operation", CPU), "latency": lambda run: costs(run, "p99 in ms", "p99_ms"),
        "text": text, "sorting": sorting, "cold": cold, "busy": busy, "epoll": epoll,
    },
}

#!/usr/bin/env python3
"""A storm of bad clients beside known good senders: abuse_storm.py [CLIENTS [SECONDS]], 5000 and 20.

Prints how long the good ones need for a connection with one mail, without the storm and in it. The program is PB_RELEASE_BIN, else PB_BIN.
abuse_e2e.py runs a short form. The storm comes from 127.100.0.0/16, each client from an address of its own, and each comes again when it is thrown out."""

import asyncio
import collections
import itertools
import multiprocessing
import sys
import time

import hostile
from abuse_rig import ALICE, Client, Frontend, Rig
from polling import eventually

GOOD = [f"127.99.{i}.1" for i in range(4)]
SETTINGS = {"abuse.greylist": "true", "abuse.greylist_delay": "1 s", "abuse.bad_recipients_per_minute": 10, "abuse.tarpit": "5 s",
            "abuse.connections_max": 100, "abuse.connections_per_minute": 600, "abuse.messages_per_minute": 600, "abuse.network_factor": 10}
AGAIN_S = 3   # after which a bad client comes again
ARRIVALS_S = 2000


async def say(reader, writer, command):
    writer.write(command.encode() + b"\r\n")
    while (line := await reader.readline())[3:4] == b"-":
        pass
    return line[:3].decode()


async def silent(reader, writer, seen):
    await reader.read()


async def hasty(reader, writer, seen):
    await asyncio.sleep(0.2)
    seen["hasty " + await say(reader, writer, "EHLO bot")] += 1


async def harvester(reader, writer, seen):
    await reader.readline()
    for command in ["EHLO bot", "MAIL FROM:<b@bot.test>"] + [f"RCPT TO:<guess{i}@example.test>" for i in range(15)]:
        code = await say(reader, writer, command)
        seen["harvester " + code] += 1
        if code in ("421", ""):
            return


async def spammer(reader, writer, seen):
    """It never tries the same mail again."""
    await reader.readline()
    for command in ["EHLO bot", f"MAIL FROM:<b@{time.monotonic_ns()}.test>", f"RCPT TO:<{ALICE}>"]:
        code = await say(reader, writer, command)
    seen["spammer " + code] += 1


async def bad_client(number, port, seen):
    kind = (silent, hasty, harvester, spammer)[number % 4]
    await asyncio.sleep(number / ARRIVALS_S)
    while True:
        try:
            reader, writer = await asyncio.open_connection("127.0.0.1", port, local_addr=(f"127.100.{number % 251}.{1 + number // 251}", 0))
            try:
                await kind(reader, writer, seen)
            finally:
                writer.close()
        except OSError:
            seen["cut off"] += 1
        await asyncio.sleep(AGAIN_S)


def storm_main(port, clients, pipe):
    """Answers each word on the pipe with what the clients have heard so far."""
    async def run():
        seen = collections.Counter()
        asyncio.get_running_loop().add_reader(pipe, lambda: (pipe.recv(), pipe.send(seen)))
        await asyncio.gather(*(bad_client(n, port, seen) for n in range(clients)))
    asyncio.run(run())


class Storm:
    def __init__(self, port, clients):
        hostile.raise_files()
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.Process(target=storm_main, args=(port, clients, theirs), daemon=True)
        self.process.start()

    def seen(self):
        self.pipe.send("tell")
        return self.pipe.recv()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.join()


def send_good(port, seconds, addresses=GOOD):
    """The times of the mails, sorted. Every one must be accepted."""
    times = []
    end = time.monotonic() + seconds
    for address in itertools.cycle(addresses):
        begin = time.monotonic()
        with Client(port, address) as c:
            codes = [c.hello().offer(), c.finish()]
        assert codes == [250, 250], codes
        times.append(time.monotonic() - begin)
        if begin > end:
            return sorted(times)
        time.sleep(0.01)


def show(what, times):
    print(f"{what}: {len(times)} mails, p50 {1000 * times[len(times) // 2]:.1f} ms, p99 {1000 * times[len(times) * 99 // 100]:.1f} ms", flush=True)


def main(clients=5000, seconds=20):
    rig = Rig(SETTINGS, hostile.program())
    try:
        first = Frontend(rig, "first", {})
        first.wait_current()
        rig.make_good(first.smtp, *GOOD)
        door = Frontend(rig, "door", {"smtp.greet_delay": "2 s"})
        door.wait_current()
        show("without the storm", send_good(door.smtp, seconds))
        with Storm(door.smtp, clients) as storm:
            eventually(lambda: storm.seen()["spammer 451"] > 0, "the storm")
            show(f"beside {clients} bad clients", send_good(door.smtp, seconds))
            print(f"the frontend has {door.metric('pillarbox_connections'):.0f} connections, {door.metric('pillarbox_fibers'):.0f} fibers, "
                  f"{hostile.memory(door.process.pid) // hostile.MIB} MiB\nthe bad clients heard: {dict(sorted(storm.seen().items()))}")
    finally:
        rig.server.stop()


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))

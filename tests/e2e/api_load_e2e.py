#!/usr/bin/env python3
"""One tenant's flood of API requests delays neither mail nor another tenant."""
# Covers: deploy/admin/api

import concurrent.futures
import http.client
import itertools
import json
import multiprocessing
import os
import time

import api_e2e
import case
import hostile
from hostile import quantile

FLOOD_S = 12  # the first ten seconds' rate may be used at once
FLOOD_CONNECTIONS = 64


def put_all(port, token, requests, connections):
    """The statuses. The requests are pairs of a path and a body, in an iterator that all connections share."""
    def connection(_):
        c, statuses = http.client.HTTPConnection("127.0.0.1", port, timeout=120), []
        for path, body in requests:
            c.request("PUT", "/v1" + path, json.dumps(body).encode(), {"Authorization": "Bearer " + token, "Content-Type": "application/json"})
            r = c.getresponse()
            r.read()
            statuses.append(r.status)
        return statuses
    with concurrent.futures.ThreadPoolExecutor(connections) as pool:
        return [status for statuses in pool.map(connection, range(connections)) for status in statuses]


def flood(port, token, body, pipe):
    os.nice(19)  # the clients would be on another machine
    end = time.monotonic() + FLOOD_S
    numbers = itertools.takewhile(lambda _: time.monotonic() < end, itertools.count())
    pipe.send(put_all(port, token, map(lambda i: (f"/users/u{os.getpid()}-{i}@flood.test", body), numbers), FLOOD_CONNECTIONS))


class Load(api_e2e.Customers):
    users = ("alice",)
    api_settings = {"api.tenant_rate": 200, "api.stranger_rate": 5}  # the defaults

    def feel(self, user, neighbour, goes_on):
        """The sorted latencies of mail, and of another tenant's reads and writes."""
        user.measure()
        times = []
        while goes_on():
            for method, body in (("GET", None), ("PATCH", {"quota_bytes": len(times) + 1})):
                began = time.monotonic()
                neighbour.expect(method, "/users/first@calm.test", body, 200, None)
                times.append(time.monotonic() - began)
            time.sleep(hostile.CYCLE_S)
        return user.measure(), sorted(times)

    def test_a_flood_delays_neither_mail_nor_another_tenant(self):
        token, neighbour = self.order("flood").token, self.order("calm")
        user = hostile.User(self.server, self.address("alice"))
        self.addCleanup(user.stop)
        end = time.monotonic() + 5
        calm = self.feel(user, neighbour, lambda: time.monotonic() < end)
        for what, sent, body, status in (("passwords", token, {"password": api_e2e.PASSWORD}, 201),
                                         ("hashes", token, {"password_hash": api_e2e.HASH}, 201),
                                         ("the neighbour's token id", neighbour.token[:-8] + "0" * 8, {}, 401)):
            ours, theirs = multiprocessing.Pipe()
            flooder = multiprocessing.get_context("fork").Process(target=flood, args=(self.api.port, sent, body, theirs), daemon=True)
            flooder.start()
            felt = self.feel(user, neighbour, lambda: flooder.is_alive() and not ours.poll())
            self.assertTrue(ours.poll(), "the flood has failed")
            statuses = ours.recv()
            flooder.join()
            self.assertEqual(set(statuses) - {429}, {status})
            print(f"{what}: {statuses.count(status)} answered {status}, {statuses.count(429)} refused", flush=True)
            for who, before, now in zip(("mail", "another tenant"), calm, felt):
                print(f"  {who}: " + ", ".join(f"p{q} {quantile(before, q / 100) * 1000:.1f} -> {quantile(now, q / 100) * 1000:.1f} ms"
                                               for q in (50, 99)), flush=True)
                hostile.assert_latency(before, now, who)


if __name__ == "__main__":
    case.main()

"""A proxy on the RPC link between a frontend and a storage node that does what networks do at the worst moment.

It knows both wires (rpc_wire.py), so requests can be told by their method. plan() says what happens to the next
requests of some methods; what is not planned passes. One thread; a frontend has one connection at a time here.
"""

import contextlib
import queue
import selectors
import socket
import threading
import time

from polling import eventually
from rpc_wire import OLD, Messages, method_of

ERR_UNSUPPORTED = 20  # proto/base/err.h
LATE_S = 0.05
WAIT_S = 120

# What can happen to a request.
REFUSE = "refuse"          # the link is cut, the request never arrives
TEAR = "tear"              # half of it arrives, then the link is cut
LOSE_REPLY = "lose reply"  # it is done; its reply is lost with the link
CUT_BEHIND = "cut behind"  # the link is cut right behind it: it is being done while the retry is on its way
TWICE = "twice"            # it arrives twice
LATE = "late"              # it arrives once more, after its reply
FAULTS = (REFUSE, TEAR, LOSE_REPLY, CUT_BEHIND, TWICE, LATE)
TOO_EARLY = "too early"    # it is done, but the reply is that of a next leader who has not heard of the cluster's level
UNKNOWN = "unknown"        # the node does not know its method, as an older program
DROP = "drop"              # it never arrives, and the link stays


class Link:
    """One connection of the frontend, and its own to the storage node."""

    def __init__(self, proxy, client):
        self.proxy = proxy
        self.client = client
        self.storage = socket.create_connection(proxy.target, timeout=60)
        self.messages = {self.client: Messages(), self.storage: Messages()}
        self.out = {self.client: b"", self.storage: b""}
        self.lose = set()  # tags whose reply is swallowed, with a cut behind it
        self.deny = set()  # tags whose reply gets ERR_UNSUPPORTED
        self.again = {}    # tag -> request to be sent again after its reply
        self.owed = []     # tags of what arrived twice and is not answered twice yet
        self.open = True
        for s in (self.client, self.storage):
            s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            s.setblocking(False)

    def other(self, s):
        return self.storage if s is self.client else self.client

    def send(self, s, octets):
        self.out[s] += octets
        self.flush(s)

    def flush(self, s):
        try:
            while self.open and self.out[s]:
                self.out[s] = self.out[s][s.send(self.out[s]):]
        except BlockingIOError:
            pass
        except OSError:
            self.cut()
        if self.open:
            self.proxy.watch(s, self)

    def push_out(self, s):
        """Everything to one side, waiting for it: before a cut, so that what should arrive does."""
        s.setblocking(True)
        try:
            s.sendall(self.out[s])
        except OSError:
            pass
        self.out[s] = b""

    def cut(self):
        if self.open:
            self.open = False
            self.owed.clear()
            for s in (self.client, self.storage):
                self.proxy.forget(s)
                s.close()

    def request(self, message):
        self.proxy.wires.add(message.wire)
        if self.proxy.holds(self, message):
            return
        fault, octets = self.proxy.fault_for(message.frame), bytes(message)
        if fault == REFUSE:
            self.cut()
        elif fault == UNKNOWN:
            self.send(self.storage, bytes(message.with_method(0)))
        elif fault in (TEAR, CUT_BEHIND):
            self.out[self.storage] += octets[:len(octets) // 2] if fault == TEAR else octets
            self.push_out(self.storage)
            self.cut()
        elif fault != DROP:
            if fault == LOSE_REPLY:
                self.lose.add(message.tag)
            elif fault == TOO_EARLY:
                self.deny.add(message.tag)
            elif fault == LATE:
                self.again[message.tag] = message
            elif fault == TWICE:
                self.owed += [message.tag] * 2
            self.send(self.storage, octets * 2 if fault == TWICE else octets)

    def reply(self, message):
        tag = message.tag
        if tag in self.lose:
            self.cut()
            return
        if tag in self.deny:
            self.deny.remove(tag)
            message = message.with_status(ERR_UNSUPPORTED)
        if tag in self.owed:
            self.owed.remove(tag)
        late = self.again.pop(tag, None)
        self.send(self.client, bytes(message))
        if late is not None:
            self.proxy.later(time.monotonic() + LATE_S, self, late)

    def readable(self, s):
        try:
            got = s.recv(1 << 16)
        except BlockingIOError:
            return
        except OSError:
            got = b""
        if not got:
            self.cut()
            return
        greeting, messages = self.messages[s].feed(got)
        self.send(self.other(s), greeting)
        for message in messages:
            if not self.open:
                return
            (self.request if s is self.client else self.reply)(message)


class Proxy:
    def __init__(self, target_port):
        self.target = ("127.0.0.1", target_port)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.listener.setblocking(False)
        self.port = self.listener.getsockname()[1]
        self.mutex = threading.Lock()
        self.planned = []   # [methods, fault] to come, in order
        self.fired = []     # (method, fault) that happened
        self.chance = None  # (random.Random, probability, faults): for load
        self.waiting = []   # (when, link, request)
        self.wires = set()  # on which requests came
        self.wanted = None  # (method, octets) of the request to hold back
        self.held = queue.Queue()
        self.links = []
        self.selector = selectors.DefaultSelector()
        self.selector.register(self.listener, selectors.EVENT_READ)
        self.stopping = False
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    # --- the test's side ---

    def plan(self, methods, *faults):
        with self.mutex:
            self.planned += [(frozenset(methods), f) for f in faults]
            self.fired = []

    def at_random(self, rng, probability, faults=FAULTS):
        with self.mutex:
            self.chance = (rng, probability, faults)
            self.fired = []

    @contextlib.contextmanager
    def holding(self, method, octets, send):
        """Calls send(), and runs the block while the next request of the method with these octets is on its way."""
        self.wanted = (method, octets)
        send()
        link, request = self.held.get(timeout=WAIT_S)
        try:
            yield
        finally:
            self.later(0, link, request)

    def calm(self):
        with self.mutex:
            self.chance = None
            self.planned = []

    def happened(self):
        """What was done since the plan; everything that arrived twice has been answered twice then."""
        assert OLD not in self.wires, "a request came on the old wire"

        def all_are_answered():
            with self.mutex:
                return not self.waiting and not any(link.owed for link in self.links)
        eventually(all_are_answered, "the second answer to each repeated request", pause_s=LATE_S / 5)
        return list(self.fired)

    def stop(self):
        self.stopping = True
        self.thread.join(10)

    # --- the proxy's thread ---

    def holds(self, link, request):
        if self.wanted is None or method_of(request.frame) != self.wanted[0] or self.wanted[1] not in request.frame:
            return False
        self.wanted = None
        self.held.put((link, request))
        return True

    def fault_for(self, frame):
        method = method_of(frame)
        with self.mutex:
            fault = None
            if self.planned and method in self.planned[0][0]:
                fault = self.planned.pop(0)[1]
            elif self.chance is not None and self.chance[0].random() < self.chance[1]:
                fault = self.chance[0].choice(self.chance[2])
            if fault is not None:
                self.fired.append((method, fault))
            return fault

    def later(self, when, link, request):
        with self.mutex:
            self.waiting.append((when, link, request))

    def watch(self, s, link):
        events = selectors.EVENT_READ | (selectors.EVENT_WRITE if link.out[s] else 0)
        try:
            self.selector.modify(s, events, link)
        except KeyError:
            self.selector.register(s, events, link)

    def forget(self, s):
        try:
            self.selector.unregister(s)
        except KeyError:
            pass

    def _accept(self):
        client, _ = self.listener.accept()
        try:
            link = Link(self, client)
        except OSError:
            client.close()
            return
        with self.mutex:
            self.links = [l for l in self.links if l.open] + [link]
        for s in (link.client, link.storage):
            self.watch(s, link)

    def _late(self):
        now = time.monotonic()
        with self.mutex:
            due = [w for w in self.waiting if w[0] <= now]
        for when, link, request in due:
            if link.open:
                link.owed.append(request.tag)
                link.send(link.storage, bytes(request))
            with self.mutex:
                self.waiting.remove((when, link, request))

    def _run(self):
        while not self.stopping:
            for key, events in self.selector.select(LATE_S / 2):
                if key.fileobj is self.listener:
                    self._accept()
                    continue
                link, s = key.data, key.fileobj
                if link.open and events & selectors.EVENT_WRITE:
                    link.flush(s)
                if link.open and events & selectors.EVENT_READ:
                    link.readable(s)
            self._late()
        for key in list(self.selector.get_map().values()):
            self.forget(key.fileobj)
            key.fileobj.close()

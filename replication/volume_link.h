/* What a node's links tell its volume about a peer. An event is a struct repl_received of one byte, which no bundle of
 * messages can be. So it keeps its place among the peer's messages. Events make elections begin sooner
 * (raft/raft_failover.c); one that is lost or wrong costs time, and never safety. */
#pragma once

#define REPL_LINK_EVENT_BYTES 1

enum repl_link_event {
    REPL_LINK_CLOSED = 1, /* the connection that brought its messages has ended */
    REPL_LINK_RESUMED,    /* the same process has connected again */
};

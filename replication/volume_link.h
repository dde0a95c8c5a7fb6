/* Defines the events by which a node's transport tells the volume about the connection from a peer. They let
 * elections begin sooner when a leader dies (raft/raft_failover.c).
 *
 * Guarantees: An event is passed as a struct repl_received, so it keeps its order among the peer's messages. It has
 * exactly one byte, which distinguishes it from any bundle of messages.
 *
 * Threads: Events are passed to volume_turn like messages, and are handled on the volume's thread.
 *
 * Failures: A lost or wrong event can cost time, but never affects safety. */
#pragma once

#define REPL_LINK_EVENT_BYTES 1

enum repl_link_event {
    REPL_LINK_CLOSED = 1, /* The connection that delivered the peer's messages has closed. */
    REPL_LINK_RESUMED,    /* The peer has connected again without having restarted. */
};

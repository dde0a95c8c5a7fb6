/* Tells the headers, bodies and delimiters of a message as it streams by, for those who rewrite it. Each byte is told
 * once, in its order. Parts begin and end where msg_parser finds them.
 *
 * Pure, and resumable at every byte. It keeps the header of one part, and the boundaries around that part. */
#pragma once

#include "proto/message/content.h"

/* A message or a part (RFC 2045, 2.4). It stays valid until the next delimiter or header has been told. */
struct msg_entity {
    struct slice header; /* with its empty line, if it has one */
    struct msg_fields fields;
    struct msg_content content;
    uint32_t depth;  /* the message itself has 1 */
    bool is_message; /* the message itself, or an attached one */
};

/* An error of a handler ends the walk. */
struct msg_walk_handler {
    /* It may set content.kind to MSG_PART_LEAF, so that the walk does not look into a container. */
    enum err (*header)(void *user, struct msg_entity *entity);
    /* The beginning of a header that is longer than msg_limits_default allows. The rest of its part comes as text. */
    enum err (*long_header)(void *user, struct slice beginning);
    /* Of a leaf's body, a preamble or an epilogue; with the line end in front of a delimiter. */
    enum err (*text)(void *user, struct slice bytes);
    enum err (*delimiter)(void *user, struct slice line);
};

struct msg_walk;

MUST_CHECK enum err msg_walk_new(const struct msg_walk_handler *handler, void *user, struct msg_walk **out);
/* Takes NULL. */
void msg_walk_free(struct msg_walk *w);
/* ERR_LIMIT: containers are nested deeper than msg_limits_default allows. After an error, and after the finish, only
 * free may follow. */
MUST_CHECK enum err msg_walk_feed(struct msg_walk *w, struct slice in);
MUST_CHECK enum err msg_walk_finish(struct msg_walk *w);
/* What it takes of memory now. */
size_t msg_walk_memory(const struct msg_walk *w);

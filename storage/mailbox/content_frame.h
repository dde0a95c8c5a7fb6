/* A thread's decoder of frames, and the last frame of which it gave only a part: SEARCH reads a frame in eight steps.
 *
 * That frame is recognised by its stored bytes, all of which are compared, and not by its place. So it is never served
 * for other octets, whichever stores, replicas and restores a thread meets. */
#pragma once

#include "proto/pack/blob.h"

struct frame_reader;

/* The calling thread's. It is made at the first call and freed when the thread ends. ERR_NOMEM. */
MUST_CHECK enum err frame_reader_of_thread(struct frame_reader **out);
/* An empty buffer to gather the stored bytes of one frame in. */
struct buf *frame_reader_room(struct frame_reader *r);
/* Appends octets [offset, offset + bytes) of the frame, which lie within it. ERR_CORRUPT, and the errors of `out`,
 * which is as it was then. */
MUST_CHECK enum err frame_reader_read(struct frame_reader *r, const struct pack_frame *frame, struct slice stored,
                                      uint32_t offset, uint32_t bytes, struct buf *out);

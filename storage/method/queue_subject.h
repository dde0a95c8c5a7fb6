/* Extracts the subject of a held message. The storage node does this so that the API needs no right to read bodies. */
#pragma once

#include "storage/method/read.h"

/* Returns the start of the decoded Subject field as one line of valid UTF-8, in the arena. The result is empty if the
 * message has no such field. ERR_CORRUPT: the body is missing or damaged. */
MUST_CHECK enum err queue_subject_read(const struct store *s, struct body_ref body, struct arena *arena, char **out);

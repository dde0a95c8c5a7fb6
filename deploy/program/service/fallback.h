/* A storage node keeps the configuration file that it last served with, in the folder that PILLARBOX_FALLBACK_DIR
 * names, and starts again with that one if another does not work. Kubernetes gives a pod that is made anew the newest
 * revision, also while a rollout halts at a bad one. Without the variable nothing here has an effect.
 * Only the main thread calls these, but for fallback_explain. */
#pragma once

#include "deploy/config/config.h"

/* At the start of the node, with --config. Returns the file to load. */
const char *fallback_begin(const char *file);
void fallback_end(void);
/* The configuration was refused, or the node could not start. */
void fallback_failed(struct slice why);
enum fallback_state {
    FALLBACK_SERVES,
    FALLBACK_WAITS,   /* for leaders, and reaches most of its cluster */
    FALLBACK_CUT_OFF, /* it lacks leaders, and does not */
};
/* Every second while the node runs. */
void fallback_watch(const struct config *c, enum fallback_state node);
/* Whether the process is to start again, with the other file. */
bool fallback_is_due(void);
/* What the next start learns from this one, which a confined role hands to its monitor. Empty: nothing. */
const char *fallback_reason(void);
void fallback_reason_set(const char *reason);
/* Where the file is kept, or NULL. */
const char *fallback_folder(void);

/* True, with a line appended, while the node runs with the kept file. */
bool fallback_explain(struct buf *why);
/* For a command beside a running node: the file that the node runs with. */
const char *fallback_file_of_node(const char *file);

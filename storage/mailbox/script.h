/* An account's Sieve scripts (proto/schema/script.proto). Each has a row under its version, and its content in rows of
 * SCRIPT_DATA_BYTES. A draft is a script whose content is not whole yet. One more row names the active script. */
#pragma once

#include "proto/base/arena.h"
#include "proto/mail/script.h"
#include "proto/schema/script.pb-c.h"
#include "storage/mailbox/key.h"

#define SCRIPT_DATA_BYTES 4000
#define SCRIPT_HEAD_BYTES 20 /* of a script's row, before its name */

struct script {
    uint64_t version;
    uint64_t begun_ms; /* the time of its first piece */
    uint32_t program_bytes;
    uint32_t text_bytes;
    uint32_t filled_bytes; /* of the content */
    char *name;            /* in the arena */
};

static inline uint32_t script_bytes(const struct script *s)
{
    return s->program_bytes + s->text_bytes;
}

static inline bool script_is_draft(const struct script *s)
{
    return s->filled_bytes < script_bytes(s);
}

/* All scripts and drafts of an account, in the order of their versions. */
struct scripts {
    struct script list[SCRIPTS_MAX + SCRIPT_DRAFTS_MAX];
    size_t n;
    uint64_t active; /* its version; 0: none is */
};

/* ERR_INVAL: it is empty or too long. */
MUST_CHECK enum err script_name_check(const char *name);
/* Whether a value can be a script's row. */
bool script_row_is_valid(struct slice value);

MUST_CHECK enum err scripts_load(const struct store *s, struct account_id a, struct arena *arena, struct scripts *out);
/* Drafts are not found by name. ERR_NOTFOUND. */
MUST_CHECK enum err scripts_find(const struct scripts *all, const char *name, const struct script **out);
/* A script or a draft. ERR_NOTFOUND. */
MUST_CHECK enum err script_get(const struct store *s, struct account_id a, uint64_t version, struct arena *arena,
                               struct script *out);
/* Writes its row, and leaves the content alone. */
MUST_CHECK enum err script_put(const struct store *s, struct account_id a, const struct script *script);
/* Deletes its row and its content. */
MUST_CHECK enum err script_del(const struct store *s, struct account_id a, uint64_t version);
Pb__ScriptInfo script_describe(const struct script *script, uint64_t active);

/* Adds to the content and writes the row. All pieces but the last are multiples of SCRIPT_DATA_BYTES. */
MUST_CHECK enum err script_append(const struct store *s, struct account_id a, struct script *script,
                                  struct slice piece);
/* Appends the bytes [from, to) of the content, which has them. */
MUST_CHECK enum err script_content_read(const struct store *s, struct account_id a, uint64_t version, uint32_t from,
                                        uint32_t to, struct buf *out);

/* Version 0: none is active. */
MUST_CHECK enum err script_active_get(const struct store *s, struct account_id a, uint64_t *out_version);
MUST_CHECK enum err script_active_put(const struct store *s, struct account_id a, uint64_t version);

/* The source's folders as the import has left them. A row lies under the folder's UIDVALIDITY and the mailbox that was
 * made for it, and has le32 mark, u8 bytes of the change token, that token, and the name. It outlives a mailbox that
 * the user deletes, so that late mail is taken only once. */
#pragma once

#include "proto/mail/migration.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/row.h"

#define IMPORTED_KEY_BYTES 10
#define IMPORTED_HEAD_BYTES 5
#define IMPORTED_ROW_BYTES_MAX (IMPORTED_HEAD_BYTES + IMPORT_CHANGE_TOKEN_BYTES_MAX + NAME_BYTES_MAX)

/* An account's counter of UIDVALIDITY does not rise to an imported value from this one on, since it would have too few
 * left. It steps over such values when it meets them. */
#define IMPORTED_UIDVALIDITY_HIGH (UINT32_MAX - (UINT32_C(1) << 24))

struct imported_id {
    uint32_t uidvalidity;
    uint32_t mailbox; /* of a folder that only late mail has brought: a number that no mailbox has */
};

struct imported_folder {
    struct imported_id id;
    uint32_t mark; /* the import has taken the source's UIDs below it */
    struct slice change_token;
    struct slice name;
};

/* `row` is emptied and gets the bytes that *out refers to. ERR_NOTFOUND. */
MUST_CHECK enum err imported_get(const struct store *s, struct account_id a, struct imported_id id, struct buf *row,
                                 struct imported_folder *out);
/* Of the folders with this UIDVALIDITY and name, the one that was imported last. Otherwise as imported_get. */
MUST_CHECK enum err imported_find(const struct store *s, struct account_id a, uint32_t uidvalidity, struct slice name,
                                  struct buf *row, struct imported_folder *out);
MUST_CHECK enum err imported_put(const struct store *s, struct account_id a, const struct imported_folder *f);
/* Deletes the row if it is there. */
MUST_CHECK enum err imported_del(const struct store *s, struct account_id a, struct imported_id id);
/* Moves *io to the first row after it. No row has mailbox 0. ERR_NOTFOUND. */
MUST_CHECK enum err imported_next(const struct store *s, struct account_id a, struct imported_id *io);
/* Whether a folder has this UIDVALIDITY. */
MUST_CHECK enum err imported_has(const struct store *s, struct account_id a, uint32_t uidvalidity, bool *out);

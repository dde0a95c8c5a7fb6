#include "frontend/backend/metadata.h"

#include "proto/base/scope.h"
#include "proto/mail/metadata.h"
#include "proto/schema/metadata.pb-c.h"

/* No mailbox has a longer name, and a request must fit a frame. */
#define MAILBOX_BYTES_MAX 4096

enum err metadata_get(struct backend *b, struct account_ref *a, struct slice mailbox, struct slice entry,
                      struct arena *arena, struct slice *out_value)
{
    Pb__ReadMetadata req = PB__READ_METADATA__INIT;
    const Pb__ReadMetadataResult *r = NULL;
    SCOPED_REPLY(reply);
    bool possible = mailbox.n <= MAILBOX_BYTES_MAX && slice_find(mailbox, 0) == mailbox.n;
    if (!backend_has(b, FEATURE_METADATA) || !possible || !metadata_name_is_valid(entry)) {
        return ERR_NOTFOUND;
    }
    char *name = arena_slice_str(arena, entry);
    req.account = a->id.v;
    req.mailbox = arena_slice_str(arena, mailbox);
    req.names = &name;
    req.n_names = 1;
    if (name == NULL || req.mailbox == NULL) {
        return ERR_LIMIT;
    }
    TRY(backend_account_call(b, a, rpc_metadata(&req, &r), slice_make(NULL, 0), arena, &reply));
    if (r->n_entries == 0) {
        return ERR_NOTFOUND;
    }
    *out_value = slice_make(r->entries[0]->value.data, r->entries[0]->value.len);
    return OK;
}

/* The names of recipients' accounts, which both the trace and the counts of mail need. */
#include "storage/apply/delivery/delivery.h"
#include "storage/mailbox/secret.h"

enum err delivery_account_name(struct op_context *ox, const struct delivery *d, size_t recipient, struct account_id a,
                               const char **out)
{
    struct secret secret;
    const char *unkept = NULL;
    const char **name = d->names != NULL ? &d->names[recipient] : &unkept;
    if (*name == NULL) {
        TRY(store_required(secret_get(&ox->store, a, &secret)));
        *name = arena_slice_str(ox->arena, secret.name);
        TRY_ALLOC(*name);
    }
    *out = *name;
    return OK;
}

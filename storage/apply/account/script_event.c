#include "storage/apply/account/script_event.h"

#include "proto/base/scope.h"
#include "storage/mailbox/annotation.h"

#define SCRIPT_NAME_BYTES_MAX 512 /* no script has a longer one */

/* The mailbox's entry decides, even an empty one. Without it the server's does. */
static enum err script_named(struct annotation_place at, struct buf *out)
{
    struct annotation_use totals;
    TRY(annotation_totals_get(at.store, at.account, &totals));
    if (totals.entries == 0) {
        return OK;
    }
    enum err e = annotation_get(at, slice_str(METADATA_SCRIPT_ENTRY), out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    at.node = 0;
    return store_optional(annotation_get(at, slice_str(METADATA_SCRIPT_ENTRY), out));
}

enum err op_script_event(struct op_context *ox, const struct op_mailbox *m, Pb__ScriptEvent **out)
{
    struct annotation_place at = {.store = &ox->store, .account = m->account->id, .node = m->row.node};
    SCOPED_BUF(script, SIZE_MAX / 2);
    SCOPED_BUF(mailbox, SIZE_MAX / 2);
    if (ox->guest == NULL) {
        TRY(script_named(at, &script));
    }
    if (script.len == 0 || script.len > SCRIPT_NAME_BYTES_MAX || slice_find(buf_slice(&script), 0) < script.len) {
        *out = NULL;
        return OK;
    }
    TRY(tree_path(&ox->store, at.account, at.node, &mailbox));
    Pb__ScriptEvent event = PB__SCRIPT_EVENT__INIT;
    event.script = arena_slice_str(ox->arena, buf_slice(&script));
    event.mailbox = arena_slice_str(ox->arena, buf_slice(&mailbox));
    Pb__ScriptEvent *copy = arena_dup(ox->arena, &event, sizeof(event));
    if (event.script == NULL || event.mailbox == NULL || copy == NULL) {
        return ERR_NOMEM;
    }
    *out = copy;
    return OK;
}

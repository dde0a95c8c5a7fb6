/* Brings the entries of METADATA back from a backup. Entries that the account has now stay as they are. */
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/backup/restore/restore.h"
#include "proto/mail/metadata.h"
#include "proto/schema/metadata.pb-c.h"
#include "proto/schema/script.pb-c.h"

/* An entry that names a script makes it run. So it comes back only when the active script does. */
static enum err entry_is_due(const struct mail_side *from, const struct mail_side *to, const char *name, bool *out)
{
    Pb__ReadScriptList req = PB__READ_SCRIPT_LIST__INIT;
    const Pb__ReadScriptListResult *reply = NULL;
    *out = strcmp(name, METADATA_SCRIPT_ENTRY) != 0;
    if (*out || !verb_name_same(to->verb, from->user, to->user)) {
        return OK;
    }
    req.account = to->account.v;
    TRY(mail_side_call(to, rpc_script_list(&req, &reply), slice_str(""), NULL));
    *out = reply->n_scripts == 0;
    return OK;
}

static enum err entry_restore(const struct mail_side *from, const struct mail_side *to, char *mailbox,
                              Pb__MetadataEntry *entry)
{
    Pb__ReadMetadata ask = PB__READ_METADATA__INIT;
    Pb__OpMetadataSet set = PB__OP_METADATA_SET__INIT;
    Pb__MetadataChange change = PB__METADATA_CHANGE__INIT;
    Pb__MetadataChange *changes[] = {&change};
    const Pb__ReadMetadataResult *reply = NULL;
    bool due;
    TRY(entry_is_due(from, to, entry->name, &due));
    if (!due) {
        return OK;
    }
    ask.account = set.account = to->account.v;
    ask.mailbox = set.mailbox = mailbox;
    ask.names = &entry->name;
    ask.n_names = 1;
    TRY(mail_side_call(to, rpc_metadata(&ask, &reply), slice_str(""), NULL));
    if (reply->n_entries > 0) {
        return OK;
    }
    change.name = entry->name;
    change.value = entry->value;
    set.changes = changes;
    set.n_changes = 1;
    return mail_side_call(to, rpc_metadata_set(&set), slice_str(""), NULL);
}

enum err restore_metadata(const struct mail_side *from, const char *from_name, const struct mail_side *to,
                          const char *to_name)
{
    char private_root[] = "/private";
    char shared_root[] = "/shared";
    char *roots[] = {private_root, shared_root};
    Pb__ReadMetadata req = PB__READ_METADATA__INIT;
    req.account = from->account.v;
    req.mailbox = (char *)(uintptr_t)from_name;
    req.names = roots;
    req.n_names = 2;
    req.depth = UINT32_MAX;
    arena_reset(from->arena); /* all pages of a folder fit in it */
    for (bool more = true; more;) {
        const Pb__ReadMetadataResult *page = NULL;
        TRY(mail_side_call(from, rpc_metadata(&req, &page), slice_str(""), NULL));
        for (size_t i = 0; i < page->n_entries; i++) {
            TRY(entry_restore(from, to, (char *)(uintptr_t)to_name, page->entries[i]));
            req.after = page->entries[i]->name;
        }
        more = page->more;
    }
    return OK;
}

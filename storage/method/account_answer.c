#include "storage/method/account_answer.h"

#include "storage/apply/context/quota.h"
#include "storage/apply/queue/warning.h"
#include "storage/mailbox/index_switch.h"
#include "storage/mailbox/kept.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/secret.h"

/* known: the frontend has these credentials already, so they are left out. */
static enum err fill_secret(struct read_context *rc, const struct secret *secret, bool known,
                            Pb__ReadAccountResult *answer)
{
    ProtobufCMessage *message;
    TRY(pb_unpack_stored(&pb__credentials__descriptor, secret->credentials, rc->arena, &message));
    Pb__Credentials *credentials = (Pb__Credentials *)message;
    answer->disabled = credentials->disabled;
    answer->folder_namespace = credentials->folder_namespace;
    answer->last_login_s = rc->caller == RESTRICTED_NONE ? credentials->last_login_s : 0;
    /* Older programs made verifiers for SCRAM, too. No frontend needs them, and they are quick to guess against. */
    credentials->scram_salt = credentials->scram_sha256_stored = credentials->scram_sha256_server =
        credentials->scram_sha1_stored = credentials->scram_sha1_server = pb_bytes(slice_make(NULL, 0));
    if (!known && rc->caller == RESTRICTED_NONE) {
        answer->credentials = credentials;
    }
    return OK;
}

enum err account_answer(struct read_context *rc, struct account_id a, uint64_t have_version, Pb__ReadAccountResult *out)
{
    struct store s = method_store(rc);
    struct account_row row;
    struct secret secret;
    struct kept_totals kept;
    bool index_off;
    uint32_t warned = 100;
    Pb__ReadAccountResult answer = PB__READ_ACCOUNT_RESULT__INIT;
    TRY(account_get_live(&s, a, &row));
    TRY(store_required(secret_get(&s, a, &secret)));
    TRY(kept_totals_get(&s, a, &kept));
    TRY(index_switch_get(&s, a, &index_off));
    TRY(remote_get(&s, a, rc->wall_ms, rc->arena, &answer.remote));
    if (quota_is_full(&row) && remote_served_here(answer.remote)) {
        TRY(warning_percent_get(&s, a, &warned));
    }
    answer.name = arena_slice_str(rc->arena, secret.name);
    TRY_ALLOC(answer.name);
    answer.version = row.secret_version;
    answer.quota_bytes = row.quota_bytes;
    answer.quota_messages = row.quota_messages;
    answer.used_bytes = row.used_bytes;
    answer.used_messages = row.used_messages;
    answer.modseq = row.modseq;
    answer.uidvalidity = row.uidvalidity;
    answer.kept_messages = kept.messages;
    answer.kept_bytes = kept.bytes;
    answer.index_off = index_off;
    answer.warning_due = warned < 100;
    TRY(fill_secret(rc, &secret, have_version == row.secret_version, &answer));
    *out = answer;
    return OK;
}

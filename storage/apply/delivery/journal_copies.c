#include "storage/apply/delivery/journal_copies.h"

#include "proto/base/minmax.h"
#include "proto/mail/outcome.h"
#include "storage/apply/delivery/sending.h"

enum err journal_copies_unpack(struct arena *arena, const Pb__OpDeliver *req, const Pb__JournalCopies **out)
{
    ProtobufCMessage *message;
    if (req->handoff || req->pending || req->body == NULL) {
        return ERR_INVAL;
    }
    TRY(pb_unpack(&pb__journal_copies__descriptor, pb_slice(req->journal), arena, &message));
    const Pb__JournalCopies *copies = (const void *)message;
    if (copies->n_mails > JOURNAL_COPIES_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < copies->n_mails; i++) {
        TRY(sending_check_mail(copies->mails[i], req->body->size));
        if (!journal_is_copy(copies->mails[i]) || sending_recipients(copies->mails[i]) != 1) {
            return ERR_INVAL;
        }
    }
    *out = copies;
    return OK;
}

enum err journal_copies_enqueue(struct op_context *ox, struct op_mail *mail, const Pb__JournalCopies *copies)
{
    struct op_account *shard;
    TRY(op_account_any(ox, 0, &shard));
    for (size_t at = 0; at < copies->n_mails; at += OUTCOME_MAILS_MAX) {
        TRY(sending_forward(ox, mail, shard, &copies->mails[at], size_min(copies->n_mails - at, OUTCOME_MAILS_MAX)));
    }
    return OK;
}

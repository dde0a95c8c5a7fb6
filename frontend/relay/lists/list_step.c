/* Begins and commits one step of an expansion. */
#include "frontend/mail/journal/journal_rows.h"
#include "frontend/relay/lists/list_expansion.h"
#include "frontend/relay/sending/relay_scheduler.h"

struct upload_commit_shard list_commit_shard(const struct list_expansion *x)
{
    return (struct upload_commit_shard){.shard = {x->work->shard}, .account = {x->work->ref->account}, .stays = true};
}

enum err list_step_begin(const struct list_expansion *x, struct arena *arena, struct list_step *out)
{
    const Pb__QueueMessage *m = x->work->message;
    if (relay_scheduler_must_release(x->parcel)) {
        return ERR_SHUTDOWN;
    }
    *out = (struct list_step){.submit = x->submit, .op = PB__OP_SEND__INIT, .served = PB__LIST_STEP__INIT};
    out->submit.arena = arena;
    out->journals = (struct journals){.cfg = x->submit.cfg,
                                      .arena = arena,
                                      .reverse_path = m->reverse_path,
                                      .copies_max = JOURNAL_COPIES_MAX,
                                      .signs = x->content->signing_domain != NULL};
    out->served.ref = x->work->ref;
    out->served.number = x->next_step;
    out->served.members = out->members;
    out->op.list_step = &out->served;
    out->op.reverse_path = m->reverse_path;
    out->op.message_id = m->message_id;
    out->op.author = m->author;
    return submit_add_queued(&out->submit, m, x->mail.content);
}

enum err list_content_sign(struct list_expansion *x)
{
    if (!x->is_signed) {
        TRY(submit_content_of_list(x->content, x->mail.content, x->mail.id, x->mail.cfg->hostname));
        x->is_signed = true;
    }
    return OK;
}

enum err list_step_commit(struct list_expansion *x, struct list_step *step)
{
    const struct upload_commit_shard at = list_commit_shard(x);
    if (step->served.n_members == 0) {
        return OK;
    }
    if (journals_need_signatures(&step->journals)) {
        TRY(list_content_sign(x));
    }
    const struct journal_message message = {.id = x->submit.id,
                                            .skip = step->submit.mails[0]->message->skip,
                                            .flags = x->submit.flags,
                                            .unproven_authors = x->submit.unproven_authors,
                                            .signatures = buf_slice(&x->content->signatures),
                                            .has_message_id =
                                                journal_header_has_id(buf_slice(&x->mail.content->header))};
    TRY(journal_rows_pack(&step->journals, message, step->submit.arena, &step->op.journal));
    TRY(submit_commit_spooled(&step->submit, &step->op, &at, x->mail.content));
    x->next_step++;
    return OK;
}

/* ReadAutoexpungePlan: the mailboxes that an account's rules apply to, and which messages are removed next.
 * ERR_NOTFOUND, ERR_INVAL. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/autoexpunge_folder.h"
#include "storage/method/read.h"

#define PLAN_FOLDERS_MAX 50 /* A reply has room for this many folders with the longest names. */
#define PLAN_MAILBOXES_MAX 1000
#define PLAN_ROWS_MAX 100000 /* This many rows are read in one mailbox, and a page ends after this many. */

struct plan_page {
    struct autoexpunge_account account;
    size_t rows;
    Pb__AutoexpungeFolder folders[PLAN_FOLDERS_MAX];
    Pb__AutoexpungeFolder *list[PLAN_FOLDERS_MAX];
    Pb__ReadAutoexpungePlanResult answer;
};

static enum err plan_next_find(struct plan_page *p, const struct autoexpunge_folder *f, Pb__AutoexpungeFolder *io)
{
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    TRY(message_walk_open(&walk, p->account.store, p->account.id, f->id, NULL, 1));
    for (size_t rows = 0; rows < PLAN_ROWS_MAX; rows++, p->rows++) {
        uint32_t uid;
        struct message_row row;
        const enum err e = message_walk_next(&walk, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        const uint64_t due_ms = u64_max(autoexpunge_due_ms(f, row.save_s), p->account.now_ms);
        if (io->next_ms == 0 || due_ms < io->next_ms) {
            io->next_ms = due_ms;
            io->next_messages = 0;
        }
        io->next_messages += due_ms == io->next_ms;
    }
    return OK;
}

static enum err plan_folder_add(struct plan_page *p, const struct autoexpunge_folder *f)
{
    Pb__AutoexpungeFolder *described = &p->folders[p->answer.n_folders];
    p->list[p->answer.n_folders++] = described;
    pb__autoexpunge_folder__init(described);
    described->mailbox = (char *)(uintptr_t)f->path;
    described->scope = f->scope;
    described->age_ms = f->rule->age_ms;
    described->misnamed = f->misnamed;
    if (!autoexpunge_folder_expires(f)) {
        return OK;
    }
    return plan_next_find(p, f, described);
}

static enum err plan_page_fill(struct plan_page *p, uint32_t from, struct arena *arena)
{
    for (size_t n = 0;; n++) {
        struct autoexpunge_folder f;
        const enum err e = autoexpunge_folder_next(&p->account, from, arena, &f);
        if (e != OK) {
            return store_optional(e);
        }
        if (n == PLAN_MAILBOXES_MAX || p->answer.n_folders == PLAN_FOLDERS_MAX || p->rows >= PLAN_ROWS_MAX) {
            p->answer.next_mailbox = f.id;
            return OK;
        }
        if (f.rule != NULL) {
            TRY(plan_folder_add(p, &f));
        }
        from = f.id + 1;
    }
}

static enum err autoexpunge_plan_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                     struct buf *attach)
{
    const Pb__ReadAutoexpungePlan *req = (const Pb__ReadAutoexpungePlan *)request;
    const struct store s = method_store(rc);
    struct account_row row;
    (void)attach;
    if (req->rules == NULL) {
        return ERR_INVAL;
    }
    TRY(account_get_live(&s, (struct account_id){req->account}, &row));
    struct plan_page page = {.account = {&s, {req->account}, row.modseq, req->rules, rc->wall_ms},
                             .answer = PB__READ_AUTOEXPUNGE_PLAN_RESULT__INIT};
    page.answer.folders = page.list;
    TRY(plan_page_fill(&page, req->from_mailbox, rc->arena));
    return pb_pack(&page.answer.base, meta);
}

STORAGE_METHOD(autoexpunge_plan) = {
    .method = METHOD_AUTOEXPUNGE_PLAN,
    .run = autoexpunge_plan_run,
};

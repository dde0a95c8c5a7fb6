/* The copies of an outcome. Where each goes is planned first, so that the quota is checked for all of them before a
 * mailbox is made. */
#include "proto/mail/flags.h"
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/remote_op.h"
#include "storage/apply/account/special_folder.h"
#include "storage/apply/context/quota.h"
#include "storage/apply/delivery/outcome.h"
#include "storage/mailbox/dup_records.h"
#include "storage/mailbox/spelling.h"

#define CROSSING_DUP_RECORD_MS (3600 * UINT64_C(1000))

/* A mailbox that gets a copy. */
struct copy_target {
    struct op_mailbox *mailbox; /* NULL until it is made */
    struct slice name;          /* of one that is to be made, with INBOX in its one spelling */
    uint32_t special_use;       /* the same */
    struct slice key;           /* the same: the name in a form that all its spellings share */
    uint32_t rights;            /* the copy has only the flags that these may set */

    struct special_folder special; /* of a copy by use; else its use is SPECIAL_USE_NONE */
};

struct copies_plan {
    struct op_context *ox;
    struct op_account *account;
    const Pb__Outcome *outcome;
    const struct guest *guest; /* whose script it is; NULL: the account's own */
    struct copy_target targets[OUTCOME_COPIES_MAX];
    size_t n_targets;
    size_t target_of[OUTCOME_COPIES_MAX]; /* for each of the outcome's copies */
    size_t nodes;                         /* of the folder tree, that are added at most */
};

/* --- room --- */

/* The outcome and the pending deliveries of one run are one delivery, but several entries. The one that fills the
 * mailbox leaves a duplicate record, by which the others pass. */
static bool crossing_key(const struct copies_plan *p, uint8_t out[OUTCOME_KEY_BYTES])
{
    memcpy(out, "crossing", 8);
    put_le64(out + 8, p->outcome->message);
    return p->ox->head.level >= LEVEL_QUOTA && p->outcome->message != 0 && quota_is_full(&p->account->row);
}

static enum err crossing_leave(const struct copies_plan *p)
{
    uint8_t key[OUTCOME_KEY_BYTES];
    const struct dup_record_row dup_record = {.expires_ms = p->ox->head.entry_ms + CROSSING_DUP_RECORD_MS, .count = 1};
    if (!crossing_key(p, key)) {
        return OK;
    }
    return dup_record_put(&p->ox->store, p->account->id, key, &dup_record);
}

static enum err check_room(const struct copies_plan *p, uint64_t copies, uint32_t body_bytes)
{
    uint8_t key[OUTCOME_KEY_BYTES];
    struct dup_record_row dup_record = {.count = 0};
    if (crossing_key(p, key)) {
        TRY(dup_record_get(&p->ox->store, p->account->id, key, p->ox->head.entry_ms, &dup_record));
    }
    if (copies == 0 || dup_record.count > 0) {
        return OK;
    }
    return quota_check_delivery(p->ox, p->account, copies, copies * body_bytes);
}

/* --- the plan --- */

/* Plans to make the mailbox. ERR_INVAL, ERR_LIMIT: that cannot be done. */
static enum err plan_new_mailbox(struct copies_plan *p, const char *given, uint32_t special_use,
                                 struct copy_target *out)
{
    struct folder_place place;
    struct slice name;
    TRY(op_name_spell(p->ox, p->account, slice_str(given), &name));
    TRY(name_split(name, &place.path));
    TRY(folder_place_find(p->ox, p->account, &place));
    size_t nodes = p->nodes + place.path.n - place.depth;
    TRY(folder_room(p->ox, p->account, nodes));
    TRY(name_canonical(p->ox->arena, name, &out->name));
    out->key = out->name;
    if (p->ox->head.level >= LEVEL_NAME_FORMS) {
        TRY(spelling_key(out->name, p->ox->arena, &out->key));
    }
    p->nodes = nodes;
    out->special_use = special_use;
    return OK;
}

/* The first copy that asks to make a mailbox of this name, or NULL. */
static const Pb__OutcomeCopy *copy_that_creates(const Pb__Outcome *o, const char *name)
{
    for (size_t i = 0; i < o->n_copies; i++) {
        if (o->copies[i]->create && strcmp(o->copies[i]->mailbox, name) == 0) {
            return o->copies[i];
        }
    }
    return NULL;
}

/* A guest gets no other mailbox in the place of the one that it has named. */
static enum err plan_shared_target(struct copies_plan *p, const char *name, struct copy_target *out)
{
    TRY(remote_op_guard_mail(p->ox, p->account));
    TRY(op_mailbox_named(p->ox, p->account, name, &out->mailbox));
    TRY(guest_rights(&p->ox->store, p->guest, out->mailbox->row.node, &out->rights));
    if ((out->rights & RIGHT_POST) == 0) {
        return ERR_PERM;
    }
    return OK;
}

static enum err plan_by_use(struct copies_plan *p, const Pb__OutcomeCopy *copy, struct copy_target *out)
{
    struct special_folder f;
    TRY(special_folder_find(p->ox, p->account, copy->special_use, copy->mailbox, &f));
    for (size_t i = 0; f.mailbox == NULL && i < p->n_targets; i++) {
        if (p->targets[i].mailbox == NULL && p->targets[i].special.use == f.use) { /* maybe under another name */
            *out = p->targets[i];
            return OK;
        }
    }
    if (f.mailbox == NULL) {
        TRY(plan_new_mailbox(p, f.name, f.use, out));
    }
    out->mailbox = f.mailbox;
    out->special = f;
    return OK;
}

static enum err plan_by_name(struct copies_plan *p, const char *name, struct copy_target *out)
{
    const Pb__OutcomeCopy *creator = copy_that_creates(p->outcome, name);
    enum err e = op_mailbox_named(p->ox, p->account, name, &out->mailbox);
    if (e == ERR_NOTFOUND && creator != NULL) {
        return plan_new_mailbox(p, name, creator->special_use, out);
    }
    return e;
}

/* The mailbox that the copy asks for, one that is to be made, or INBOX. */
static enum err plan_target(struct copies_plan *p, const Pb__OutcomeCopy *copy, struct copy_target *out)
{
    enum err e = ERR_NOTFOUND;
    if (copy->by_use) {
        e = plan_by_use(p, copy, out);
    }
    if (e == ERR_NOTFOUND) {
        e = plan_by_name(p, copy->mailbox, out);
    }
    if (e == OK || op_error_is_fatal(e)) {
        return e;
    }
    return store_required(op_mailbox(p->ox, p->account, p->account->row.inbox, &out->mailbox));
}

/* Lists a target unless it is listed already, and returns its position. */
static size_t plan_list_target(struct copies_plan *p, const struct copy_target *t)
{
    for (size_t i = 0; i < p->n_targets; i++) {
        if (p->targets[i].mailbox == t->mailbox && slice_eq(p->targets[i].key, t->key)) {
            return i;
        }
    }
    p->targets[p->n_targets] = *t;
    return p->n_targets++;
}

static enum err plan_copies(struct copies_plan *p, uint32_t body_bytes)
{
    for (size_t i = 0; i < p->outcome->n_copies; i++) {
        const Pb__OutcomeCopy *copy = p->outcome->copies[i];
        struct copy_target t = {.rights = RIGHTS_ALL};
        TRY(p->guest == NULL ? plan_target(p, copy, &t) : plan_shared_target(p, copy->mailbox, &t));
        if (t.mailbox != NULL) {
            TRY(op_uid_room(t.mailbox, 1));
        }
        p->target_of[i] = plan_list_target(p, &t);
    }
    return check_room(p, (uint64_t)p->n_targets + p->outcome->pending_copies, body_bytes);
}

enum err outcome_check_copies(struct op_context *ox, struct op_account *a, const Pb__Outcome *o, uint32_t body_bytes)
{
    struct copies_plan p = {.ox = ox, .account = a, .outcome = o};
    return plan_copies(&p, body_bytes);
}

/* --- messages --- */

/* Adds the keywords of a copy to n names, and returns their new number. */
static size_t copy_list_keywords(const Pb__OutcomeCopy *copy, struct slice *names, size_t n)
{
    for (size_t i = 0; i < copy->n_keywords && n < OUTCOME_KEYWORDS_MAX; i++) {
        names[n++] = slice_str(copy->keywords[i]);
    }
    return n;
}

/* The flags and keywords of all copies that go to a target. */
static enum err target_flags(const struct copies_plan *p, size_t target, struct flagset *out)
{
    struct slice names[OUTCOME_KEYWORDS_MAX];
    size_t n = 0;
    uint64_t flags = 0;
    for (size_t i = 0; i < p->outcome->n_copies; i++) {
        if (p->target_of[i] == target) {
            flags |= p->outcome->copies[i]->flags;
            n = copy_list_keywords(p->outcome->copies[i], names, n);
        }
    }
    flagset_init(out, flags & rights_flags(p->targets[target].rights));
    if ((p->targets[target].rights & RIGHT_WRITE) == 0) {
        return OK;
    }
    return op_keywords_add_some(p->ox, p->targets[target].mailbox, names, n, out, NULL);
}

static enum err target_store(struct copies_plan *p, size_t target, const struct message_row *row, uint32_t *out_uid)
{
    struct copy_target *t = &p->targets[target];
    struct flagset flags;
    if (t->special.use != SPECIAL_USE_NONE) {
        TRY(special_folder_open(p->ox, p->account, &t->special));
        t->mailbox = t->special.mailbox;
    } else if (t->mailbox == NULL) {
        TRY(folder_make_subscribed(p->ox, p->account, t->name, t->special_use, &t->mailbox));
    }
    TRY(target_flags(p, target, &flags));
    struct mailbox_work w = op_work(p->ox, t->mailbox);
    return message_add(&w, row, &flags, out_uid);
}

enum err outcome_store_copies(struct op_context *ox, struct op_mail *mail, struct op_account *a,
                              const struct guest *guest, const Pb__Outcome *o, Pb__DeliverStatus *status)
{
    struct copies_plan p = {.ox = ox, .account = a, .outcome = o, .guest = guest};
    struct message_row row = {.internal_s = op_wall_s(ox), .save_s = op_wall_s(ox), .size = op_mail_bytes(mail)};
    uint8_t emailid[16];
    TRY(plan_copies(&p, row.size));
    if (p.n_targets == 0) {
        return OK;
    }
    TRY(op_mail_email(ox, mail, a, &row.email, emailid));
    TRY(target_store(&p, 0, &row, &status->uid));
    status->mailbox = p.targets[0].mailbox->id;
    status->uidvalidity = p.targets[0].mailbox->row.uidvalidity;
    for (size_t i = 1; i < p.n_targets; i++) {
        uint32_t uid;
        TRY(email_ref_take(&ox->store, a->id, row.email));
        TRY(target_store(&p, i, &row, &uid));
    }
    return crossing_leave(&p);
}

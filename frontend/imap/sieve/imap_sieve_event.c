#include "frontend/imap/sieve/imap_sieve_event.h"

#include "frontend/imap/session/imap_flag.h"
#include "frontend/imap/sieve/imap_sieve.h"
#include "frontend/sieve_host/script_slot.h"
#include "frontend/sieve_host/script_store.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

struct event {
    struct imap_sieve run;
    const char *script;
    struct uidset uids;              /* of the messages for which it runs */
    const Pb__OpStoreResult *stored; /* of the cause FLAG, with */
    struct uidset stored_uids;       /* its changed_uids */
    bool logged;                     /* one line is enough for a command */
};

static void event_fini(struct event *ev)
{
    uidset_fini(&ev->uids);
    uidset_fini(&ev->stored_uids);
}

static void event_log_problem(struct event *ev, const char *problem)
{
    if (!ev->logged) {
        log_info("imap.sieve", "a Sieve script failed during an IMAP event", LOG_STR("user", ev->run.s->account.name),
                 LOG_STR("script", ev->script), LOG_STR("cause", ev->run.cause), LOG_STR("problem", problem),
                 LOG_STR("ip", conn_peer_ip(ev->run.s->conn)), LOG_U64("conn", conn_id(ev->run.s->conn)));
    }
    ev->logged = true;
}

static void event_message_done(void *user, uint32_t uid, const struct imap_outcome *outcome)
{
    (void)uid;
    if (outcome->problem != NULL) {
        event_log_problem(user, outcome->problem);
    }
}

/* A name that no script has means that nothing runs (RFC 6785, 2.3.1). */
static enum err event_run(struct event *ev)
{
    struct imap_sieve run = ev->run;
    struct sieve_script script;
    SCOPED(script_slot_end) struct script_slot slot = {.fiber = NULL};
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    if (run.s->cfg->scripts == NULL || !script_name_is_valid(slice_str(ev->script))) {
        return OK;
    }
    TRY(script_slot_begin(&slot, SCRIPT_POOL_IMAP, run.s->account.id));
    enum err e = script_store_load(run.s->cfg->backend, &run.s->account, ev->script, &arena, &script);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    run.scripts = &script;
    run.n_scripts = 1;
    run.done = event_message_done;
    run.user = ev;
    return imap_sieve_run(&run, &ev->uids);
}

/* listed: whether the event's UIDs could be made. */
static void event_fire(struct event *ev, enum err listed)
{
    enum err e = listed;
    if (e == OK) {
        e = event_run(ev);
    }
    if (e != OK) {
        event_log_problem(ev, err_text(e));
    }
}

void imap_sieve_event_appended(struct imap_session *s, const Pb__OpAppendResult *appended, uint32_t first_uid)
{
    const Pb__ScriptEvent *due = appended->event;
    if (due == NULL) {
        return;
    }
    SCOPED(event_fini) struct event ev = {.script = due->script};
    ev.run =
        (struct imap_sieve){.s = s, .mailbox = {appended->mailbox}, .mailbox_name = due->mailbox, .cause = "APPEND"};
    event_fire(&ev, uidset_add_range(&ev.uids, first_uid, appended->uid));
}

void imap_sieve_event_copied(struct imap_session *s, const struct imap_copied *copied)
{
    if (copied->script == NULL) {
        return;
    }
    SCOPED(event_fini) struct event ev = {.script = copied->script};
    ev.run = (struct imap_sieve){.s = s, .mailbox = copied->to, .mailbox_name = copied->to_name, .cause = "COPY"};
    event_fire(&ev, uidset_copy(&ev.uids, &copied->dest));
}

static uint64_t toggled_flags(const struct event *ev, uint32_t uid)
{
    return get_le64(ev->stored->event->toggled.data + (size_t)8 * uidset_rank(&ev->stored_uids, uid));
}

static enum err event_changed_flags(void *user, uint32_t uid, struct arena *arena, struct imap_flags *out)
{
    const struct event *ev = user;
    const Pb__OpStoreResult *r = ev->stored;
    if (!uidset_has(&ev->stored_uids, uid)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct imap_flags table = {.keywords = r->keywords, .n_keywords = r->n_keywords};
    return imap_flags_of(toggled_flags(ev, uid), r->event->toggled_more.data, table, arena, out);
}

/* A message that had the flags already has not changed. */
static enum err event_list_toggled(struct event *ev)
{
    const Pb__ScriptEvent *due = ev->stored->event;
    TRY(imap_get_uids(&ev->stored->changed_uids, &ev->stored_uids));
    if (due->toggled.len != (size_t)8 * uidset_count(&ev->stored_uids) ||
        due->toggled_more.len != IMAP_OVERFLOW_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (uint32_t uid = 0; (uid = uidset_next(&ev->stored_uids, uid)) != 0;) {
        if (toggled_flags(ev, uid) != 0) {
            TRY(uidset_add(&ev->uids, uid));
        }
    }
    return OK;
}

void imap_sieve_event_stored(struct imap_session *s, const Pb__OpStoreResult *stored)
{
    const Pb__ScriptEvent *due = stored->event;
    if (due == NULL) {
        return;
    }
    SCOPED(event_fini) struct event ev = {.script = due->script, .stored = stored};
    ev.run = (struct imap_sieve){.s = s, .mailbox = s->view->mailbox, .mailbox_name = due->mailbox, .cause = "FLAG"};
    ev.run.changed_flags = event_changed_flags;
    event_fire(&ev, event_list_toggled(&ev));
}

#include "frontend/imap/selected/imap_store.h"

#include "frontend/imap/selected/imap_sync.h"
#include "frontend/imap/session/imap_flag.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

struct store_args {
    struct imap_set set;
    Pb__OpStore__Mode mode;
    bool silent;
    struct imap_flags flags;
    uint64_t unchanged_since;
    bool has_unchanged_since;
};

/* store-modifier = "UNCHANGEDSINCE" SP mod-sequence-valzer (RFC 7162, 3.1.3) */
static bool store_parse_modifiers(struct imap_cursor *c, struct store_args *a)
{
    if (imap_take_close(c)) {
        return imap_parse_sp(c);
    }
    if (!imap_take_word(c, "UNCHANGEDSINCE")) {
        return imap_parse_fail(c, "Unknown STORE modifier");
    }
    a->has_unchanged_since = true;
    return imap_parse_sp(c) && imap_parse_number63(c, &a->unchanged_since) && imap_parse_close(c) && imap_parse_sp(c);
}

/* store-att-flags = (["+" / "-"] "FLAGS" [".SILENT"]) SP (flag-list / (flag *(SP flag))) */
static bool parse_name(struct imap_cursor *c, struct store_args *a)
{
    a->mode = PB__OP_STORE__MODE__REPLACE;
    if (imap_take(c, '+')) {
        a->mode = PB__OP_STORE__MODE__ADD;
    } else if (imap_take(c, '-')) {
        a->mode = PB__OP_STORE__MODE__REMOVE;
    }
    if (imap_take_word(c, "FLAGS.SILENT")) {
        a->silent = true;
        return true;
    }
    return imap_take_word(c, "FLAGS") || imap_parse_fail(c, "Expected FLAGS");
}

static bool store_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct store_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp_set(c, &a->set) || !imap_parse_sp(c)) {
        return false;
    }
    if (imap_take_open(c) && !store_parse_modifiers(c, a)) {
        return false;
    }
    cmd->condstore = a->has_unchanged_since;
    struct slice rest;
    return imap_value_enter(c, &rest) && parse_name(c, a) && imap_value_leave(c, rest) && imap_parse_sp(c) &&
           imap_parse_flags(c, &a->flags) && imap_parse_end(c);
}

/* With CONDSTORE both tell the MODSEQ. */
enum store_announce { STORE_ANNOUNCE_FLAGS, STORE_ANNOUNCE_NO_FLAGS };

/* "* 3 FETCH (UID 8 FLAGS (\Seen) MODSEQ (9))" */
static void announce_row(struct imap_session *s, const struct imap_command *cmd, enum store_announce what,
                         const struct imap_row *row)
{
    struct imap_out *o = &s->out;
    const char *space = "";
    imap_out_bytes(o, "* ", 2);
    imap_out_u64(o, row->seq);
    imap_out_bytes(o, " FETCH (", 8);
    if (cmd->uid || imap_enabled(s, IMAP_ENABLED_CONDSTORE | IMAP_ENABLED_REV2)) {
        imap_out_bytes(o, "UID ", 4);
        imap_out_u64(o, row->uid);
        space = " ";
    }
    if (what == STORE_ANNOUNCE_FLAGS) {
        imap_out_str(o, space);
        imap_out_bytes(o, "FLAGS ", 6);
        imap_out_flags(o, s->view, row->flags, row->overflow, row->recent);
        space = " ";
    }
    if (imap_enabled(s, IMAP_ENABLED_CONDSTORE)) {
        imap_out_str(o, space);
        imap_view_tell_modseq(s->view, row->modseq);
        imap_out_str(o, "MODSEQ (");
        imap_out_u64(o, row->modseq);
        imap_out_char(o, ')');
    }
    imap_out_bytes(o, ")\r\n", 3);
}

static void store_announce(struct imap_session *s, const struct imap_command *cmd, const struct imap_stored *st,
                           enum store_announce what)
{
    struct imap_view_walk walk = {0};
    struct imap_row row = {.uid = 0};
    if (what == STORE_ANNOUNCE_NO_FLAGS && !imap_enabled(s, IMAP_ENABLED_CONDSTORE)) {
        return;
    }
    for (size_t i = 0; i < st->n && s->out.err == OK; i++) {
        row.uid = uidset_next(&st->uids, row.uid);
        row.seq = imap_view_walk(s->view, &walk, (struct imap_uid){row.uid}).v;
        row.flags = st->flags[i];
        row.overflow = imap_stored_overflow(st, i);
        row.modseq = st->modseqs[i];
        row.recent = uidset_has(&s->view->recent, row.uid);
        if (row.seq != 0) {
            announce_row(s, cmd, what, &row);
        }
    }
}

struct store_totals {
    uint32_t stored;
    struct uidset failed; /* UNCHANGEDSINCE */
};

static void totals_fini(struct store_totals *t)
{
    uidset_fini(&t->failed);
}

/* unchanged_since: NULL for no condition. The UIDs that fail it are in st->failed. */
static enum err store_send(struct imap_session *s, const struct store_args *a, const struct uidset *chunk,
                           const uint64_t *unchanged_since, struct imap_stored *st)
{
    Pb__OpStore req = PB__OP_STORE__INIT;
    req.mode = a->mode;
    req.flags = a->flags.system;
    req.keywords = a->flags.keywords;
    req.n_keywords = a->flags.n_keywords;
    if (unchanged_since != NULL) {
        req.has_unchanged_since = true;
        req.unchanged_since = *unchanged_since;
    }
    return imap_store_chunk(s, &req, chunk, st);
}

/* Stores the flags and reports what each message has now. */
static enum err store_with_fetch(struct imap_session *s, const struct imap_command *cmd, const struct uidset *chunk,
                                 struct store_totals *totals)
{
    const struct store_args *a = cmd->args;
    SCOPED(imap_stored_fini) struct imap_stored st = {0};
    TRY(store_send(s, a, chunk, a->has_unchanged_since ? &a->unchanged_since : NULL, &st));
    totals->stored += (uint32_t)st.n;
    store_announce(s, cmd, &st, STORE_ANNOUNCE_FLAGS);
    return uidset_union(&totals->failed, &st.failed);
}

/* .SILENT: the client computes the new flags itself, which is wrong for a message that another session has changed
 * since the view. A condition on the view's MODSEQ finds these messages: they are stored again, and reported. */
static enum err store_silent(struct imap_session *s, const struct imap_command *cmd, const struct uidset *chunk,
                             struct store_totals *totals)
{
    const struct store_args *a = cmd->args;
    uint64_t known = s->view->modseq;
    if (a->has_unchanged_since) {
        known = u64_min(known, a->unchanged_since);
    }
    SCOPED(imap_stored_fini) struct imap_stored st = {0};
    TRY(store_send(s, a, chunk, &known, &st));
    totals->stored += (uint32_t)st.n;
    store_announce(s, cmd, &st, STORE_ANNOUNCE_NO_FLAGS);
    if (st.failed.n == 0) {
        return OK;
    }
    return store_with_fetch(s, cmd, &st.failed, totals);
}

static enum err store_all(struct imap_session *s, const struct imap_command *cmd, const struct uidset *uids,
                          struct store_totals *totals)
{
    const struct store_args *a = cmd->args;
    SCOPED_UIDSET(chunk);
    struct imap_chunks chunks = {.set = uids};
    bool more = true;
    while (s->out.err == OK) {
        TRY(imap_chunk_next(&chunks, OP_UIDS_MAX, &chunk, &more));
        if (!more) {
            break;
        }
        if (a->silent) {
            TRY(store_silent(s, cmd, &chunk, totals));
        } else {
            TRY(store_with_fetch(s, cmd, &chunk, totals));
        }
    }
    return OK;
}

/* "[MODIFIED 7,9]": UIDs or numbers, as the command had them. */
static enum err reply_modified(struct imap_session *s, struct imap_command *cmd, const struct uidset *failed)
{
    const char *text = NULL;
    SCOPED_UIDSET(seqs);
    if (cmd->uid) {
        TRY(uidset_copy(&seqs, failed));
    } else {
        TRY(imap_view_to_seqs(s->view, failed, &seqs));
    }
    TRY(imap_uids_text(&seqs, cmd->arena, &text));
    (void)imap_ok(cmd, arena_printf(cmd->arena, "MODIFIED %s", text), "Some messages had changed");
    return OK;
}

static enum err store_finish(struct imap_session *s, struct imap_command *cmd, const struct store_totals *totals,
                             uint32_t wanted)
{
    uint32_t failed = uidset_count(&totals->failed);
    s->dirty = s->dirty || totals->stored < wanted; /* others changed or expunged some; the hint may be on its way */
    if (failed > 0) {
        return reply_modified(s, cmd, &totals->failed);
    }
    /* RFC 2180, 4.2 suggests a NO, but Dovecot answers OK, and libraries raise an exception at a NO. UID STORE reports
     * the expunge itself. */
    if (totals->stored < wanted && !cmd->uid) {
        return imap_ok(cmd, "EXPUNGEISSUED", "Some of the messages no longer exist");
    }
    return OK;
}

static enum err store_run(struct imap_session *s, struct imap_command *cmd)
{
    struct store_args *a = cmd->args;
    SCOPED_UIDSET(uids);
    SCOPED(totals_fini) struct store_totals totals = {0};
    /* Storage leaves out the flags that a guest may not change, and then the client cannot compute the result. */
    a->silent = a->silent && (~s->view->rights & (RIGHT_SEEN | RIGHT_WRITE | RIGHT_MARK_DELETED)) == 0;
    TRY(imap_resolve(s, cmd, &a->set, &uids));
    /* Otherwise store_silent would take this session's earlier changes for those of others. */
    if (a->silent && imap_view_own_has_any(s->view, &uids)) {
        TRY(imap_sync(s, cmd->uid));
    }
    if (s->ended) {
        return OK;
    }
    TRY(store_all(s, cmd, &uids, &totals));
    return store_finish(s, cmd, &totals, uidset_count(&uids));
}

IMAP_CMD(store) = {
    .name = "STORE",
    .capability = "CONDSTORE",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_NO_EXPUNGE | IMAP_CMD_WRITE,
    .limits = IMAP_LIMITS_KEYWORDS,
    .parse = store_parse,
    .run = store_run,
};

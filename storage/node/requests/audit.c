#include "storage/node/requests/audit.h"

#include <inttypes.h>
#include <pthread.h>
#include <pwd.h>
#include <stdio.h>

#include "proto/base/bytes.h"
#include "proto/base/log.h"
#include "proto/base/log_out.h"
#include "proto/base/mem.h"
#include "proto/message/utf8.h"
#include "proto/rpc/method.h"
#include "proto/schema/audit.pb-c.h"
#include "storage/apply/audit_prefix.h"
#include "proto/base/scope.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/cluster.h"
#include "storage/node/cluster/node_table.h"

#define WORDS_TAG ((2047 << 3) | 2) /* Audited.audit, length-delimited */
#define WORDS_ARENA_BYTES (4 * 1024 * 1024)
#define CHANGES_MAX 1000
#define CLAIM_BYTES 64 /* short, so that a line always has room for the change */
#define NAME_BYTES 320 /* these two: so that a stored line fits into a row */
#define STATE_BYTES 1024
#define RECENT_IDS 256
#define FIELDS_MAX 16
#define LINE_BYTES 600 /* about as much as a line has besides its change */

/* Requests that have their lines: ctl repeats one whose answer it has missed. */
struct recent {
    struct u128 ids[RECENT_IDS];
    size_t n; /* since the start */
};

struct audit {
    const struct cluster *cluster;
    pthread_mutex_t lock;
    struct recent done;
    struct recent unsure;
    size_t promised_bytes; /* atomic: of the log's memory, to the requests under way */
};

/* The lines that a request will get. */
struct pending {
    struct audit *audit;
    struct arena arena;
    Pb__Audit *words;    /* NULL: it came without */
    struct buf prefixed; /* the request with its prefix */
    size_t promised_bytes;
    char user[CLAIM_BYTES]; /* the name of the peer's uid */
};

struct line {
    struct log_field fields[FIELDS_MAX];
    size_t n;
};

enum err audit_new(const struct cluster *c, struct audit **out)
{
    struct audit *a = mem_zalloc(sizeof(*a));
    TRY_ALLOC(a);
    a->cluster = c;
    (void)pthread_mutex_init(&a->lock, NULL);
    *out = a;
    return OK;
}

void audit_free(struct audit *a)
{
    if (a != NULL) {
        (void)pthread_mutex_destroy(&a->lock);
        mem_free(a);
    }
}

/* --- lines --- */

static bool is_first(struct audit *a, struct recent *recent, const struct u128 *id)
{
    bool first = true;
    (void)pthread_mutex_lock(&a->lock);
    for (size_t i = 0; i < RECENT_IDS && i < recent->n && first; i++) {
        first = !u128_eq(&recent->ids[i], id);
    }
    if (first) {
        recent->ids[recent->n++ % RECENT_IDS] = *id;
    }
    (void)pthread_mutex_unlock(&a->lock);
    return first;
}

static void line_add(struct line *l, struct log_field field)
{
    l->fields[l->n++] = field;
}

static void line_add_known(struct line *l, const char *key, const char *text)
{
    if (text[0] != '\0') {
        line_add(l, LOG_STR(key, text));
    }
}

static void line_add_claim(struct line *l, const char *key, const char *text)
{
    line_add(l, LOG_SLICE(key, slice_sub(slice_str(text), 0, CLAIM_BYTES)));
}

static void line_add_peer(struct line *l, const struct rpc_peer *peer, const char *user)
{
    if (peer->has_uid) {
        line_add(l, LOG_U64("peer_uid", peer->uid));
    }
    line_add_known(l, "peer_user", user);
    line_add_known(l, "peer_address", peer->address);
    line_add_known(l, "peer_certificate", peer->subject);
}

static void line_write(const struct line *l, enum err status)
{
    if (status == OK) {
        log_write(LOG_LEVEL_INFO, "audit.done", "an operator's command was carried out", l->fields, l->n);
    } else {
        log_write(LOG_LEVEL_WARN, "audit.unsure",
                  "an operator's command ended with an unknown result; it may have been carried out", l->fields, l->n);
    }
}

/* Each line is a copy of `common` with one change behind it. */
static void changes_write(struct line common, const Pb__Audit *words, enum err status)
{
    line_add_claim(&common, "claimed_login", words->login);
    line_add_claim(&common, "claimed_host", words->host);
    if (words->client[0] != '\0') {
        line_add_claim(&common, "claimed_client", words->client);
    }
    line_add_claim(&common, "verb", words->verb);
    if (words->n_changes == 0 && status == OK) {
        log_write(LOG_LEVEL_INFO, "audit.step", "an operator's command performed an additional write", common.fields,
                  common.n);
    }
    for (size_t i = 0; i < words->n_changes; i++) {
        struct line l = common;
        line_add(&l, LOG_STR("subject", words->changes[i]->subject));
        line_add(&l, LOG_STR("before", words->changes[i]->before));
        line_add(&l, LOG_STR("after", words->changes[i]->after));
        line_write(&l, status);
    }
}

/* A minor step gets an audit line only if it names a change. */
static bool is_minor_step(unsigned method)
{
    return !method_is_write(method) || method_has(method, METHOD_TRAIT_MINOR);
}

static void lines_write(const struct pending *p, const struct rpc_request *r, enum err status)
{
    struct line l = {.n = 0};
    char id[33];
    if (r->head.method == METHOD_AUDIT_ADD && p->words != NULL) { /* the read before it has had these words */
        return;
    }
    u128_hex(&r->head.request_id, id);
    line_add(&l, LOG_STR("request", id));
    line_add(&l, LOG_STR("method", method_info(r->head.method)->name));
    line_add(&l, LOG_U64("shard", r->head.shard.v));
    line_add(&l, LOG_U64("account", r->head.account.v));
    line_add_peer(&l, r->peer, p->user);
    if (p->words == NULL) {
        line_write(&l, status);
    } else if (p->words->n_changes > 0 || !is_minor_step(r->head.method)) {
        changes_write(l, p->words, status);
    }
}

/* --- prefixes --- */

/* The text lies in the arena, unless it is empty. */
static void text_cut(char *text, size_t bytes_max)
{
    enum utf8_stop stop;
    if (strnlen(text, bytes_max + 1) > bytes_max) {
        const size_t whole = utf8_valid_bytes(slice_make(text, bytes_max), &stop);
        text[stop == UTF8_INVALID ? bytes_max : whole] = '\0';
    }
}

static void words_cut(Pb__Audit *words)
{
    text_cut(words->verb, CLAIM_BYTES);
    text_cut(words->login, NAME_BYTES);
    text_cut(words->host, CLAIM_BYTES);
    text_cut(words->client, CLAIM_BYTES);
    for (size_t i = 0; i < words->n_changes; i++) {
        text_cut(words->changes[i]->subject, NAME_BYTES);
        text_cut(words->changes[i]->before, STATE_BYTES);
        text_cut(words->changes[i]->after, STATE_BYTES);
    }
}

/* A copy, since the log has the words as they came. A write without words is stored by its method. */
static enum err words_to_store(struct pending *p, const struct rpc_request *r, struct slice packed, Pb__Audit **out)
{
    ProtobufCMessage *message;
    TRY(pb_unpack(&pb__audit__descriptor, packed, &p->arena, &message));
    Pb__Audit *words = (Pb__Audit *)(void *)message;
    if (p->words == NULL) {
        Pb__AuditChange change = PB__AUDIT_CHANGE__INIT;
        change.subject = arena_printf(&p->arena, "shard %u account %" PRIu64, r->head.shard.v, r->head.account.v);
        change.after = arena_printf(&p->arena, "method=%s", method_info(r->head.method)->name);
        Pb__AuditChange *only = arena_dup(&p->arena, &change, sizeof(change));
        words->changes = arena_dup(&p->arena, &only, sizeof(only));
        words->n_changes = 1;
        if (change.subject == NULL || change.after == NULL || only == NULL || words->changes == NULL) {
            return ERR_NOMEM;
        }
    }
    words_cut(words);
    *out = words;
    return OK;
}

/* Returns whether the write's log entry carries the audit line in front of the operation. */
static bool gets_prefix(const struct pending *p, unsigned method)
{
    if (!method_info(method)->write || method_has(method, METHOD_TRAIT_NO_PREFIX) ||
        node_table_level(p->audit->cluster->table) < LEVEL_AUDIT) {
        return false;
    }
    return p->words != NULL ? p->words->n_changes > 0 : !is_minor_step(method);
}

static const char *peer_name(const struct pending *p, const struct rpc_peer *peer)
{
    if (peer->subject[0] != '\0') {
        return peer->subject;
    }
    return p->user[0] != '\0' ? p->user : peer->address;
}

static enum err prefix_put(struct pending *p, struct rpc_request *r, struct slice packed_words)
{
    Pb__AuditPrefixed front = PB__AUDIT_PREFIXED__INIT;
    Pb__AuditPrefix prefix = PB__AUDIT_PREFIX__INIT;
    TRY(words_to_store(p, r, packed_words, &prefix.audit));
    prefix.peer = (char *)(uintptr_t)peer_name(p, r->peer);
    prefix.keep_bytes = p->audit->cluster->node->audit_bytes;
    front.prefix = &prefix;
    TRY(pb_pack(&front.base, &p->prefixed));
    TRY(buf_append_slice(&p->prefixed, r->meta));
    r->meta = buf_slice(&p->prefixed);
    return OK;
}

/* Only a node passes a prefix on. Without TLS nothing tells a node from another caller. */
static bool has_false_prefix(const struct rpc_request *r)
{
    struct slice request = r->meta;
    struct slice prefix;
    const bool of_node = !r->head.forward && (r->caller == RPC_CALLER_NODE || r->caller == RPC_CALLER_ANYBODY ||
                                              r->caller == RPC_CALLER_LOCAL);
    return !of_node && audit_prefix_split(&request, &prefix);
}

/* --- requests --- */

static void pending_free(struct pending *p)
{
    (void)__atomic_sub_fetch(&p->audit->promised_bytes, p->promised_bytes, __ATOMIC_RELAXED);
    arena_fini(&p->arena);
    buf_fini(&p->prefixed);
    mem_free(p);
}

/* A write may still be carried out when the leader that it was passed on to did not answer, or a leader stepped down.
 */
static bool result_is_unknown(const struct rpc_request *r, enum err status)
{
    return method_info(r->head.method)->write &&
           (status == ERR_TIMEOUT || status == ERR_CLOSED || status == ERR_UNAVAILABLE);
}

static void on_reply(void *user, const struct rpc_request *r, enum err status)
{
    struct pending *p = user;
    struct audit *a = p->audit;
    const struct u128 *id = &r->head.request_id;
    if ((status == OK && is_first(a, &a->done, id)) || (result_is_unknown(r, status) && is_first(a, &a->unsure, id))) {
        lines_write(p, r, status);
    }
    pending_free(p);
}

/* Only root and the node's own user can open the socket, and their names are in local files: this does not wait. */
static void user_find(const struct rpc_peer *peer, char out[CLAIM_BYTES])
{
    struct passwd entry;
    struct passwd *found = NULL;
    char texts[2048];
    if (peer->has_uid && getpwuid_r(peer->uid, &entry, texts, sizeof(texts), &found) == 0 && found != NULL) {
        snprintf(out, CLAIM_BYTES, "%s", found->pw_name);
    }
}

static bool has_words(struct slice meta)
{
    struct reader in = reader_make(meta);
    return reader_varint(&in) == WORDS_TAG;
}

/* An import makes lines faster than a slow reader takes them, so a write of several changes waits for room in the log
 * (ctl tries again). A single change does not: a log that stands still must not keep a stolen account open. */
static enum err room_promise(struct pending *p, size_t words_bytes)
{
    if (p->words->n_changes <= 1) {
        return OK;
    }
    p->promised_bytes = p->words->n_changes * LINE_BYTES + words_bytes;
    if (__atomic_add_fetch(&p->audit->promised_bytes, p->promised_bytes, __ATOMIC_RELAXED) > log_out_room()) {
        return ERR_OVERLOAD;
    }
    return OK;
}

static enum err words_take(struct pending *p, struct rpc_request *r, struct slice *out_packed)
{
    ProtobufCMessage *message;
    struct reader in = reader_make(r->meta);
    (void)reader_varint(&in);
    struct slice packed = reader_bytes(&in, reader_varint(&in));
    if (in.failed || pb_unpack(&pb__audit__descriptor, packed, &p->arena, &message) != OK) {
        return ERR_INVAL;
    }
    p->words = (Pb__Audit *)(void *)message;
    *out_packed = packed;
    if (p->words->n_changes > CHANGES_MAX) {
        return ERR_INVAL;
    }
    r->meta = slice_sub(r->meta, r->meta.n - reader_left(&in), r->meta.n);
    return room_promise(p, packed.n);
}

static enum err request_prepare(struct pending *p, struct rpc_request *r)
{
    struct slice packed = slice_str("");
    if (has_words(r->meta)) {
        TRY(words_take(p, r, &packed));
    }
    if (has_false_prefix(r)) {
        return ERR_PERM;
    }
    user_find(r->peer, p->user);
    if (!gets_prefix(p, r->head.method)) {
        return OK;
    }
    return prefix_put(p, r, packed);
}

/* The API notes how its jobs stand every few seconds. What they change has lines of its own. */
static bool is_job_note(const struct rpc_request *r)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, 4 * SETTING_BYTES_MAX);
    if (r->head.method != METHOD_SETTING_SET || pb_unpack(&pb__op_setting_set__descriptor, r->meta, &arena, &m) != OK) {
        return false;
    }
    const Pb__Setting *setting = ((const Pb__OpSettingSet *)(const void *)m)->setting;
    return setting != NULL && setting_kind_has(setting->kind, SETTING_UNAUDITED);
}

/* Only ctl and a node that joins ask for their requests to be passed on. A node that passes one on takes that wish off,
 * and so does callers_allow for a frontend. A node of an older release passes the words on, and leaves the line to this
 * one. A waiting node repeats its claim until it is let in, and that is nobody's command. */
static bool is_audited(const struct rpc_request *r)
{
    if (r->peer == NULL || (r->caller == RPC_CALLER_FRONTEND && !r->head.forward) ||
        r->head.method == METHOD_NODE_CLAIM) {
        return false;
    }
    bool of_operator = r->head.forward || r->caller == RPC_CALLER_OPERATOR || r->caller == RPC_CALLER_API;
    return has_words(r->meta) || (of_operator && method_info(r->head.method)->write && !is_job_note(r));
}

enum err audit_take(struct audit *a, struct rpc_request *r)
{
    if (has_false_prefix(r)) {
        return ERR_PERM;
    }
    if (!is_audited(r)) {
        return OK;
    }
    struct pending *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    p->audit = a;
    arena_init(&p->arena, WORDS_ARENA_BYTES);
    buf_init(&p->prefixed, RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES - r->attach.n);
    enum err e = request_prepare(p, r);
    if (e != OK) {
        pending_free(p);
        return e;
    }
    r->on_reply = on_reply;
    r->on_reply_user = p;
    return OK;
}

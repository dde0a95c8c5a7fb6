/* The parameters that select queued mail. A value that cannot be read is refused, since a filter that is left out
 * selects more. */
#include <stdlib.h>

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define SITE_DIGITS 16

const char *verb_queue_state_name(Pb__QueueItem__State state)
{
    static const char *const names[VERB_QUEUE_STATES] = {"unknown", "ready",   "waiting",   "sending", "held",
                                                         "notice",  "handoff", "scheduled", "quota"};
    return names[(unsigned)state < VERB_QUEUE_STATES ? state : 0];
}

enum err verb_queue_id_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (text[0] == '\0' || text[0] == '-') {
        return verb_misuse(v, p->name, CODED("queue.bad_id", "the value must be a message id"));
    }
    if (mail_address_has_at(slice_str(text))) {
        return verb_refuse(
            v, p->name,
            CODED("queue.address_as_id", "to select mail by address, put --from or --to before the address"));
    }
    return OK;
}

/* A domain may have "@" before it. */
enum err verb_queue_from_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    const char *bare = text + mail_address_is_whole_domain(text);
    if (mail_address_has_at(slice_str(bare))) {
        return verb_type_check(v, &(struct verb_param){p->name, PARAM_ADDRESS, PARAM_STRICT}, text, out);
    }
    return verb_type_check(v, &(struct verb_param){p->name, PARAM_DOMAIN, PARAM_STRICT}, bare, out);
}

enum err verb_queue_to_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!mail_address_has_at(slice_str(text)) || mail_address_is_whole_domain(text)) {
        return verb_refuse(v, p->name,
                           CODED("queue.bad_to", "--to must be an address; to select a whole domain, use --domain"));
    }
    return OK;
}

enum err verb_queue_site_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_site)
{
    if (strlen(text) == SITE_DIGITS && strspn(text, HEX_DIGITS_LOWER) == SITE_DIGITS) {
        *out_site = strtoull(text, NULL, 16);
    } else if (text[0] != '\0') {
        *out_site = queue_site_of(slice_str(text));
    }
    if (*out_site == 0) {
        return verb_refuse(
            v, p->name,
            CODED("queue.bad_site",
                  "--site must be the name of a destination (a smarthost or a set of MX hosts), or its number "
                  "as `queue show` prints it"));
    }
    return OK;
}

enum err verb_queue_state_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_state)
{
    for (Pb__QueueItem__State state = PB__QUEUE_ITEM__STATE__READY; state < VERB_QUEUE_STATES; state++) {
        if (slice_ieq_str(slice_str(text), verb_queue_state_name(state))) {
            *out_state = state;
            return OK;
        }
    }
    return verb_refuse(
        v, p->name,
        CODED("queue.bad_state",
              "--state must be `ready`, `waiting`, `sending`, `held`, `notice`, `handoff`, `scheduled` or `quota`"));
}

enum err verb_queue_reason_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    enum utf8_stop stop;
    const size_t bytes = utf8_valid_bytes(slice_str(text), &stop);
    (void)out;
    if (stop != UTF8_END || bytes == 0 || text[0] == '-' || bytes > QUEUE_REPLY_BYTES_MAX || !verb_printable(text)) {
        return verb_refuse(v, p->name,
                           CODED("queue.bad_reason", "--reason must be one line of up to 500 bytes of UTF-8"));
    }
    return OK;
}

const struct verb_param verb_queue_filter_params[] = {
    VERB_QUEUE_FILTER_PARAMS,
    {NULL},
};

static char *text_or_empty(const struct verb *v, const char *name)
{
    if (!verb_given(v, name)) {
        return (char *)(uintptr_t)protobuf_c_empty_string;
    }
    return verb_texts(v, name).list[0];
}

/* The earlier time counts. */
static void time_take(const struct verb *v, const char *name, Pb__QueueFilter *f)
{
    const uint64_t ms = u64_max(verb_number(v, name), 1); /* 0 would mean any time */
    if (verb_given(v, name) && (f->accepted_before_ms == 0 || ms < f->accepted_before_ms)) {
        f->accepted_before_ms = ms;
    }
}

/* Our domains as the directory spells them, and other domains as DNS does. */
static enum err domains_spell(struct verb *v, Pb__QueueFilter *f)
{
    const char *from = f->from;
    const char *domain = f->domain;
    if (from[0] != '\0' && strpbrk(from, "@<") == NULL) {
        enum err e = verb_domain_find(v, f->from, &from);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    if (domain[0] != '\0') {
        TRY(verb_domain_new(v, f->domain, &domain));
    }
    if (domain[0] == '\0' && f->domain[0] != '\0') { /* IDNA drops invisible characters */
        return ERR_INVAL;
    }
    f->from = (char *)(uintptr_t)from;
    f->domain = (char *)(uintptr_t)domain;
    return OK;
}

enum err verb_queue_filter(struct verb *v, Pb__QueueFilter *out)
{
    pb__queue_filter__init(out);
    out->id = text_or_empty(v, "id");
    out->from = text_or_empty(v, "from");
    out->from += mail_address_is_whole_domain(out->from);
    out->to = text_or_empty(v, "to");
    out->domain = text_or_empty(v, "domain");
    out->site = verb_number(v, "site");
    out->state = (Pb__QueueItem__State)verb_number(v, "state");
    if (verb_given(v, "kind")) {
        TRY(verb_require(v, FEATURE_OUTGOING_SPAM)); /* An older node would ignore the filter, and select all mail. */
        out->kinds = (uint32_t)verb_number(v, "kind");
    }
    if (verb_given(v, "journal")) {
        TRY(verb_require(v, FEATURE_JOURNAL));
        out->journal = "*";
    }
    time_take(v, "older", out);
    time_take(v, "accepted_before", out);
    TRY(verb_queue_scope(v, &out->scope));
    if (out->scope != NULL && out->scope->account != 0) {
        out->scope->n_domains = 0; /* only the trace can be narrowed to one user */
    }
    if (verb_given(v, "tenant")) {
        TRY(verb_queue_tenant_scope(v, &out->senders));
        out->senders->with_forwards = verb_require(v, FEATURE_HELD_FORWARDS) != ERR_UNSUPPORTED;
    }
    return domains_spell(v, out);
}

bool verb_queue_filter_is_empty(const Pb__QueueFilter *f)
{
    Pb__QueueFilter rest = *f;
    rest.scope = NULL;
    return pb__queue_filter__get_packed_size(&rest) == 0;
}

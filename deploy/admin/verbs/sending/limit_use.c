#include "deploy/admin/verbs/sending/limit_use.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/mail/queue_forward.h"
#include "proto/message/mail_address.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/mailbox/pb.h"

#define LAYERS_MAX 3

const struct verb_cell verb_limit_cells[] = {
    {"scope", CELL_TEXT,
     "What the limit applies to: `each` for a single user, or `total` for all users of the domain or cluster "
     "together."},
    {"limit", CELL_TEXT, "Name of the sending limit, such as `messages_hour` or `recipients_day`."},
    {"used", CELL_NUMBER,
     "Amount that currently counts against the sending limit, such as the number of messages sent."},
    {"max", CELL_NUMBER,
     "Value of the sending limit. 0 means unlimited. Has no value if the frontends' configuration determines the "
     "limit."},
    {"set_by", CELL_TEXT,
     "Where the sending limit is set: the user's address, the domain, `*` for the cluster, or the name of a "
     "configuration key."},
    {NULL},
};

/* The cluster, the domain or the user. */
struct layer {
    const char *name;
    Pb__SendLimits limits;
    const Pb__ReadSendCountsResult *counts;
};

struct layers {
    struct layer list[LAYERS_MAX]; /* from the cluster down to the subject */
    size_t n;
};

/* user: NULL for a domain and the cluster. */
static enum err layer_load(struct verb *v, const char *name, const Pb__ResolvedTarget *user, struct layer *layer)
{
    Pb__ReadSendCounts req = PB__READ_SEND_COUNTS__INIT;
    const Pb__ReadSendCountsResult *reply = NULL;
    Pb__Setting *setting;
    struct shard_id shard = {0};
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_LIMITS, name, &setting));
    layer->name = name;
    if (setting != NULL) {
        layer->limits = *setting->limits;
    }
    if (user != NULL) {
        shard.v = user->shard;
        req.account = user->account;
    } else {
        req.domain = (char *)(uintptr_t)name;
    }
    req.now_ms = clock_wall_ms(clock_system());
    TRY(verb_call(v, shard, (struct account_id){req.account}, rpc_send_counts(&req, &reply)));
    layer->counts = reply;
    return OK;
}

static enum err layers_load(struct verb *v, const struct verb_setting_owner *subject, struct layers *all)
{
    TRY(layer_load(v, LIMIT_CLUSTER, NULL, &all->list[all->n++]));
    if (subject->domain != NULL) {
        TRY(layer_load(v, subject->domain, NULL, &all->list[all->n++]));
    }
    if (subject->user != NULL) {
        TRY(layer_load(v, subject->name, subject->user, &all->list[all->n++]));
    }
    return OK;
}

static const uint32_t *value_of(Pb__LimitValues *values, enum limit_kind kind)
{
    if (values == NULL || *limit_value(values, kind) == NULL) {
        return NULL;
    }
    return &(*limit_value(values, kind))->value;
}

/* The lowest layer that has a limit counts. */
static struct verb_limit_row each_row(const struct layers *all, enum limit_kind kind)
{
    struct verb_limit_row row = {.scope = "each", .kind = kind, .set_by = verb_limit_names[kind].key};
    for (size_t i = 0; i < all->n; i++) {
        const uint32_t *max = value_of(all->list[i].limits.each, kind);
        if (max != NULL) {
            row.max = max;
            row.set_by = all->list[i].name;
        }
    }
    if (all->n == LAYERS_MAX) {
        row.used = limit_number(all->list[LAYERS_MAX - 1].counts->used, kind);
    }
    return row;
}

static void total_rows_add(const struct layer *layer, struct verb_limit_use *use)
{
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const uint32_t *max = value_of(layer->limits.total, kind);
        if (max != NULL && *max != 0) {
            use->rows[use->n_rows++] =
                (struct verb_limit_row){"total", kind, limit_number(layer->counts->used, kind), max, layer->name};
        }
    }
}

enum err verb_limit_use_read(struct verb *v, const struct verb_setting_owner *subject, struct verb_limit_use *out)
{
    struct layers all = {.n = 0};
    TRY(layers_load(v, subject, &all));
    *out = (struct verb_limit_use){.held = ""};
    if (subject->user != NULL) {
        out->held = all.list[all.n - 1].counts->held;
        out->held_phrase = phrase_of_stored(pb_slice(all.list[all.n - 1].counts->held_phrase), out->held);
    }
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const struct verb_limit_row row = each_row(&all, kind);
        /* Where outgoing mail is not scanned, scripts get the same rows as from a release without this limit. */
        if (kind != LIMIT_SPAM_HOUR || row.max != NULL || (row.used != NULL && *row.used != 0)) {
            out->rows[out->n_rows++] = row;
        }
    }
    for (size_t i = all.n; i > 0; i--) {
        bool own; /* a total tells what others send */
        TRY(verb_in_scope(v, all.list[i - 1].name, &own));
        if (own) {
            total_rows_add(&all.list[i - 1], out);
        }
    }
    return OK;
}

enum err verb_limit_defaults(struct verb *v, uint64_t out[LIMIT_KINDS])
{
    SCOPED(config_fini) struct config config = {0};
    TRY(verb_config(v, &config));
    out[LIMIT_MESSAGES_HOUR] = config.limits_messages_hour;
    out[LIMIT_MESSAGES_DAY] = config.limits_messages_day;
    out[LIMIT_RECIPIENTS_HOUR] = config.limits_recipients_hour;
    out[LIMIT_RECIPIENTS_DAY] = config.limits_recipients_day;
    out[LIMIT_FAILED_PERCENT] = config.limits_failed_percent;
    out[LIMIT_SPAM_HOUR] = config.limits_spam_hour;
    return OK;
}

enum err verb_tenant_hold_reason(struct verb *v, uint64_t tenant, const char **out)
{
    Pb__Setting *setting = NULL;
    char name[24];
    snprintf(name, sizeof(name), "%" PRIu64, tenant);
    if (tenant != 0 && verb_require(v, FEATURE_TENANT_HOLD) != ERR_UNSUPPORTED) {
        TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_TENANT_HOLD, name, &setting));
    }
    if (setting == NULL) {
        *out = "";
    } else if (verb_has_role(v, ROLE_TENANT) && setting->tenant_hold->reason[0] != '\0') {
        *out = setting->tenant_hold->reason;
    } else { /* A reseller's domains belong to different customers. */
        *out = QUEUE_TENANT_HOLD_REASON;
    }
    return OK;
}

const char *verb_limit_used_text(const struct verb_limit_row *row, char out[16])
{
    if (row->used == NULL) {
        return "-";
    }
    snprintf(out, 16, "%u", *row->used);
    return out;
}

const char *verb_limit_max_text(const struct verb_limit_row *row, char out[16])
{
    if (row->max == NULL) {
        return "default";
    }
    if (*row->max == 0) {
        return "none";
    }
    snprintf(out, 16, "%u", *row->max);
    return out;
}

static struct verb_value number_or_none(const char *cell, const uint32_t *number, const char *shown)
{
    if (number == NULL) {
        return (struct verb_value){cell, .none = true, .shown = shown};
    }
    return (struct verb_value){cell, .number = *number, .shown = shown};
}

void verb_limit_use_give(struct verb *v, const struct verb_limit_use *use)
{
    VERB_FIELDS(
        v, {"held", .text = use->held, .phrase = use->held_phrase, .hidden = use->held[0] == '\0' ? FORM_TABLE : 0});
    verb_list(v, "limits");
    for (const struct verb_limit_row *r = use->rows; r < use->rows + use->n_rows; r++) {
        char max[16];
        VERB_ROW(v, {"scope", .text = r->scope}, {"limit", .text = verb_limit_names[r->kind].field},
                 number_or_none("used", r->used, NULL), number_or_none("max", r->max, verb_limit_max_text(r, max)),
                 {"set_by", .text = r->set_by});
    }
}

#include "deploy/program/verbs/sending/limit_use.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/base/clock.h"
#include "proto/schema/queue_admin.pb-c.h"

#define LAYERS_MAX 3
#define ROW_FORMAT "%-5s  %-15s  %10s  %10s  "

/* The cluster, the domain or the user. */
struct layer {
    const char *name;
    Pb__SendLimits limits;
    const Pb__ReadSendCountsResult *counts;
};

struct showing {
    struct verb *verb;
    bool padded;                     /* the rows are printed in the columns of ROW_FORMAT */
    struct layer layers[LAYERS_MAX]; /* from the cluster down to the subject */
    size_t n_layers;
    const Pb__ReadSendCountsResult *user; /* NULL when the subject is none */
};

struct row {
    const char *scope;
    enum limit_kind kind;
    const uint32_t *used; /* NULL: not counted */
    const uint32_t *most; /* NULL: as the frontends are configured */
    const char *set_by;
};

/* user: NULL for a domain and the cluster. */
static enum err layer_load(struct verb *v, const char *name, const Pb__ResolvedTarget *user, struct showing *s)
{
    struct layer *layer = &s->layers[s->n_layers++];
    Pb__ReadSendCounts req = PB__READ_SEND_COUNTS__INIT;
    ProtobufCMessage *reply = NULL;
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
    TRY(verb_call(v, shard, (struct account_id){req.account}, METHOD_SEND_COUNTS, &req.base, &reply));
    layer->counts = (const Pb__ReadSendCountsResult *)(const void *)reply;
    return OK;
}

static enum err layers_load(struct verb *v, const struct verb_limit_subject *subject, struct showing *s)
{
    TRY(layer_load(v, LIMIT_CLUSTER, NULL, s));
    if (subject->domain != NULL) {
        TRY(layer_load(v, subject->domain, NULL, s));
    }
    if (subject->user != NULL) {
        TRY(layer_load(v, subject->name, subject->user, s));
        s->user = s->layers[LAYERS_MAX - 1].counts;
    }
    return OK;
}

static const char *number_text(const uint32_t *number, const char *absent, char out[16])
{
    if (number == NULL) {
        return absent;
    }
    snprintf(out, 16, "%u", *number);
    return out;
}

static struct ctl_cell number_cell(const char *name, const uint32_t *number, const char *shown)
{
    if (number == NULL) {
        return (struct ctl_cell){CTL_NUMBER(name, 0), .none = true, .shown = shown};
    }
    return (struct ctl_cell){CTL_NUMBER(name, *number), .shown = shown};
}

static void row_print(struct showing *s, const struct row *r)
{
    const char *name = verb_limit_names[r->kind].field;
    char texts[2][16];
    const char *used = number_text(r->used, "-", texts[0]);
    const char *most = r->most != NULL && *r->most == 0 ? "none" : number_text(r->most, "default", texts[1]);
    if (s->padded) {
        printf(ROW_FORMAT, r->scope, name, used, most);
        ctl_text(r->set_by);
        putchar('\n');
        return;
    }
    CTL_ROW(s->verb, {CTL_TEXT("scope", r->scope)}, {CTL_TEXT("limit", name)}, number_cell("used", r->used, used),
            number_cell("max", r->most, most), {CTL_TEXT("set_by", r->set_by)});
}

static const uint32_t *value_of(Pb__LimitValues *values, enum limit_kind kind)
{
    if (values == NULL || *limit_value(values, kind) == NULL) {
        return NULL;
    }
    return &(*limit_value(values, kind))->value;
}

static void each_row(struct showing *s, enum limit_kind kind)
{
    char key[64];
    snprintf(key, sizeof(key), "limits.user_%s", verb_limit_names[kind].field);
    struct row r = {.scope = "each", .kind = kind, .set_by = key};
    for (size_t i = 0; i < s->n_layers; i++) {
        const uint32_t *most = value_of(s->layers[i].limits.each, kind);
        if (most != NULL) {
            r.most = most;
            r.set_by = s->layers[i].name;
        }
    }
    if (s->user != NULL) {
        r.used = limit_number(s->user->used, kind);
    }
    row_print(s, &r);
}

static void total_rows(struct showing *s, const struct layer *layer)
{
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const uint32_t *most = value_of(layer->limits.total, kind);
        if (most != NULL && *most != 0) {
            row_print(s, &(struct row){"total", kind, limit_number(layer->counts->used, kind), most, layer->name});
        }
    }
}

static void rows_print(struct showing *s)
{
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        each_row(s, kind);
    }
    for (size_t i = s->n_layers; i > 0; i--) {
        total_rows(s, &s->layers[i - 1]);
    }
}

static const char *held_why(const struct showing *s)
{
    if (s->user == NULL) {
        return "";
    }
    return s->user->held;
}

enum err verb_limit_print(struct verb *v, const struct verb_limit_subject *subject)
{
    struct showing s = {.verb = v};
    TRY(layers_load(v, subject, &s));
    const char *held = held_why(&s);
    CTL_FIELDS(v, {CTL_TEXT("held", held), .only = CTL_LINES | CTL_JSON},
               {CTL_TEXT("held", held), .only = CTL_TABLE, .optional = true});
    ctl_out_list(v, "limits");
    rows_print(&s);
    ctl_out_end(v);
    return OK;
}

enum err verb_limit_print_padded(struct verb *v, const struct verb_limit_subject *subject)
{
    struct showing s = {.verb = v, .padded = true};
    TRY(layers_load(v, subject, &s));
    printf(ROW_FORMAT "SET BY\n", "SCOPE", "LIMIT", "USED", "MAX");
    rows_print(&s);
    if (held_why(&s)[0] != '\0') {
        fputs("the account is held: ", stdout);
        ctl_text(held_why(&s));
        putchar('\n');
    }
    return OK;
}

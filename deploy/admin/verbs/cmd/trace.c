#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/sending/trace.h"
#include "proto/base/minmax.h"
#include "proto/mail/trace_id.h"
#include "proto/message/mail_address.h"

static enum err subject_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (text[0] == '-') {
        return verb_misuse(v, p->name, CODED("trace.dash", "the id or address must not begin with a dash"));
    }
    return verb_type_check(v, p, text, out);
}

/* A customer may search for any name, since storage gives only the events of its scope. */
static const struct verb_param trace_params[] = {
    {"subject", PARAM_WORD, PARAM_OPTIONAL_SUBJECT | PARAM_UNSCOPED,
     "ID of the message to trace, or the address of a sender or recipient.", .label = "ID|ADDRESS",
     .check = subject_check},
    {"from", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED,
     "Show only mail from this address, or from this domain and its subdomains, in the envelope or in the From field.",
     .label = "ADDRESS|DOMAIN", .check = verb_queue_from_check},
    {"to", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED, "Show only mail to this address or domain.",
     .label = "ADDRESS|DOMAIN", .check = verb_queue_from_check},
    {"message_id", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, "Show only mail whose Message-ID field has this value.",
     .label = "TEXT"},
    {"since", PARAM_TIME, PARAM_OPTION, "Show only events at or after this time.", .label = "TIME"},
    {"until", PARAM_TIME, PARAM_OPTION, "Show only events up to this time.", .label = "TIME"},
    {"plain", PARAM_FLAG, PARAM_OPTION,
     "Describe each event in the message's history as a plain sentence. JSON output always includes these sentences.",
     .summary = "Has no effect in the API, where each event always includes its `sentence`."},
    VERB_PAGE_PARAMS,
    {NULL},
};

/* An address stays as it is. A domain loses its "@", and gets the spelling of DNS. */
static enum err side_take(struct verb *v, const char *param, char **out)
{
    const char *name = verb_text_or(v, param, "");
    name += mail_address_is_whole_domain(name);
    if (name[0] != '\0' && !mail_address_has_at(slice_str(name))) {
        TRY(verb_domain_new(v, name, &name));
    }
    *out = (char *)(uintptr_t)name;
    return OK;
}

static enum err filter_take(struct verb *v, Pb__ReadTrace *req)
{
    char *subject = (char *)(uintptr_t)verb_text_or(v, "subject", "");
    if (mail_address_has_at(slice_str(subject))) {
        req->address = subject;
    } else {
        req->id = subject;
    }
    req->since_ms = verb_number(v, "since");
    if (verb_given(v, "until")) {
        req->until_ms = u64_max(verb_number(v, "until"), 1); /* 0 would mean any time */
    }
    req->message_id = arena_slice_str(&v->arena, trace_id_bare(slice_str(verb_text_or(v, "message_id", ""))));
    TRY_ALLOC(req->message_id);
    TRY(side_take(v, "from", &req->from));
    TRY(side_take(v, "to", &req->to));
    return verb_queue_scope(v, &req->scope);
}

static enum err trace_run(struct verb *v)
{
    Pb__ReadTrace req = PB__READ_TRACE__INIT;
    const bool paged = verb_page_limit(v) != SIZE_MAX || verb_given(v, "after");
    const bool filtered = v->n_args > (size_t)verb_given(v, "subject") + verb_given(v, "plain");
    size_t n;
    if (!paged && !filtered && !verb_given(v, "subject")) {
        return verb_misuse(v, "subject", CODED("trace.nothing_given", "specify a message id, an address or a filter"));
    }
    if (paged || filtered) { /* an older node would skip what it does not know */
        TRY(verb_require(v, FEATURE_TRACE));
    }
    TRY(filter_take(v, &req));
    if (paged) {
        return verb_trace_page(v, &req);
    }
    TRY(verb_trace_all(v, &req, &n));
    if (n == 0 && !v->incomplete) {
        return verb_missing(
            v, ERR_NOTFOUND, verb_subject(v),
            PHRASE("trace.no_mail",
                   "the history has no such mail; the delivery history is limited in age by relay.history and "
                   "in size by relay.history_size, so look for older mail in the mail log"));
    }
    return OK;
}

VERB(trace) = {
    .name = "trace",
    .group = GROUP_RUNNING,
    .help = "show what happened to a message, or to all mail from and to an address; with --limit, the newest events "
            "come first",
    .params = trace_params,
    .rows = verb_trace_cells,
    .forms = FORM_TABLE | FORM_JSON,
    .run = trace_run,
    .route = "GET /v1/trace",
    .role = ROLE_USER,
    .traits = VERB_PARTIAL,
    .summary = "show what happened to a message, or to all mail from and to an address; the newest events come first",
};

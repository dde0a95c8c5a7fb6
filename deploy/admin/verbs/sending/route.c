#include "deploy/admin/verbs/sending/route.h"

#include "frontend/route/route_rule.h"

static enum err option_append(struct buf *out, const char *option, char *const *values, size_t n)
{
    if (n == 0 || values[0][0] == '\0') {
        return OK;
    }
    TRY(buf_printf(out, " %s %s", option, values[0]));
    for (size_t i = 1; i < n; i++) {
        TRY(buf_printf(out, ",%s", values[i]));
    }
    return OK;
}

static enum err number_append(struct buf *out, const char *before, uint32_t number)
{
    if (number == 0) {
        return OK;
    }
    return buf_printf(out, "%s%u", before, number);
}

static enum err server_describe(const void *of, struct buf *out)
{
    const Pb__Smarthost *s = of;
    if (s->implicit_tls) {
        TRY(buf_append_str(out, "smtps://"));
    }
    TRY(buf_printf(out, strchr(s->host, ':') != NULL ? "[%s]" : "%s", s->host));
    return number_append(out, ":", s->port);
}

static enum err smarthosts_describe(const void *of, struct buf *out)
{
    const Pb__Route *r = of;
    for (size_t i = 0; i < r->n_smarthosts; i++) {
        TRY(buf_append_str(out, i > 0 ? "," : ""));
        TRY(server_describe(r->smarthosts[i], out));
    }
    return OK;
}

static enum err way_append(struct buf *out, const Pb__Route *r)
{
    if (r->direct) {
        TRY(buf_append_str(out, " --direct"));
    }
    if (r->n_smarthosts == 0) {
        return OK;
    }
    TRY(buf_append_str(out, " --smarthost "));
    TRY(smarthosts_describe(r, out));
    TRY(option_append(out, "--tls", &r->smarthosts[0]->tls, 1));
    return option_append(out, "--user", &r->smarthosts[0]->user, 1);
}

static enum err kinds_append(struct buf *out, uint32_t kinds)
{
    const char *names[QUEUE_KINDS_MAX];
    const size_t n = queue_kinds_names(kinds, names);
    return option_append(out, "--kind", (char *const *)(uintptr_t)names, n);
}

static enum err sources_describe(const void *of, struct buf *out)
{
    const Pb__Route *r = of;
    for (size_t i = 0; i < r->n_sources; i++) {
        const char *helo = route_source_helo(r, i);
        TRY(buf_printf(out, "%s%s%s%s", i > 0 ? "," : "", r->sources[i], helo[0] != '\0' ? "=" : "", helo));
    }
    return OK;
}

static enum err route_describe(const void *of, struct buf *out)
{
    const Pb__Route *r = of;
    if (r == NULL) {
        return OK;
    }
    TRY(option_append(out, "--from", r->from, r->n_from));
    TRY(option_append(out, "--to", r->to, r->n_to));
    TRY(option_append(out, "--site", r->site, r->n_site));
    TRY(kinds_append(out, r->kinds));
    TRY(way_append(out, r));
    TRY(buf_append_str(out, r->n_sources > 0 ? " --source " : ""));
    TRY(sources_describe(r, out));
    TRY(option_append(out, "--helo", &r->helo, 1));
    TRY(option_append(out, "--dkim", &r->dkim, 1));
    TRY(number_append(out, " --connections ", r->connections_max));
    return number_append(out, " --messages-minute ", r->messages_minute);
}

const char *verb_route_options(struct verb *v, const Pb__Route *route)
{
    return verb_text_of(&v->arena, route_describe, route);
}

const char *verb_route_server(struct verb *v, const Pb__Smarthost *smarthost)
{
    return verb_text_of(&v->arena, server_describe, smarthost);
}

const char *verb_route_smarthosts(struct verb *v, const Pb__Route *route)
{
    return verb_text_of(&v->arena, smarthosts_describe, route);
}

const char *verb_route_sources(struct verb *v, const Pb__Route *route)
{
    return verb_text_of(&v->arena, sources_describe, route);
}

enum err verb_kinds_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    uint32_t kinds;
    if (queue_kinds_parse(slice_str(text), &kinds) != OK) {
        return verb_refuse(v, p->name, CODED("route.bad_kind", "each entry of --kind must be " QUEUE_KIND_WORDS));
    }
    *out = kinds;
    return OK;
}

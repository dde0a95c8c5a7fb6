#include <stdio.h>

#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_out.h"
#include "deploy/program/ctl_setting.h"

struct listing {
    bool json;
    size_t n;
};

/* --- as the options of `route add` --- */

static void print_option(const char *option, char *const *values, size_t n)
{
    if (n == 0 || values[0][0] == '\0') {
        return;
    }
    printf(" %s ", option);
    for (size_t i = 0; i < n; i++) {
        if (i > 0) {
            putchar(',');
        }
        ctl_text(values[i]);
    }
}

static void print_smarthost(const Pb__Smarthost *s)
{
    if (s->implicit_tls) {
        printf("smtps://");
    }
    if (strchr(s->host, ':') != NULL) {
        putchar('[');
        ctl_text(s->host);
        putchar(']');
    } else {
        ctl_text(s->host);
    }
    if (s->port != 0) {
        printf(":%u", s->port);
    }
}

static void print_way(const Pb__Route *r)
{
    if (r->direct) {
        printf(" --direct");
    }
    if (r->n_smarthosts == 0) {
        return;
    }
    printf(" --smarthost ");
    for (size_t i = 0; i < r->n_smarthosts; i++) {
        if (i > 0) {
            putchar(',');
        }
        print_smarthost(r->smarthosts[i]);
    }
    print_option("--tls", &r->smarthosts[0]->tls, 1);
    print_option("--user", &r->smarthosts[0]->user, 1);
}

static void print_line(const char *name, const Pb__Route *r)
{
    ctl_text(name);
    print_option("--from", r->from, r->n_from);
    print_option("--to", r->to, r->n_to);
    print_option("--site", r->site, r->n_site);
    print_way(r);
    print_option("--source", r->sources, r->n_sources);
    print_option("--helo", &r->helo, 1);
    if (r->connections_max > 0) {
        printf(" --connections %u", r->connections_max);
    }
    if (r->messages_minute > 0) {
        printf(" --messages-minute %u", r->messages_minute);
    }
    putchar('\n');
}

/* --- as JSON --- */

static void json_strings(const char *name, char *const *values, size_t n)
{
    printf(",\"%s\":[", name);
    for (size_t i = 0; i < n; i++) {
        if (i > 0) {
            putchar(',');
        }
        ctl_json_string(values[i]);
    }
    putchar(']');
}

static void json_smarthosts(const Pb__Route *r)
{
    printf(",\"smarthosts\":[");
    for (size_t i = 0; i < r->n_smarthosts; i++) {
        const Pb__Smarthost *s = r->smarthosts[i];
        if (i > 0) {
            putchar(',');
        }
        printf("{\"server\":\"");
        print_smarthost(s); /* `route add` takes no host that JSON would have to escape */
        putchar('"');
        ctl_json_field("tls", s->tls);
        ctl_json_field("user", s->user);
        putchar('}');
    }
    putchar(']');
}

static void json_route(const char *name, const Pb__Route *r)
{
    printf("{\"name\":");
    ctl_json_string(name);
    json_strings("from", r->from, r->n_from);
    json_strings("to", r->to, r->n_to);
    json_strings("site", r->site, r->n_site);
    json_smarthosts(r);
    json_strings("sources", r->sources, r->n_sources);
    ctl_json_field("helo", r->helo);
    printf(",\"direct\":%s,\"connections\":%u,\"messages_minute\":%u}", ctl_json_bool(r->direct), r->connections_max,
           r->messages_minute);
}

static enum err list_route(struct ctl *c, const Pb__Setting *setting, void *user)
{
    struct listing *l = user;
    (void)c;
    ctl_json_next(l->json, l->n++);
    if (l->json) {
        json_route(setting->name, setting->route);
    } else {
        print_line(setting->name, setting->route);
    }
    return OK;
}

static int route_list_run(struct ctl *c, int argc, char **argv)
{
    struct listing l = {.json = ctl_out_form(c) == CTL_JSON};
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = ctl_setting_list(c, PB__SETTING_KIND__SETTING_ROUTE, list_route, &l);
    if (e != OK) {
        return ctl_setting_fail("route", "list", e);
    }
    ctl_json_end(l.json, l.n);
    return 0;
}

CTL_CMD(route_list) = {
    .name = "route list",
    .args = "[--json]",
    .help = "list the routes in the order in which they are looked at, without passwords",
    .run = route_list_run,
};

#include <stdio.h>

#include "deploy/program/ctl_dkim.h"
#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_out.h"
#include "proto/base/clock.h"

struct listing {
    bool json;
    int64_t now_s;
    size_t n;
};

static void print_json(const char *domain, const Pb__DkimKey *key, int64_t now_s)
{
    fputs("{\"domain\":", stdout);
    ctl_json_string(domain);
    ctl_json_field("selector", key->selector);
    ctl_json_field("algorithm", dkim_key_type(key));
    ctl_json_field("state", dkim_state_name(dkim_state_of(key, now_s)));
    printf(",\"sign_from\":%lld,\"sign_until\":%lld,\"publish_until\":%lld}", (long long)key->sign_from_s,
           (long long)key->sign_until_s, (long long)key->publish_until_s);
}

static void print_ring(struct listing *l, const char *domain, const Pb__DkimKeys *ring)
{
    for (size_t i = 0; i < ring->n_keys; i++) {
        ctl_json_next(l->json, l->n++);
        if (l->json) {
            print_json(domain, ring->keys[i], l->now_s);
        } else {
            ctl_dkim_print_key(domain, ring->keys[i], l->now_s);
        }
    }
}

static enum err print_setting(struct ctl *c, const Pb__Setting *setting, void *user)
{
    (void)c;
    print_ring(user, setting->name, setting->dkim);
    return OK;
}

static int dkim_list_run(struct ctl *c, int argc, char **argv)
{
    struct listing l = {.json = ctl_out_form(c) == CTL_JSON, .now_s = (int64_t)(clock_wall_ms(clock_system()) / 1000)};
    if (argc > 1) {
        return CTL_USAGE;
    }
    if (argc == 1) {
        struct ctl_dkim d;
        if (!ctl_dkim_open(c, "dkim list", argv[0], &d)) {
            return 1;
        }
        print_ring(&l, d.stored, &d.ring);
    } else {
        enum err e = ctl_setting_list(c, PB__SETTING_KIND__SETTING_DKIM, print_setting, &l);
        if (e != OK) {
            return ctl_setting_fail("dkim list", "", e);
        }
    }
    ctl_json_end(l.json, l.n);
    return 0;
}

CTL_CMD(dkim_list) = {
    .name = "dkim list",
    .args = "[DOMAIN] [--json]",
    .help = "list DKIM keys with their states",
    .run = dkim_list_run,
};

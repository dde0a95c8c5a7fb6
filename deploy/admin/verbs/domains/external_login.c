#include "deploy/admin/verbs/domains/external_login.h"

#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/external/external_url.h"
#include "frontend/net/tls_client.h"
#include "frontend/route/smarthost.h"
#include "proto/base/scope.h"

#define AUTHORITIES_BYTES_MAX (24 * 1024)
#define REASON_BYTES_MAX 4096

/* --- parameters --- */

enum err verb_external_url_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_number)
{
    struct external_url url;
    char option[64];
    *out_number = 0;
    if (external_url_parse(text, &url) != OK) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("value.https_url option", "%s must be a URL with https://, or with http:// and a loopback address"),
            verb_option_name(p->name, option));
    }
    return OK;
}

enum err verb_external_secret_read(struct verb *v, const char *param, char **io)
{
    SCOPED_BUF(why, REASON_BYTES_MAX);
    SCOPED(buf_wipe) struct buf file;
    buf_init(&file, PASSWORD_FILE_BYTES_MAX);
    if (!verb_given(v, param)) {
        return OK;
    }
    TRY(verb_fail_coded(v, verb_read(v, param, &file, &why), "input.unreadable", &why));
    TRY(verb_fail_coded(v, password_file_trim(verb_input_label(v, param), &file, &why), "input.bad_password", &why));
    *io = arena_slice_str(&v->arena, buf_slice(&file));
    TRY_ALLOC(*io);
    return OK;
}

enum err verb_external_authorities_read(struct verb *v, ProtobufCBinaryData *io)
{
    struct tls_client *client;
    SCOPED_BUF(why, REASON_BYTES_MAX);
    SCOPED_BUF(pem, AUTHORITIES_BYTES_MAX);
    if (!verb_given(v, "ca_file")) {
        return OK;
    }
    TRY(verb_fail_coded(v, verb_read(v, "ca_file", &pem, &why), "input.unreadable", &why));
    TRY(verb_fail_coded(v, tls_client_new_trusting(buf_slice(&pem), &client, &why), "input.bad_authorities", &why));
    tls_client_free(client);
    *io = (ProtobufCBinaryData){pem.len, arena_dup(&v->arena, buf_slice(&pem).p, pem.len)};
    TRY_ALLOC(io->data);
    return OK;
}

/* --- the domains of issuers --- */

struct verb_issuer_domain {
    struct verb_issuer_domain *next;
    char *domain, *name, *url;
};

static enum err issuer_domain_keep(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct verb_issuer_domains *all = user;
    struct verb_issuer_domain *d = arena_zalloc(&all->arena, sizeof(*d));
    (void)v;
    TRY_ALLOC(d);
    d->domain = arena_strdup(&all->arena, setting->name);
    d->name = arena_strdup(&all->arena, setting->domain_issuer->name);
    d->url = arena_strdup(&all->arena, setting->domain_issuer->url);
    if (d->domain == NULL || d->name == NULL || d->url == NULL) {
        return ERR_NOMEM;
    }
    if (all->last == NULL) {
        all->first = d;
    } else {
        all->last->next = d;
    }
    all->last = d;
    return OK;
}

enum err verb_issuer_domains_read(struct verb *v, struct verb_issuer_domains *io)
{
    arena_init(&io->arena, v->arena.limit_bytes);
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_DOMAIN_ISSUER, issuer_domain_keep, io);
}

void verb_issuer_domains_fini(struct verb_issuer_domains *all)
{
    arena_fini(&all->arena);
}

static bool names_issuer(const struct verb_issuer_domain *d, const Pb__Setting *issuer)
{
    return strcmp(d->name, issuer->name) == 0 && strcmp(d->url, issuer->issuer->url) == 0;
}

enum err verb_issuer_domains_of(struct verb *v, const struct verb_issuer_domains *all, const Pb__Setting *issuer,
                                struct verb_set *out)
{
    size_t n = 0;
    for (const struct verb_issuer_domain *d = all->first; d != NULL; d = d->next) {
        n += names_issuer(d, issuer);
    }
    *out = (struct verb_set){.list = arena_calloc(&v->arena, n + 1, sizeof(char *))};
    TRY_ALLOC(out->list);
    for (const struct verb_issuer_domain *d = all->first; d != NULL; d = d->next) {
        if (names_issuer(d, issuer)) {
            out->list[out->n++] = d->domain;
        }
    }
    return OK;
}

/* ERR_NOTFOUND: the domain has got another issuer meanwhile, or has none. */
static enum err domain_issuer_remove(struct verb *v, Pb__OpSettingSet *op, void *name)
{
    (void)v;
    if (op->setting->domain_issuer == NULL || strcmp(op->setting->domain_issuer->name, name) != 0) {
        return ERR_NOTFOUND;
    }
    op->remove = true;
    return OK;
}

enum err verb_issuer_domains_drop(struct verb *v, const struct verb_issuer_domains *all, const char *name,
                                  const struct verb_set *keep)
{
    for (const struct verb_issuer_domain *d = all->first; d != NULL; d = d->next) {
        if (strcmp(d->name, name) != 0 || verb_set_has(keep, d->domain)) {
            continue;
        }
        enum err e =
            verb_setting_change(v, PB__SETTING_KIND__SETTING_DOMAIN_ISSUER, d->domain, domain_issuer_remove, d->name);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    return OK;
}

/* --- as options --- */

struct described_issuer {
    const Pb__Issuer *issuer;
    const struct verb_set *domains;
};

static enum err issuer_describe(const void *of, struct buf *out)
{
    const struct described_issuer *d = of;
    TRY(buf_printf(out, "--issuer %s --audience %s", d->issuer->url, d->issuer->audience));
    for (size_t i = 0; i < d->domains->n; i++) {
        TRY(buf_printf(out, "%s%s", i == 0 ? " --domains " : ",", d->domains->list[i]));
    }
    TRY(buf_printf(out, " --claim %s", d->issuer->claim));
    if (d->issuer->allow_unverified_email) {
        TRY(buf_append_str(out, " --allow-unverified-email"));
    }
    if (d->issuer->jwks[0] != '\0') {
        TRY(buf_printf(out, " --jwks %s", d->issuer->jwks));
    }
    if (d->issuer->introspect[0] != '\0') {
        TRY(buf_printf(out, " --introspect %s --client %s", d->issuer->introspect, d->issuer->client));
    }
    return OK;
}

const char *verb_issuer_options(struct verb *v, const Pb__Issuer *issuer, const struct verb_set *domains)
{
    return verb_text_of(&v->arena, issuer_describe, &(struct described_issuer){issuer, domains});
}

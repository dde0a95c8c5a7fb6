#include "frontend/autoconfig/autoconfig.h"

#include "frontend/backend/settings.h"
#include "frontend/http/http_xml.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define ARENA_BYTES (256 * 1024)
#define BODY_BYTES_MAX (16 * 1024)
#define VALUE_BYTES_MAX 1024
#define XML_TYPE "text/xml; charset=utf-8"
#define JSON_TYPE "application/json; charset=utf-8"
#define OUTLOOK_PATH "/autodiscover/autodiscover.xml"

/* The steps of an answer give ERR_NOTFOUND for a domain that is not ours, and ERR_INVAL for a bad name. */
struct visit {
    struct http_exchange *x;
    const struct autoconfig *owner;
    struct autoconfig_settings settings;
    struct arena *arena;
    struct buf *document;
};

/* --- the domain --- */

/* It asks the directory for postmaster, whoever has asked us. *out is spelled as in DNS. */
static enum err hosted_domain_find(struct visit *v, struct slice name, const char **out)
{
    struct slice ascii;
    const Pb__ReadResolveResult *found;
    TRY(domain_name_parse(v->arena, name, DOMAIN_DNS, &ascii));
    const char *postmaster = arena_printf(v->arena, "postmaster@%.*s", (int)ascii.n, (const char *)ascii.p);
    TRY_ALLOC(postmaster);
    TRY(backend_resolve(v->owner->backend, slice_str(postmaster), v->arena, &found));
    if (found->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
        return ERR_NOTFOUND;
    }
    *out = mail_address_domain(postmaster);
    return OK;
}

static enum err hosted_address_take(struct visit *v, struct slice text, const char **out_address,
                                    const char **out_domain)
{
    if (!mail_address_valid(text, MAIL_ADDRESS_HOSTED)) {
        return ERR_INVAL;
    }
    TRY(hosted_domain_find(v, mail_address_split(text).domain, out_domain));
    *out_address = arena_slice_str(v->arena, text);
    TRY_ALLOC(*out_address);
    return OK;
}

static bool host_is_in(const char *host, struct slice domain)
{
    struct slice rest = slice_str(host);
    while (rest.n > domain.n) {
        rest = slice_sub(rest, slice_find(rest, '.') + 1, rest.n);
    }
    return slice_ieq(rest, domain);
}

/* K-9 Mail and Thunderbird for Android ask at the domain of the MX host too, and do not say for which address. So a
 * domain of our own hosts counts as a hosted one. */
static enum err served_domain_find(struct visit *v, struct slice name, const char **out)
{
    bool own = host_is_in(v->settings.host, name);
    for (size_t i = 0; i < v->settings.n_mx; i++) {
        own = own || host_is_in(v->settings.mx[i], name);
    }
    enum err e = hosted_domain_find(v, name, out);
    if (e != ERR_NOTFOUND || !own || slice_find(name, '.') == name.n) {
        return e;
    }
    TRY(domain_name_parse(v->arena, name, DOMAIN_DNS, &name));
    *out = arena_slice_str(v->arena, name);
    return *out == NULL ? ERR_NOMEM : OK;
}

/* The domain that the request's host is, or in which it has one label more. */
static enum err host_domain_find(struct visit *v, const char **out)
{
    const struct slice host = http_request_host_name(&v->x->request);
    const bool may_be_domain = !slice_istarts_with(host, "autoconfig.");
    if (may_be_domain && hosted_domain_find(v, host, out) == OK) {
        return OK;
    }
    enum err e = served_domain_find(v, slice_sub(host, slice_find(host, '.') + 1, host.n), out);
    if (e == ERR_NOTFOUND && may_be_domain) {
        return served_domain_find(v, host, out);
    }
    return e;
}

/* The address in the query counts before the host, since Thunderbird also asks at the domain of the MX host. Without
 * one the address is "@domain". People type the link to Apple's profile, so a plus is taken for a plus. */
static enum err query_address_find(struct visit *v, const char **out_address, const char **out_domain)
{
    SCOPED_BUF(text, VALUE_BYTES_MAX);
    const enum err e = http_percent_decode(http_query_find(v->x->request.query, "emailaddress"), &text);
    if (e == ERR_LIMIT) {
        return ERR_INVAL;
    }
    TRY(e);
    if (text.len > 0) {
        return hosted_address_take(v, buf_slice(&text), out_address, out_domain);
    }
    TRY(host_domain_find(v, out_domain));
    *out_address = arena_printf(v->arena, "@%s", *out_domain);
    TRY_ALLOC(*out_address);
    return OK;
}

/* --- the documents --- */

static void provider_find(struct visit *v, const char *domain)
{
    const Pb__Brand *brand = settings_brand(v->owner->backend, domain, v->arena);
    v->settings.provider = brand != NULL ? brand->name : NULL;
}

static enum err mozilla_serve(struct visit *v)
{
    const char *address, *domain;
    TRY(query_address_find(v, &address, &domain));
    provider_find(v, domain);
    TRY(autoconfig_mozilla(&v->settings, domain, v->document));
    return http_respond(v->x, 200, XML_TYPE, buf_slice(v->document));
}

static enum err apple_serve(struct visit *v)
{
    const char *address, *domain;
    TRY(query_address_find(v, &address, &domain));
    provider_find(v, domain);
    TRY(autoconfig_apple(&v->settings, address, NULL, v->document));
    TRY(http_answer_field(v->x, "Content-Disposition", "attachment; filename=\"mail.mobileconfig\""));
    return http_respond(v->x, 200, AUTOCONFIG_APPLE_TYPE, buf_slice(v->document));
}

static enum err outlook_document(struct visit *v)
{
    const char *address, *domain;
    const struct slice request = buf_slice(&v->x->request.body);
    SCOPED_BUF(text, BODY_BYTES_MAX);
    if (http_xml_text(request, "AcceptableResponseSchema", &text) == OK && text.len > 0 &&
        memmem(buf_slice(&text).p, text.len, "/outlook/", strlen("/outlook/")) == NULL) {
        return autoconfig_outlook_error(601, "This server has IMAP, POP3 and SMTP only.", v->document);
    }
    buf_reset(&text);
    if (http_xml_text(request, "EMailAddress", &text) != OK) {
        return ERR_INVAL;
    }
    TRY(hosted_address_take(v, buf_slice(&text), &address, &domain));
    return autoconfig_outlook(&v->settings, address, v->document);
}

static enum err outlook_url(struct visit *v, const char **out)
{
    *out = arena_printf(v->arena, "https://%s" OUTLOOK_PATH, v->settings.host);
    TRY_ALLOC(*out);
    return OK;
}

/* Where a domain has no certificate for autodiscover, Outlook sends a GET without TLS, and follows its redirect. The
 * protocol has its errors in the document. */
static enum err outlook_serve(struct visit *v)
{
    const char *url;
    if (http_is_get(v->x) && !slice_ieq_str(http_request_host_name(&v->x->request), v->settings.host)) {
        TRY(outlook_url(v, &url));
        TRY(http_answer_field(v->x, "Location", url));
        return http_respond(v->x, 302, NULL, slice_str(""));
    }
    enum err e = outlook_document(v);
    if (e == ERR_INVAL) {
        buf_reset(v->document);
        e = autoconfig_outlook_error(600, "The request has no valid EMailAddress.", v->document);
    } else if (e == ERR_NOTFOUND) {
        e = autoconfig_outlook_error(500, "This server does not host the domain.", v->document);
    }
    TRY(e);
    return http_respond(v->x, 200, XML_TYPE, buf_slice(v->document));
}

/* Autodiscover v2 asks where a protocol is. */
static enum err outlook_probe_serve(struct visit *v)
{
    const char *url;
    if (!slice_ieq_str(http_query_find(v->x->request.query, "Protocol"), "AutodiscoverV1")) {
        return http_respond(v->x, 400, JSON_TYPE,
                            slice_str("{\"ErrorCode\":\"InvalidProtocol\","
                                      "\"ErrorMessage\":\"The only protocol is AutodiscoverV1.\"}\n"));
    }
    TRY(outlook_url(v, &url));
    TRY(buf_printf(v->document, "{\"Protocol\":\"AutodiscoverV1\",\"Url\":\"%s\"}\n", url));
    return http_respond(v->x, 200, JSON_TYPE, buf_slice(v->document));
}

static enum err sts_policy_serve(struct visit *v)
{
    const char *domain;
    const struct slice host = http_request_host_name(&v->x->request);
    if (v->settings.sts_policy == NULL || !slice_istarts_with(host, "mta-sts.")) {
        return ERR_NOTFOUND;
    }
    TRY(hosted_domain_find(v, slice_sub(host, strlen("mta-sts."), host.n), &domain));
    return http_respond_text(v->x, 200, v->settings.sts_policy);
}

/* --- the paths, in any case --- */

static const struct page {
    const char *path;
    enum err (*serve)(struct visit *v);
    bool is_prefix;
    bool takes_post;
} autoconfig_pages[] = {
    {"/mail/config-v1.1.xml", .serve = mozilla_serve},
    {"/.well-known/autoconfig/mail/config-v1.1.xml", .serve = mozilla_serve},
    {"/apple.mobileconfig", .serve = apple_serve},
    {OUTLOOK_PATH, outlook_serve, .takes_post = true},
    {"/autodiscover/autodiscover.json", .serve = outlook_probe_serve},
    {"/autodiscover/autodiscover.json/v1.0/", outlook_probe_serve, .is_prefix = true},
    {"/.well-known/mta-sts.txt", .serve = sts_policy_serve},
};

static const struct page *page_at(struct slice path)
{
    for (size_t i = 0; i < sizeof(autoconfig_pages) / sizeof(autoconfig_pages[0]); i++) {
        const struct page *page = &autoconfig_pages[i];
        if (slice_ieq_str(path, page->path) || (page->is_prefix && slice_istarts_with(path, page->path))) {
            return page;
        }
    }
    return NULL;
}

static enum err page_serve(struct http_exchange *x, const struct page *page)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_BUF(document, AUTOCONFIG_DOCUMENT_BYTES_MAX);
    struct visit v = {.x = x, .owner = conn_user(x->conn), .arena = &arena, .document = &document};
    if (v.owner->settings(v.owner->user, &arena, &v.settings) != OK) {
        return ERR_UNAVAILABLE;
    }
    if (page->serve != sts_policy_serve && !autoconfig_is_complete(&v.settings)) {
        return ERR_NOTFOUND;
    }
    return page->serve(&v);
}

static enum err autoconfig_serve(struct http_exchange *x)
{
    static const char *const methods[] = {"GET, HEAD", "GET, HEAD, POST"};
    const struct autoconfig *owner = conn_user(x->conn);
    const struct page *page = page_at(x->request.path);
    if (page == NULL) {
        return owner->other(owner->user, x);
    }
    if (!http_is_get(x) && !(page->takes_post && slice_eq_str(x->request.method, "POST"))) {
        TRY(http_answer_field(x, "Allow", methods[page->takes_post]));
        return http_respond_text(x, 405, "method not allowed\n");
    }
    const enum err e = page_serve(x, page);
    if (e == OK || x->status != 0) {
        return e;
    }
    if (e == ERR_NOTFOUND) {
        return http_respond_text(x, 404, "not found\n");
    }
    if (e == ERR_INVAL) {
        return http_respond_text(x, 400, "this is not a valid mail address or domain\n");
    }
    TRY(http_answer_field(x, "Retry-After", "10"));
    return http_respond_text(x, 503, "try again later\n");
}

/* Connections are not kept, since they count against their address's limit together with those for mail. */
const struct http_server autoconfig_server = {
    .proto = HTTP_SERVER_PROTO("http"),
    .serve = autoconfig_serve,
    .body_bytes_max = BODY_BYTES_MAX,
    .body_ms = HTTP_SERVER_HEAD_MS,
};

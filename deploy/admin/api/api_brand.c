#include "deploy/admin/api/api_brand.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/directory/brand.h"
#include "deploy/admin/verbs/tenants/brand_values.h"
#include "deploy/admin/verbs/tokens/rights.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"

#define CLUSTER_KEY "default"
#define NO_BRAND PHRASE("no_brand", "there is no such brand")
#define FRESH_MS 1000
#define PROBE_MS 2000 /* the console waits a little longer */
#define DIGEST_BYTES 17
#define ARENA_BYTES (4 * BRAND_LOGO_BYTES_MAX)

/* --- the verbs --- */

static const struct verb_cell look_cells[] = {
    {"key", CELL_TEXT, "Public identifier of the brand, with which the brand can be fetched without authentication."},
    {"name", CELL_TEXT, "Name of the mail service, as it is shown to users."},
    {"color", CELL_TEXT, "Colour of the brand, in the form #rrggbb."},
    {"help_url", CELL_TEXT, "URL of the page where users can get help."},
    {"webmail_url", CELL_TEXT, "URL of the webmail, where users can read their mail in a browser."},
    {"logo_digest", CELL_TEXT,
     "Digest of the brand's logo, which is part of the logo's URL. Has no value if the brand has no logo."},
    {NULL},
};

static const struct verb_param key_params[] = {
    {"key", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED,
     "Key of a tenant's brand, or `" CLUSTER_KEY "` for the cluster's brand."},
    {NULL},
};

static const struct verb_param logo_params[] = {
    {"key", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED,
     "Key of a tenant's brand, or `" CLUSTER_KEY "` for the cluster's brand."},
    {"digest", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "Digest of the logo, as returned in the brand's `logo_digest`."},
    {NULL},
};

/* Empty without a logo. */
static const char *logo_digest(const Pb__Brand *b, char out[DIGEST_BYTES])
{
    if (b->logo.len == 0) {
        return "";
    }
    snprintf(out, DIGEST_BYTES, "%016" PRIx64, hash_stable(b->logo.data, b->logo.len));
    return out;
}

static void look_give(struct verb *v, const Pb__Brand *b)
{
    char digest[DIGEST_BYTES];
    VERB_FIELDS(v, {"key", .text = b->key[0] != '\0' ? b->key : CLUSTER_KEY}, verb_text_value("name", b->name),
                verb_text_value("color", b->color), verb_text_value("help_url", b->help_url),
                verb_text_value("webmail_url", b->webmail_url), verb_text_value("logo_digest", logo_digest(b, digest)));
}

/* Fails soon if the directory does not answer, so that a page gets the cached answer in time. */
static enum err directory_probe(struct verb *v)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    req.kind = PB__SETTING_KIND__SETTING_LIMITS; /* nodes of every release know it */
    req.name = "*";
    return verb_exchange(
        v, &(struct verb_exchange){.call = rpc_settings(&req, NULL), .once = true, .timeout_ms = PROBE_MS});
}

/* A wrong key and a tenant that does not exist look alike. Keyed hashes are compared, so that the time tells nothing of
 * the key. */
static enum err brand_by_key(struct verb *v, const Pb__Brand **out)
{
    const struct slice key = slice_str(verb_text(v, "key"));
    const Pb__Brand *b;
    uint64_t tenant;
    TRY(directory_probe(v));
    if (slice_eq_str(key, CLUSTER_KEY)) {
        return verb_brand_of_tenant(v, 0, out);
    }
    if (slice_u64(slice_sub(key, 0, slice_find(key, '-')), &tenant) != OK) {
        return ERR_NOTFOUND;
    }
    TRY(verb_brand_of_tenant(v, tenant, &b));
    if (hash_table_key(key.p, key.n) != hash_table_key(b->key, strlen(b->key))) {
        return ERR_NOTFOUND;
    }
    *out = b;
    return OK;
}

static enum err public_brand_run(struct verb *v)
{
    const Pb__Brand *b;
    TRY(brand_by_key(v, &b));
    look_give(v, b);
    return OK;
}

static enum err logo_run(struct verb *v)
{
    char digest[DIGEST_BYTES];
    const Pb__Brand *b;
    TRY(brand_by_key(v, &b));
    if (strcmp(logo_digest(b, digest), verb_text(v, "digest")) != 0) {
        return ERR_NOTFOUND;
    }
    return verb_write(v, slice_make(b->logo.data, b->logo.len));
}

static enum err my_brand_run(struct verb *v)
{
    const Pb__Brand *b;
    TRY(verb_brand_of_tenant(v, verb_principal(v)->tenant_id, &b));
    look_give(v, b);
    return OK;
}

static const struct verb_def public_brand = {
    .name = "brand public",
    .help = "show a brand's public settings, which the sign-in page uses",
    .params = key_params,
    .fields = look_cells,
    .missing = NO_BRAND,
    .run = public_brand_run,
    .route = "GET /v1/brands/{key}",
    .role = ROLE_ANYONE,
};

static const struct verb_def logo = {
    .name = "brand logo",
    .help = "return a brand's logo, as PNG or JPEG",
    .params = logo_params,
    .missing = NO_BRAND,
    .run = logo_run,
    .route = "GET /v1/brands/{key}/logos/{digest}",
    .role = ROLE_ANYONE,
    .media_type = "image/*",
};

static const struct verb_def my_brand = {
    .name = "me brand",
    .help = "show the brand that applies to the caller",
    .fields = look_cells,
    .run = my_brand_run,
    .route = "GET /v1/me/brand",
    .role = ROLE_USER,
};

const struct verb_def *const api_brand_verbs[] = {&public_brand, &logo, &my_brand, NULL};

/* --- the cache --- */

bool api_brand_is_public(const struct api_route *route)
{
    return route != NULL && (route->def == &public_brand || route->def == &logo);
}

/* Other spellings of a path would let a stranger fill the cache. */
static bool is_cacheable(const struct http_request *r)
{
    return r->query.n == 0 && slice_find(r->path, '%') == r->path.n;
}

static bool answer_replace(struct api_answer *io, struct slice body)
{
    buf_reset(&io->body);
    if (buf_append_slice(&io->body, body) != OK) {
        return false;
    }
    io->status = 200;
    return true;
}

bool api_brand_recall(struct reply_cache *cache, const struct http_request *r, struct api_answer *out)
{
    struct slice body;
    SCOPED_ARENA(arena, ARENA_BYTES);
    return is_cacheable(r) && reply_cache_get(cache, r->path, &arena, &body) && answer_replace(out, body);
}

void api_brand_keep(struct reply_cache *cache, const struct http_request *r, struct api_answer *io)
{
    struct slice body;
    SCOPED_ARENA(arena, ARENA_BYTES);
    if (!is_cacheable(r)) {
        return;
    }
    if (io->status == 200) {
        reply_cache_put(cache, r->path, buf_slice(&io->body), FRESH_MS);
    } else if (io->status == 404) {
        reply_cache_forget(cache, r->path);
    } else if ((io->status == 429 || io->status >= 500) && reply_cache_get_last(cache, r->path, &arena, &body)) {
        (void)answer_replace(io, body);
    }
}

enum err api_brand_finish(struct http_exchange *x, struct api_answer *io)
{
    io->type = brand_logo_type(buf_slice(&io->body));
    if (io->type == NULL) {
        io->type = API_JSON_TYPE;
        return OK;
    }
    return http_answer_field(x, "Cache-Control", "max-age=31536000, immutable"); /* another logo has another path */
}

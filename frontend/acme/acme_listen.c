/* The listener for HTTP-01 (RFC 8555, 8.3). It runs on the frontend's loops. However many requests come, the directory
 * gets one read at a time, and then none for ACME_CHALLENGES_CACHE_MS. */
#include "frontend/acme/acme.h"
#include "frontend/acme/acme_state.h"
#include "frontend/acme/acme_store.h"

static enum err challenges_read(const void *arg, struct lookup_cache_item *item)
{
    const struct acme *a = arg;
    Pb__Setting *setting;
    item->ttl_ms = ACME_CHALLENGES_CACHE_MS;
    TRY(acme_store_get(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_CHALLENGES, "*", &item->arena, &setting));
    item->value = setting->acme_challenges;
    return OK;
}

static enum err respond_to_token(struct acme *a, struct http_exchange *x, const char *token)
{
    SCOPED_LOOKUP_CACHE_ITEM(item);
    if (lookup_cache_get(&a->challenges, slice_str("*"), challenges_read, a, &item) != OK) {
        return http_respond_text(x, 503, "try again later\n");
    }
    const Pb__AcmeChallenges *all = item->value;
    for (size_t i = 0; i < all->n_open; i++) {
        if (strcmp(all->open[i]->token, token) == 0) {
            return http_respond_text(x, 200, all->open[i]->answer);
        }
    }
    return http_respond_text(x, 404, "not found\n");
}

enum err acme_respond(struct acme *a, struct http_exchange *x)
{
    char token[ACME_TOKEN_BYTES_MAX + 1];
    if (a == NULL || !http_is_get(x) || !acme_path_token(x->request.path, token) ||
        !backend_has(a->cfg.backend, FEATURE_ACME)) {
        return http_respond_text(x, 404, "not found\n");
    }
    return respond_to_token(a, x, token);
}

static enum err acme_serve(struct http_exchange *x)
{
    return acme_respond(conn_user(x->conn), x);
}

const struct http_server acme_server = {
    .proto = HTTP_SERVER_PROTO("acme"),
    .serve = acme_serve,
};

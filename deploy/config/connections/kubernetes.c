#include "deploy/config/connections/kubernetes.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "frontend/http/http_client.h"
#include "frontend/http/http_json.h"
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/scope.h"

#define NAME_BYTES_MAX 253
#define FILE_BYTES_MAX (16 * 1024)
#define ANSWER_BYTES_MAX (64 * 1024)
#define TEXT_BYTES_MAX 1024
#define ORDINAL_DIGITS_MAX 9

static bool is_name_byte(uint8_t b)
{
    return (b >= 'a' && b <= 'z') || (b >= '0' && b <= '9') || b == '-';
}

/* Names of objects and namespaces, which are safe in a path. */
static bool is_name(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        if (!is_name_byte(name.p[i]) && (i == 0 || name.p[i] != '.')) {
            return false;
        }
    }
    return name.n > 0 && name.n <= NAME_BYTES_MAX;
}

/* --- addresses of pods --- */

/* The digits of the first NAME-N that is a whole word of the address; empty if there is none. */
static struct slice ordinal_find(const char *name, const char *address)
{
    const size_t n = strlen(name);
    for (const char *at = strstr(address, name); n > 0 && at != NULL; at = strstr(at + 1, name)) {
        if (at[n] != '-' || (at > address && is_name_byte((uint8_t)at[-1]))) {
            continue;
        }
        const char *digits = at + n + 1;
        size_t n_digits = strspn(digits, "0123456789");
        if (n_digits > 0 && n_digits <= ORDINAL_DIGITS_MAX && !is_name_byte((uint8_t)digits[n_digits])) {
            return slice_make(digits, n_digits);
        }
    }
    return slice_make(NULL, 0);
}

bool kubernetes_ordinal(const struct config *c, const char *address, uint32_t *out)
{
    uint64_t ordinal;
    if (slice_u64(ordinal_find(c->cluster_statefulset, address), &ordinal) != OK) {
        return false;
    }
    *out = (uint32_t)ordinal;
    return true;
}

enum err kubernetes_address(const struct config *c, const char *address, uint32_t ordinal, char *out, size_t out_bytes)
{
    struct slice digits = ordinal_find(c->cluster_statefulset, address);
    if (digits.n == 0) {
        return ERR_INVAL;
    }
    const char *start = (const char *)digits.p;
    int n = snprintf(out, out_bytes, "%.*s%" PRIu32 "%s", (int)(start - address), address, ordinal, start + digits.n);
    if (n < 0 || (size_t)n >= out_bytes) {
        return ERR_LIMIT;
    }
    return OK;
}

/* --- the request --- */

static enum err server_find(struct http_client_request *r, struct buf *authority, struct buf *why)
{
    const char *host = getenv("KUBERNETES_SERVICE_HOST");
    uint64_t port;
    if (host == NULL || host[0] == '\0' || slice_u64(slice_str(getenv("KUBERNETES_SERVICE_PORT")), &port) != OK ||
        port == 0 || port > UINT16_MAX) {
        return EXPLAIN(why, ERR_INVAL,
                       "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT must be set to the address of the "
                       "Kubernetes API server");
    }
    if (strchr(host, ':') != NULL) {
        TRY(buf_printf(authority, "[%s]:%" PRIu64, host, port));
    } else {
        TRY(buf_printf(authority, "%s:%" PRIu64, host, port));
    }
    r->host = host;
    r->port = (uint16_t)port;
    r->host_field = buf_slice(authority);
    http_request_resolve(r); /* the host is an IP address in most clusters, but some providers put a name there */
    return OK;
}

static enum err account_read(const struct config *c, const char *name, struct buf *out, struct buf *why)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", c->cluster_service_account, name);
    return file_read(path, out, why);
}

/* Some clusters publish no CA. The token is never sent to a server that cannot be verified. */
static enum err ca_find(const struct config *c, char out[PATH_MAX], struct buf *why)
{
    struct stat st;
    snprintf(out, PATH_MAX, "%s/ca.crt", c->cluster_service_account);
    if (stat(out, &st) == 0 ? st.st_size == 0 : errno == ENOENT) {
        return EXPLAIN(why, ERR_UNSUPPORTED, "%s is empty or absent, so the Kubernetes API server cannot be verified",
                       out);
    }
    return OK;
}

static enum err path_make(const struct config *c, const struct kubernetes_object *o, struct buf *out, struct buf *why)
{
    SCOPED_BUF(file, FILE_BYTES_MAX);
    if (!is_name(slice_str(o->name))) {
        return EXPLAIN(why, ERR_INVAL, "%s is not a valid name for a Kubernetes %s", o->named_by, o->kind);
    }
    TRY(buf_append_str(out, o->api));
    if (o->in_namespace != NULL && o->in_namespace[0] != '\0') {
        if (!is_name(slice_str(o->in_namespace))) {
            return EXPLAIN(why, ERR_INVAL, "the namespace of %s %s is not a valid Kubernetes name", o->kind, o->name);
        }
        TRY(buf_printf(out, "/namespaces/%s", o->in_namespace));
    } else if (o->namespaced) {
        TRY(account_read(c, "namespace", &file, why));
        struct slice space = slice_trim(buf_slice(&file));
        if (!is_name(space)) {
            return EXPLAIN(why, ERR_INVAL, "%s/namespace does not contain a valid namespace name",
                           c->cluster_service_account);
        }
        TRY(buf_printf(out, "/namespaces/%.*s", (int)space.n, (const char *)space.p));
    }
    return buf_printf(out, "/%s/%s%s", o->resource, o->name, o->subresource);
}

static enum err fields_make(const struct config *c, struct buf *out, struct buf *why)
{
    SCOPED_BUF(token, FILE_BYTES_MAX);
    TRY(buf_append_str(&token, "Bearer "));
    TRY(account_read(c, "token", &token, why));
    TRY(http_field_add(out, "Authorization", slice_trim(buf_slice(&token))));
    return http_field_add(out, "Accept", slice_str("application/json"));
}

/* --- the exchange --- */

struct exchange {
    const struct http_client_request *request;
    struct http_response *response;
    struct buf *why;
    enum err result;
    struct err_origin origin;
};

static void exchange_fiber(void *arg)
{
    struct exchange *x = arg;
    x->result = http_fetch(x->request, x->response, x->why);
    x->origin = err_origin_of(x->result);
    loop_stop(fiber_loop());
}

/* The HTTP client needs a fiber, so the calling thread runs a loop for it. */
static enum err exchange_run(struct exchange *x)
{
    const struct loop_config cfg = {.backend = IO_BACKEND_EPOLL};
    struct loop *loop;
    TRY(loop_new(&cfg, &loop));
    x->result = fiber_spawn(loop, exchange_fiber, x);
    if (x->result == OK) {
        loop_run(loop);
    }
    loop_free(loop);
    return err_adopt(x->result, x->origin);
}

static enum err object_fetch(const struct config *c, const struct kubernetes_object *o, const bool *stopped,
                             struct http_response *response, struct buf *why)
{
    char ca[PATH_MAX];
    struct http_client_request r = {.timeout_ms = KUBERNETES_TIMEOUT_MS, .stopped = stopped};
    SCOPED_BUF(authority, TEXT_BYTES_MAX);
    SCOPED_BUF(path, TEXT_BYTES_MAX);
    SCOPED_BUF(fields, FILE_BYTES_MAX + TEXT_BYTES_MAX);
    TRY(server_find(&r, &authority, why));
    TRY(ca_find(c, ca, why));
    TRY(path_make(c, o, &path, why));
    TRY(fields_make(c, &fields, why));
    r.path = buf_slice(&path);
    r.fields = buf_slice(&fields);
    TRY(tls_client_new(ca, &r.tls, why));
    enum err e = exchange_run(&(struct exchange){.request = &r, .response = response, .why = why});
    tls_client_free(r.tls);
    return e;
}

/* --- the answer --- */

/* A proxy in front of the API server can answer 404 too. */
static bool is_status(struct slice text)
{
    SCOPED_JSON(status) = http_json_parse(text, 0);
    return strcmp(http_json_text(status, "kind"), "Status") == 0;
}

static enum err status_check(const struct kubernetes_object *o, uint64_t status, struct slice body, struct buf *why)
{
    if (status == 404 && is_status(body)) {
        return EXPLAIN(why, ERR_NOTFOUND, "there is no %s %s in Kubernetes", o->kind, o->name);
    }
    if (status == 401 || status == 403) {
        return EXPLAIN(why, ERR_PERM,
                       "Kubernetes denies permission: the pod's service account may not get %s%s of %s (HTTP %" PRIu64
                       ")",
                       o->resource, o->subresource, o->name, status);
    }
    if (status != 200) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the Kubernetes API server answers HTTP %" PRIu64, status);
    }
    return OK;
}

enum err kubernetes_get(const struct config *c, const struct kubernetes_object *o, const bool *stopped,
                        struct buf *body, struct buf *why)
{
    struct http_response response = {.body = body};
    enum err e = object_fetch(c, o, stopped, &response, why);
    if (e == ERR_INVAL || e == ERR_UNSUPPORTED) {
        return e;
    }
    if (e != OK) {
        return ERR_UNAVAILABLE;
    }
    return status_check(o, response.status, buf_slice(body), why);
}

/* A Scale of 0 leaves spec.replicas out, so its kind has to tell it from any other document. */
enum err kubernetes_scale_parse(struct slice text, struct kubernetes_scale *out, struct buf *why)
{
    SCOPED_JSON(scale) = http_json_parse(text, 0);
    const json_t *replicas = json_object_get(json_object_get(scale, "spec"), "replicas");
    const json_int_t n = json_integer_value(replicas);
    if (strcmp(http_json_text(scale, "kind"), "Scale") != 0 || (replicas != NULL && !json_is_integer(replicas)) ||
        n < 0 || n > INT32_MAX) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the Kubernetes API server's response is not a Scale object");
    }
    const json_int_t existing = json_integer_value(json_object_get(json_object_get(scale, "status"), "replicas"));
    *out = (struct kubernetes_scale){.replicas = (uint32_t)n, .existing = UINT32_MAX};
    if (existing > 0 && existing <= INT32_MAX) {
        out->existing = (uint32_t)existing;
    }
    return OK;
}

enum err kubernetes_node_parse(struct slice text, char *out_zone, size_t out_bytes, struct buf *why)
{
    SCOPED_JSON(node) = http_json_parse(text, 0);
    const json_t *labels = json_object_get(json_object_get(node, "metadata"), "labels");
    const char *zone = http_json_text(labels, KUBERNETES_ZONE_LABEL);
    if (strcmp(http_json_text(node, "kind"), "Node") != 0) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the Kubernetes API server's response is not a Node object");
    }
    if (strlen(zone) >= out_bytes) {
        return EXPLAIN(why, ERR_INVAL, "the Kubernetes Node's label " KUBERNETES_ZONE_LABEL " is too long");
    }
    snprintf(out_zone, out_bytes, "%s", zone);
    return OK;
}

enum err kubernetes_pod_parse(struct slice text, const char *uid, const char **out_end, struct buf *why)
{
    SCOPED_JSON(pod) = http_json_parse(text, 0);
    const char *found = http_json_text(json_object_get(pod, "metadata"), "uid");
    const char *phase = http_json_text(json_object_get(pod, "status"), "phase");
    if (strcmp(http_json_text(pod, "kind"), "Pod") != 0 || found[0] == '\0') {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the Kubernetes API server's response is not a Pod object");
    }
    if (strcmp(found, uid) != 0) {
        *out_end = "another pod has its name now";
    } else if (strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0) {
        *out_end = "its containers have ended";
    }
    return OK;
}

enum err kubernetes_scale_get(const struct config *c, const bool *stopped, struct kubernetes_scale *out,
                              struct buf *why)
{
    const struct kubernetes_object scale = {.kind = "StatefulSet",
                                            .api = "/apis/apps/v1",
                                            .resource = "statefulsets",
                                            .subresource = "/scale",
                                            .name = c->cluster_statefulset,
                                            .named_by = "cluster.statefulset",
                                            .namespaced = true};
    SCOPED_BUF(body, ANSWER_BYTES_MAX);
    TRY(kubernetes_get(c, &scale, stopped, &body, why));
    return kubernetes_scale_parse(buf_slice(&body), out, why);
}

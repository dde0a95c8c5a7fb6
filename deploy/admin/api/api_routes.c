#include "deploy/admin/api/api_routes.h"

#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/json/binding.h"
#include "deploy/admin/verbs/json/writer.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"

static bool is_placeholder(struct slice segment)
{
    return segment.n > 2 && segment.p[0] == '{';
}

const struct verb_param *api_route_placeholder(const struct api_route *r, struct slice segment)
{
    const struct slice name = slice_sub(segment, 1, segment.n - 1);
    for (const struct verb_param *p = r->def->params; is_placeholder(segment) && p != NULL && p->name != NULL; p++) {
        if (slice_eq_str(name, p->name) || slice_eq_str(name, verb_member_name(p))) {
            return p;
        }
    }
    return NULL;
}

bool api_route_has_in_path(const struct api_route *r, const struct verb_param *p)
{
    for (struct slice rest = r->path; rest.n > 0;) {
        if (api_route_placeholder(r, piece_cut(&rest, '/')) == p) {
            return true;
        }
    }
    return false;
}

bool api_route_has_members(const struct api_route *r)
{
    return !api_route_is(r, "GET") && !api_route_is(r, "DELETE") && verb_member_find(r->def, VERB_WHOLE_BODY) == NULL;
}

/* Whether the name is that of the member, or of one within it. */
static bool name_is_within(const char *name, const char *member)
{
    struct slice rest = slice_str(name);
    return slice_eq_str(piece_cut(&rest, '.'), member);
}

static bool is_code_of(const struct verb_cell *cell, const char *member)
{
    const size_t n = strlen(cell->name);
    return cell->coded && strncmp(member, cell->name, n) == 0 && strcmp(member + n, VERB_CODED_SUFFIX) == 0;
}

bool api_route_only_shows(const struct api_route *r, const char *member)
{
    for (const struct verb_param *p = r->def->params; p != NULL && p->name != NULL; p++) {
        if (name_is_within(verb_member_name(p), member)) {
            return false;
        }
    }
    for (const struct verb_cell *cell = r->shown; cell != NULL && cell->name != NULL; cell++) {
        if (name_is_within(cell->name, member) || is_code_of(cell, member)) {
            return true;
        }
    }
    return false;
}

bool api_route_is_paged_here(const struct api_route *r)
{
    return api_route_is(r, "GET") && r->def->rows != NULL && verb_param_find(r->def, "after") == NULL;
}

/* --- the table --- */

static enum err route_add(struct api_routes *all, const struct api_route *r, struct buf *why)
{
    for (struct slice rest = r->path; rest.n > 0;) {
        const struct slice segment = piece_cut(&rest, '/');
        if (is_placeholder(segment) && api_route_placeholder(r, segment) == NULL) {
            return EXPLAIN(why, ERR_INVAL,
                           "%s: a placeholder in the command's route does not name one of its parameters",
                           r->def->name);
        }
    }
    const struct api_route *same = api_routes_find(all, r->method, r->path);
    if (same != NULL && slice_eq(same->path, r->path)) {
        return EXPLAIN(why, ERR_INVAL, "%s has the same route as %s", r->def->name, same->def->name);
    }
    if (all->n == API_ROUTES_MAX) {
        return EXPLAIN(why, ERR_INVAL, "there are more than %d routes", API_ROUTES_MAX);
    }
    all->list[all->n++] = *r;
    return OK;
}

static enum err routes_of_verb(struct api_routes *all, const struct verb_def *def, struct buf *why)
{
    struct api_route r = {.def = def};
    for (struct slice rest = slice_str(def->route); rest.n > 0; r.second_path = true) {
        r.path = piece_take(&rest, ',');
        r.second_method = false;
        for (struct slice methods = piece_cut(&r.path, ' '); methods.n > 0; r.second_method = true) {
            r.method = piece_cut(&methods, '|');
            TRY(route_add(all, &r, why));
        }
    }
    return OK;
}

static bool may_take_rest(const struct api_routes *all, const struct api_route *r)
{
    for (const struct api_route *other = all->list; other < all->list + all->n; other++) {
        if (other->path.n > r->path.n && other->path.p[r->path.n] == '/' &&
            slice_eq(slice_sub(other->path, 0, r->path.n), r->path)) {
            return false;
        }
    }
    return r->path.p[r->path.n - 1] == '}';
}

enum err api_routes_add(struct api_routes *all, const struct verb_def *const *table, struct buf *why)
{
    for (; *table != NULL; table++) {
        TRY(routes_of_verb(all, *table, why));
    }
    for (struct api_route *r = all->list; r < all->list + all->n; r++) {
        r->takes_rest = may_take_rest(all, r);
        const struct api_route *get = api_routes_find(all, slice_str("GET"), r->path);
        if (api_route_is(r, "PUT") && get != NULL) {
            r->shown = get->def->fields;
        }
    }
    return OK;
}

/* --- finding --- */

struct slice api_route_segment_cut(const struct api_route *r, struct slice *io_pattern, struct slice *io_path,
                                   struct slice *out_wanted)
{
    const struct slice rest = *io_path;
    *out_wanted = piece_cut(io_pattern, '/');
    if (io_pattern->n > 0 || !r->takes_rest) {
        return piece_cut(io_path, '/');
    }
    *io_path = slice_str("");
    return rest;
}

/* 0: the path is not the route's. Else it is the higher, the earlier the route has fixed segments. */
static uint64_t path_rank(const struct api_route *r, struct slice path)
{
    uint64_t rank = 1;
    if (path.n == 0 || path.p[path.n - 1] == '/') {
        return 0;
    }
    for (struct slice pattern = r->path; pattern.n > 0;) {
        struct slice wanted;
        const struct slice given = api_route_segment_cut(r, &pattern, &path, &wanted);
        if (is_placeholder(wanted) && given.n > 0) {
            rank = 2 * rank;
        } else if (slice_eq(wanted, given)) {
            rank = 2 * rank + 1;
        } else {
            return 0;
        }
    }
    return rank * (path.n == 0);
}

const struct api_route *api_routes_find(const struct api_routes *all, struct slice method, struct slice path)
{
    const struct api_route *best = NULL;
    uint64_t best_rank = 0;
    if (slice_eq_str(method, "HEAD")) {
        method = slice_str("GET");
    }
    for (const struct api_route *r = all->list; r < all->list + all->n; r++) {
        if (slice_eq(r->method, method) && path_rank(r, path) > best_rank) {
            best = r;
            best_rank = path_rank(r, path);
        }
    }
    return best;
}

enum err api_routes_allow(const struct api_routes *all, struct slice path, struct buf *out)
{
    static const char *const methods[] = {"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"};
    const char *before = "";
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        if (api_routes_find(all, slice_str(methods[i]), path) != NULL) {
            TRY(buf_printf(out, "%s%s", before, methods[i]));
            before = ", ";
        }
    }
    return OK;
}

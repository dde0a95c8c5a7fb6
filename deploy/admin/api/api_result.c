#include "deploy/admin/api/api_result.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/context/wording.h"
#include "proto/base/scope.h"

#define NOTES_BYTES_MAX (64 * 1024)

static void notes_init(struct api_notes *notes)
{
    buf_init(&notes->texts, NOTES_BYTES_MAX);
    buf_init(&notes->coded, API_ANSWER_BYTES_MAX);
}

static void notes_fini(struct api_notes *notes)
{
    buf_wipe(&notes->texts);
    buf_wipe(&notes->coded);
}

void api_result_init(struct api_result *r)
{
    *r = (struct api_result){.json = {.out = &r->text, .with_codes = true}};
    buf_init(&r->text, API_ANSWER_BYTES_MAX);
    notes_init(&r->warnings);
    notes_init(&r->sentences);
    (void)pthread_mutex_init(&r->lock, NULL);
}

void api_result_fini(struct api_result *r)
{
    buf_wipe(&r->text);
    notes_fini(&r->warnings);
    notes_fini(&r->sentences);
    (void)pthread_mutex_destroy(&r->lock);
}

static struct api_result *result_of(const struct verb *v)
{
    return v->caller->user;
}

/* --- cells and documents --- */

static void shape_take(struct verb *v, enum verb_shape shape, const char *name)
{
    struct api_result *r = result_of(v);
    if (r->json.depth == 0) {
        r->is_list = shape == SHAPE_LIST;
    }
    verb_json_begin(&r->json, shape, name);
}

static void row_gather(struct verb *v, const struct verb_value *values, size_t n)
{
    struct api_result *r = result_of(v);
    const bool paged = r->json.depth == 1;
    r->rows += paged;
    if (!paged || (r->rows > r->skip && r->rows - r->skip <= r->limit)) {
        verb_json_row(&r->json, v, values, n);
    }
}

static void fields_gather(struct verb *v, const struct verb_value *values, size_t n)
{
    verb_json_fields(&result_of(v)->json, v, values, n);
}

static void shape_finish(struct verb *v)
{
    verb_json_end(&result_of(v)->json);
}

static enum err result_has_room(struct verb *v)
{
    if (result_of(v)->json.error != OK) {
        return ERR_HERE(ERR_IO);
    }
    return OK;
}

static enum err document_gather(struct verb *v, struct slice bytes)
{
    struct api_result *r = result_of(v);
    if (r->json.error == OK) {
        r->json.error = buf_append_slice(&r->text, bytes);
    }
    return result_has_room(v);
}

/* A document has no other place than the answer. */
static enum err document_begin(struct verb *v, const char *name, bool secret)
{
    (void)name;
    (void)secret;
    return result_has_room(v);
}

/* --- notes and progress --- */

/* Ends the text before the first later clause or sentence that names a command. */
static void command_clause_drop(char *text)
{
    for (char *at = strstr(text, "`pillarbox "); at != NULL && at > text; at--) {
        if ((at[-1] == ';' || at[-1] == '.') && at[0] == ' ') {
            at[-1] = '\0';
            return;
        }
    }
}

/* Without its pointer to a command, which is of no use to a client. */
static void note_text(const struct verb_note *note, char out[API_NOTE_BYTES_MAX])
{
    const struct slice text = slice_trim(note->text);
    const struct slice subject = slice_str(note->subject);
    snprintf(out, API_NOTE_BYTES_MAX, "%.*s%.*s%.*s", (int)subject.n, (const char *)subject.p, 2 * (subject.n > 0),
             ": ", (int)text.n, (const char *)text.p);
    char *hint = strstr(out, " (see `");
    if (hint == NULL) {
        hint = strstr(out, " (`pillarbox ");
    }
    if (hint != NULL && strchr(hint, ')') != NULL) {
        const char *rest = strchr(hint, ')') + 1;
        memmove(hint, rest, strlen(rest) + 1);
    }
    command_clause_drop(out);
}

static enum err note_append(struct api_notes *notes, const struct verb_note *note, const char *text)
{
    TRY(buf_append_u8(&notes->texts, ','));
    TRY(verb_json_string(&notes->texts, slice_str(text)));
    TRY(buf_append_u8(&notes->coded, ','));
    return verb_json_phrase(&notes->coded, note->phrase, note->subject, text);
}

/* What does not fit is left out. */
static void note_keep(struct api_notes *notes, const struct verb_note *note, const char *text)
{
    const size_t texts_before = notes->texts.len;
    const size_t coded_before = notes->coded.len;
    if (note_append(notes, note, text) != OK) {
        buf_truncate(&notes->texts, texts_before);
        buf_truncate(&notes->coded, coded_before);
    }
}

/* Appends a token's id to the list for X-Pillarbox-Affected-Tokens, unless the id is 0 or the list is full. */
static void token_id_keep(char ids[API_TOKEN_IDS_BYTES], uint64_t id)
{
    const size_t used = strlen(ids);
    const size_t room = API_TOKEN_IDS_BYTES - used;
    if (id != 0 && (size_t)snprintf(ids + used, room, "%s%016" PRIx64, used > 0 ? ", " : "", id) >= room) {
        ids[used] = '\0';
    }
}

static const char *member_of(const struct verb *v, const char *param)
{
    if (param == NULL || v->def == NULL || verb_param_find(v->def, param) == NULL) {
        return NULL;
    }
    return verb_member_name(verb_param_find(v->def, param));
}

static void note_gather(struct verb *v, const struct verb_note *note)
{
    struct api_result *r = result_of(v);
    char said[API_NOTE_BYTES_MAX];
    char worded[VERB_WORDING_BYTES];
    note_text(note, said);
    const char *text = verb_wording(v, said, worded);
    pthread_mutex_lock(&r->lock);
    if (note->kind == NOTE_WARNING) {
        note_keep(&r->warnings, note, text);
        r->queued += note->queued;
        token_id_keep(r->tokens, note->token);
    } else if (note->kind == NOTE_SENTENCE || note->kind == NOTE_ADVICE) {
        note_keep(&r->sentences, note, text);
    } else {
        phrase_reword(&r->detail, note->phrase, text);
        r->subject[0] = '\0';
        if (note->subject != NULL) {
            snprintf(r->subject, sizeof(r->subject), "%s", note->subject);
        }
        r->field = member_of(v, note->param);
    }
    pthread_mutex_unlock(&r->lock);
}

static void progress_keep(const struct verb_progress *p)
{
    struct api_result *r = result_of(p->verb);
    pthread_mutex_lock(&r->lock);
    snprintf(r->progress.what, sizeof(r->progress.what), "%s", p->what);
    snprintf(r->progress.detail, sizeof(r->progress.detail), "%s", p->detail != NULL ? p->detail : "");
    if (!p->ended || p->done > r->progress.done) {
        r->progress.done = p->done;
    }
    r->progress.total = p->total;
    pthread_mutex_unlock(&r->lock);
}

static enum err progress_write(const struct api_result *r, struct buf *out)
{
    if (r->progress.what[0] == '\0') {
        return buf_append_str(out, "null");
    }
    TRY(buf_printf(out, "{\"done\":%zu,\"total\":%zu,\"what\":", r->progress.done, r->progress.total));
    TRY(verb_json_string(out, slice_str(r->progress.what)));
    TRY(buf_append_str(out, ",\"detail\":"));
    TRY(verb_json_string(out, slice_str(r->progress.detail)));
    return buf_append_u8(out, '}');
}

enum err api_result_progress(struct api_result *r, struct buf *out)
{
    pthread_mutex_lock(&r->lock);
    enum err e = progress_write(r, out);
    pthread_mutex_unlock(&r->lock);
    return e;
}

const struct verb_sink api_result_sink = {
    .begin = shape_take,
    .row = row_gather,
    .fields = fields_gather,
    .end = shape_finish,
    .note = note_gather,
    .progress = progress_keep,
    .flush = result_has_room,
    .output_open = document_begin,
    .write = document_gather,
    .output_close = result_has_room,
};

/* --- the answer --- */

static enum err notes_list_add(struct api_answer *a, const char *name, const struct buf *elements)
{
    SCOPED_BUF(list, API_ANSWER_BYTES_MAX);
    TRY(buf_printf(&list, "[%.*s]", (int)elements->len - 1, (const char *)buf_slice(elements).p + 1));
    return api_answer_add(a, name, buf_slice(&list));
}

static enum err notes_add(struct api_answer *a, const char *name, const struct api_notes *notes)
{
    char coded_name[32];
    if (notes->texts.len == 0) {
        return OK;
    }
    snprintf(coded_name, sizeof(coded_name), "%s" VERB_CODED_SUFFIX, name);
    TRY(notes_list_add(a, name, &notes->texts));
    return notes_list_add(a, coded_name, &notes->coded);
}

static enum err next_add(const struct api_result *r, const struct verb *v, struct api_answer *a)
{
    char rows[24];
    if (v->next[0] != '\0') {
        return api_answer_add_text(a, "next", v->next);
    }
    if (r->rows <= r->skip || r->rows - r->skip <= r->limit) {
        return api_answer_add_text(a, "next", NULL);
    }
    snprintf(rows, sizeof(rows), "%" PRIu64, r->skip + r->limit);
    return api_answer_add_text(a, "next", rows);
}

static enum err object_write(const struct api_result *r, const struct verb *v, struct api_answer *a)
{
    if (r->is_list) {
        TRY(buf_append_str(&a->body, "{}"));
        TRY(api_answer_add(a, "items", buf_slice(&r->text)));
    } else if (v->has_result) {
        TRY(buf_append_slice(&a->body, buf_slice(&r->text)));
    } else {
        TRY(buf_append_str(&a->body, "{}"));
    }
    if (r->is_list || verb_param_find(v->def, "after") != NULL) {
        return next_add(r, v, a);
    }
    return OK;
}

/* Sentences are written for operators, and may name anything. */
static enum err success_write(const struct api_result *r, const struct api_route *route, const struct verb *v,
                              struct api_answer *a)
{
    if (api_route_is(route, "DELETE") && !r->is_dry_run) {
        a->status = 204;
        a->queued = r->queued;
        memcpy(a->tokens, r->tokens, sizeof(a->tokens));
        return OK;
    }
    a->status = v->created ? 201 : 200;
    memcpy(a->etag, v->etag, sizeof(a->etag));
    if (v->def->media_type != NULL && !v->has_result) {
        a->type = v->def->media_type;
        return buf_append_slice(&a->body, buf_slice(&r->text));
    }
    TRY(object_write(r, v, a));
    if (v->incomplete) {
        TRY(api_answer_add(a, "incomplete", slice_str("true")));
    }
    if (!v->has_result && !verb_is_scoped(v)) {
        TRY(notes_add(a, "notes", &r->sentences));
    }
    if (api_route_is(route, "GET")) {
        return OK;
    }
    return notes_add(a, "warnings", &r->warnings);
}

static struct api_problem failure_problem(const struct verb *v, enum verb_outcome outcome)
{
    struct api_problem p = api_problem_of_error(v->reported);
    const struct api_problem precondition = api_problem_of(API_PRECONDITION);
    if (outcome == VERB_UNDECIDED) {
        p = api_problem_of(API_UNAVAILABLE);
    }
    if (v->code != NULL && strcmp(v->code, precondition.code) == 0) {
        return precondition;
    }
    if (v->code != NULL) {
        p.code = v->code;
    }
    return p;
}

/* What goes wrong in the cluster is not told to customers. */
static enum err failure_write(const struct api_result *r, const struct verb *v, enum verb_outcome outcome,
                              struct api_answer *a)
{
    struct api_problem p = failure_problem(v, outcome);
    const bool discreet = verb_is_scoped(v) && ((p.status >= 500 && v->code == NULL) || v->reported == ERR_UNSUPPORTED);
    if (!phrase_buf_is_empty(&r->detail) && !discreet) {
        p.detail = phrase_in(&r->detail);
        p.subject = r->subject;
        p.field = r->field;
    }
    api_answer_problem(a, p);
    if (discreet || a->body.len == 0) {
        return OK;
    }
    if (v->has_result && v->depth == 0) {
        TRY(api_answer_add(a, "result", buf_slice(&r->text)));
    }
    return notes_add(a, "warnings", &r->warnings);
}

static enum err outcome_write(const struct api_result *r, const struct api_route *route, const struct verb *v,
                              enum verb_outcome outcome, struct api_answer *a)
{
    TRY(r->json.error);
    if (outcome == VERB_DONE) {
        return success_write(r, route, v, a);
    }
    return failure_write(r, v, outcome, a);
}

void api_result_answer(struct api_result *r, const struct api_route *route, const struct verb *v,
                       enum verb_outcome outcome, struct api_answer *out)
{
    enum err e = outcome_write(r, route, v, outcome, out);
    if (e == ERR_LIMIT) {
        api_answer_fail(out, API_RESULT_SIZE, NULL);
    } else if (e != OK) {
        api_answer_problem(out, api_problem_of_error(e));
    }
}

#include <inttypes.h>
#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_import_key.h"
#include "deploy/admin/ctl/ctl_out.h"
#include "deploy/admin/ctl/ctl_password.h"
#include "deploy/admin/ctl/ctl_text.h"
#include "deploy/config/server_config.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/piece.h"

#define TERMINAL_PAUSE_MS 250
#define LOG_PAUSE_MS 10000

/* --- notes and progress --- */

static void remark_print(const struct verb_note *note)
{
    flockfile(stderr);
    if (note->kind != NOTE_ADVICE) {
        fputs("pillarbox ctl: ", stderr);
    }
    if (note->verb != NULL) {
        fputs(note->verb, stderr);
        if (note->subject != NULL) {
            fputc(' ', stderr);
            ctl_text_lines(CTL_FOR_PEOPLE, stderr, slice_str(note->subject));
        }
        fputs(": ", stderr);
    }
    ctl_text_lines(CTL_FOR_PEOPLE, stderr, note->text);
    fputc('\n', stderr);
    funlockfile(stderr);
}

static void progress_erase(struct ctl *c)
{
    if (__atomic_exchange_n(&c->progress_shown, false, __ATOMIC_RELAXED) && c->has_terminal) {
        fputs("\r\x1b[K", stderr);
    }
}

static void note_print(struct verb *v, const struct verb_note *note)
{
    if (note->kind == NOTE_MISUSE || (note->kind == NOTE_SENTENCE && verb_form(v) == FORM_JSON)) {
        return;
    }
    progress_erase(ctl_of(v));
    if (note->kind == NOTE_SENTENCE) {
        ctl_text_lines(ctl_text_reader(), stdout, note->text);
        putchar('\n');
    } else {
        remark_print(note);
    }
}

static void time_left_print(uint64_t left_s)
{
    if (left_s < 120) {
        fprintf(stderr, ", about %" PRIu64 " s left", left_s);
    } else if (left_s < 7200) {
        fprintf(stderr, ", about %" PRIu64 " min left", left_s / 60);
    } else {
        fprintf(stderr, ", about %" PRIu64 " h left", left_s / 3600);
    }
}

static void progress_print(const struct verb_progress *p, uint64_t now_ms)
{
    const struct ctl *c = ctl_of(p->verb);
    flockfile(stderr);
    fprintf(stderr, "%s%zu", c->has_terminal ? "\r" : "pillarbox ctl: ", p->done);
    if (p->total > 0) {
        fprintf(stderr, " of %zu", p->total);
    }
    fprintf(stderr, " %s", p->what);
    if (p->detail != NULL) {
        fprintf(stderr, ", %s", p->detail);
    }
    if (p->share > 0 && p->share <= 1) {
        time_left_print(1 + (uint64_t)((double)(now_ms - c->progress_began_ms) / 1000 * (1 - p->share) / p->share));
    }
    if (!c->has_terminal) {
        fputc('\n', stderr);
    } else if (p->detail != NULL) { /* the line may have been longer */
        fputs("\x1b[K", stderr);
    }
    funlockfile(stderr);
}

/* A line that is rewritten on a terminal, and one every ten seconds elsewhere. Quick work prints nothing, and a
 * document on the terminal is its own progress. */
static void progress_show(const struct verb_progress *p)
{
    struct ctl *c = ctl_of(p->verb);
    const uint64_t now_ms = clock_mono_ms(clock_system());
    uint64_t shown_ms = __atomic_load_n(&c->progress_ms, __ATOMIC_RELAXED);
    if (p->ended) {
        progress_erase(c);
    } else if (p->done == 0 && p->detail == NULL) {
        c->progress_began_ms = now_ms;
        __atomic_store_n(&c->progress_ms, now_ms, __ATOMIC_RELAXED);
    } else if (!c->document.to_terminal && now_ms >= shown_ms + (c->has_terminal ? TERMINAL_PAUSE_MS : LOG_PAUSE_MS) &&
               __atomic_compare_exchange_n(&c->progress_ms, &shown_ms, now_ms, false, __ATOMIC_RELAXED,
                                           __ATOMIC_RELAXED)) {
        __atomic_store_n(&c->progress_shown, true, __ATOMIC_RELAXED);
        progress_print(p, now_ms);
    }
}

/* --- output --- */

static enum err stdout_flush(struct verb *v)
{
    (void)v;
    if (fflush(stdout) != 0 || ferror(stdout)) {
        return ERR_HERE(ERR_IO);
    }
    return OK;
}

static enum err document_open(struct verb *v, const char *path, bool secret)
{
    return ctl_document_open(v, &ctl_of(v)->document, path, secret);
}

static enum err document_write(struct verb *v, struct slice bytes)
{
    return ctl_document_write(v, &ctl_of(v)->document, bytes);
}

static enum err document_close(struct verb *v)
{
    return ctl_document_close(v, &ctl_of(v)->document);
}

static const struct verb_sink sink = {
    .begin = ctl_out_begin,
    .row = ctl_out_row,
    .fields = ctl_out_fields,
    .end = ctl_out_end,
    .note = note_print,
    .progress = progress_show,
    .flush = stdout_flush,
    .output_open = document_open,
    .write = document_write,
    .output_close = document_close,
};

/* --- input --- */

static enum err secret_ask(struct verb *v, const struct verb_param *p, struct slice *out)
{
    return ctl_password(&v->arena, p->label, out);
}

/* The path "-" is stdin. */
static enum err input_read(struct verb *v, const char *path, struct buf *out, struct buf *why)
{
    char chunk[64 * 1024];
    (void)v;
    if (strcmp(path, "-") != 0) {
        return file_read(path, out, why);
    }
    for (size_t n = 1; n > 0;) {
        n = fread(chunk, 1, sizeof(chunk), stdin);
        TRY(buf_append(out, chunk, n));
    }
    if (ferror(stdin)) {
        return ERR_HERE(ERR_IO);
    }
    return OK;
}

static enum err server_config_read(struct verb *v, struct config *out, struct buf *why)
{
    const struct ctl *c = ctl_of(v);
    return server_config_load(c->options, c->by_url ? NULL : c->data_dir, out, why);
}

/* --- the operator --- */

static bool hostname_is_typed(const struct config_options *o)
{
    bool typed = false;
    for (size_t i = 0; o != NULL && i < o->n_sets; i++) {
        struct slice assignment = slice_str(o->sets[i].assignment);
        typed = typed || slice_eq_str(piece_take(&assignment, '='), "hostname");
    }
    return typed;
}

/* The person behind sudo or su, as far as the process can tell. */
static void login_find(char *out, size_t n)
{
    const char *name = getenv("SUDO_USER");
    if (name == NULL) {
        name = getlogin();
    }
    if (name != NULL) {
        snprintf(out, n, "%s", name);
        return;
    }
    const struct passwd *entry = getpwuid(getuid());
    if (entry != NULL) {
        snprintf(out, n, "%s", entry->pw_name);
    }
}

void ctl_caller_init(struct ctl *c)
{
    login_find(c->login, sizeof(c->login));
    (void)gethostname(c->host, sizeof(c->host) - 1); /* stays empty */
    c->has_terminal = isatty(STDERR_FILENO);
    c->caller = (struct verb_caller){.sink = &sink,
                                     .form = FORM_LINES,
                                     .user = c,
                                     .login = c->login,
                                     .host = c->host,
                                     .remedy_told = &c->remedy_told,
                                     .secret = secret_ask,
                                     .read = input_read,
                                     .import_key = ctl_import_key,
                                     .config = server_config_read,
                                     .config_is_remote = c->by_url,
                                     .hostname_is_given = hostname_is_typed(c->options)};
}

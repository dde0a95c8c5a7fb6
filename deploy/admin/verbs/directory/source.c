#include "deploy/admin/verbs/directory/source.h"

#include "deploy/admin/verbs/context/text.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "frontend/backend/folders.h"
#include "proto/base/piece.h"
#include "proto/tls/tls_pem.h"

static enum err source_note(struct verb *v, const Pb__Setting *setting, void *any)
{
    (void)v;
    (void)setting;
    *(bool *)any = true;
    return OK;
}

enum err verb_sources_exist(struct verb *v, bool *io_any)
{
    enum err e = verb_require(v, FEATURE_MIGRATION);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_SOURCE, source_note, io_any);
}

enum err verb_sources_open(struct verb *v, struct verb_sources *out)
{
    const struct sources_config config = {.authorities = TLS_SYSTEM_AUTHORITIES};
    (void)v;
    return sources_open(&config, &out->sources);
}

void verb_sources_close(struct verb_sources *s)
{
    sources_close(s->sources);
}

/* --- a source in words --- */

static const char *choice_at(struct verb *v, const char *choices, unsigned place)
{
    struct slice rest = slice_str(choices);
    for (; place > 0 && rest.n > 0; place--) {
        (void)piece_cut(&rest, '|');
    }
    return arena_slice_str(&v->arena, piece_cut(&rest, '|'));
}

const char *verb_source_tls(struct verb *v, const Pb__Source *source)
{
    return choice_at(v, VERB_SOURCE_TLS_WORDS, source->tls);
}

const char *verb_source_layout(struct verb *v, const Pb__Source *source)
{
    return choice_at(v, VERB_SOURCE_LAYOUT_WORDS, source->layout);
}

const char *verb_source_server(struct verb *v, const char *option, const Pb__SourceServer *server)
{
    if (server == NULL) {
        return "";
    }
    const char *host = server->host;
    if (strchr(host, ':') != NULL) {
        host = arena_printf(&v->arena, "[%s]", host);
    }
    if (host == NULL) {
        return NULL;
    }
    if (server->implicit_tls) {
        return arena_printf(&v->arena, "%ss://%s:%u", option, host, server->port);
    }
    return arena_printf(&v->arena, "%s:%u", host, server->port);
}

static enum err uses_describe(const void *of, struct buf *out)
{
    const Pb__Source *source = of;
    const char *before = "";
    for (size_t i = 0; i < source->n_uses; i++) {
        struct slice use = slice_str(folders_use_name(source->uses[i]->special_use));
        TRY(buf_append_str(out, before));
        for (size_t at = 1; at < use.n; at++) {
            TRY(buf_append_u8(out, ascii_lower(use.p[at])));
        }
        TRY(buf_printf(out, "=%s", source->uses[i]->name));
        before = ",";
    }
    return OK;
}

const char *verb_source_uses(struct verb *v, const Pb__Source *source)
{
    return verb_text_of(&v->arena, uses_describe, source);
}

static enum err skipped_describe(const void *of, struct buf *out)
{
    const Pb__Source *source = of;
    for (size_t i = 0; i < source->n_skip_folders; i++) {
        TRY(buf_printf(out, "%s%s", i > 0 ? "," : "", source->skip_folders[i]));
    }
    return OK;
}

const char *verb_source_skipped(struct verb *v, const Pb__Source *source)
{
    return verb_text_of(&v->arena, skipped_describe, source);
}

struct source_option {
    const char *name;
    const char *value; /* NULL: memory is out */
    bool applies;
    bool is_flag;
};

/* The list ends with {NULL}. */
static enum err source_options_describe(const void *of, struct buf *out)
{
    for (const struct source_option *o = of; o->name != NULL; o++) {
        TRY_ALLOC(o->value);
        if (o->applies && o->is_flag) {
            TRY(buf_printf(out, " --%s", o->name));
        } else if (o->applies && o->value[0] != '\0') {
            TRY(buf_printf(out, " --%s %s", o->name, o->value));
        }
    }
    return OK;
}

const char *verb_source_options(struct verb *v, const Pb__Source *s)
{
    if (s == NULL) {
        return "";
    }
    bool servers = s->imap != NULL || s->pop3 != NULL || s->managesieve != NULL || s->lmtp != NULL;
    bool files = s->maildir[0] != '\0';
    const struct source_option options[] = {
        {"imap", verb_source_server(v, "imap", s->imap), true},
        {"pop3", verb_source_server(v, "pop3", s->pop3), true},
        {"managesieve", verb_source_server(v, "managesieve", s->managesieve), true},
        {"lmtp", verb_source_server(v, "lmtp", s->lmtp), true},
        {"tls", verb_source_tls(v, s), servers},
        {"ca-file", "(stored)", s->ca.len > 0},
        {"user", s->user, true},
        {"login-format", s->login_format, true},
        {"token-url", s->token_url, true},
        {"token-scope", s->token_scope, true},
        {"estimated-sizes", "", s->estimates_sizes, true},
        {"skip-folders", verb_source_skipped(v, s), true},
        {"connections", arena_printf(&v->arena, "%u", s->connections_max), s->connections_max != 0},
        {"maildir", s->maildir, true},
        {"layout", verb_source_layout(v, s), files},
        {"scripts", s->scripts, true},
        {"active-script", s->active_script, true},
        {"prefix", s->prefix, files},
        {"separator", s->separator, files},
        {"uidl-format", s->uidl_format, files},
        {"uses", verb_source_uses(v, s), files},
        {NULL},
    };
    return verb_text_of(&v->arena, source_options_describe, options);
}

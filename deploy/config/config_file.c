/* The configuration file: nested mappings of scalars, flattened with dots. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <yaml.h>

#include "deploy/config/config_load.h"
#include "proto/base/file_open.h"

#define YAML_DEPTH_MAX 4

struct yaml_walk {
    char path[256];
    size_t ends[YAML_DEPTH_MAX + 1]; /* length of path at each open mapping */
    unsigned depth;
    bool have_key;
};

static void walk_where(char *out, size_t n, const char *file, const yaml_event_t *ev)
{
    snprintf(out, n, "%s:%zu", file, ev->start_mark.line + 1);
}

/* A duplicate key is an error: one of its values would be ignored silently. */
static void duplicate_refuse(struct config_loader *l, const char *where, const char *key, size_t line)
{
    const struct config_key *k = config_key_find(key);
    char text[400];
    if (k == NULL) {
        return;
    }
    size_t *first = &l->lines[k - config_keys];
    if (*first != 0) {
        snprintf(text, sizeof(text), "%.200s is set twice, first in line %zu", key, *first);
        config_problem(l, where, text);
    } else {
        *first = line;
    }
}

/* YAML 1.1's null: nothing, ~ or the word, without quotes. */
static bool is_null(const yaml_event_t *ev)
{
    const char *text = (const char *)ev->data.scalar.value;
    return ev->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           (text[0] == '\0' || strcmp(text, "~") == 0 || slice_ieq_str(slice_str(text), "null"));
}

/* Whether there are keys below it: a section whose keys are all commented out has null as its value. */
static bool is_section(const char *path)
{
    size_t n = strlen(path);
    for (size_t i = 0; i < config_keys_n; i++) {
        if (strncmp(config_keys[i].key, path, n) == 0 && config_keys[i].key[n] == '.') {
            return true;
        }
    }
    return false;
}

/* null makes a text empty; other keys keep their default. */
static void null_assign(struct config_loader *l, const char *where, const char *path)
{
    const struct config_key *k = config_key_find(path);
    if ((k == NULL && !is_section(path)) || (k != NULL && k->kind == CONFIG_STR)) {
        config_assign(l, where, path, "");
        l->settings++;
    }
}

static void walk_scalar(struct config_loader *l, struct yaml_walk *w, const char *where, const yaml_event_t *ev)
{
    const char *text = (const char *)ev->data.scalar.value;
    size_t base = w->ends[w->depth];
    if (w->depth == 0) {
        if (!is_null(ev)) {
            config_problem(l, where, "the file must be a mapping of keys to values");
        }
        return;
    }
    if (!w->have_key) {
        snprintf(w->path + base, sizeof(w->path) - base, "%s%s", base > 0 ? "." : "", text);
        w->have_key = true;
        return;
    }
    duplicate_refuse(l, where, w->path, ev->start_mark.line + 1);
    if (is_null(ev)) {
        null_assign(l, where, w->path);
    } else {
        config_assign(l, where, w->path, text);
        l->settings++;
    }
    w->have_key = false;
}

/* False when the walk cannot go on. */
static bool walk_event(struct config_loader *l, struct yaml_walk *w, const char *where, const yaml_event_t *ev)
{
    switch (ev->type) {
    case YAML_SCALAR_EVENT:
        walk_scalar(l, w, where, ev);
        return true;
    case YAML_MAPPING_START_EVENT:
        if (w->depth == YAML_DEPTH_MAX || (w->depth > 0 && !w->have_key)) {
            config_problem(l, where, "the keys are nested too deeply");
            return false;
        }
        w->depth++;
        w->ends[w->depth] = w->depth == 1 ? 0 : strlen(w->path);
        w->have_key = false;
        return true;
    case YAML_MAPPING_END_EVENT:
        w->depth--;
        w->have_key = false;
        return true;
    case YAML_SEQUENCE_START_EVENT:
    case YAML_ALIAS_EVENT:
        config_problem(l, where, "YAML lists and aliases are not supported; separate several values by commas");
        return false;
    case YAML_NO_EVENT:
    case YAML_STREAM_START_EVENT:
    case YAML_STREAM_END_EVENT:
    case YAML_DOCUMENT_START_EVENT:
    case YAML_DOCUMENT_END_EVENT:
    case YAML_SEQUENCE_END_EVENT:
        return true;
    }
    return true;
}

/* libyaml's messages do not name the most common mistakes. */
static const char *mistake_of(const yaml_parser_t *parser, const char *problem)
{
    if (parser->context != NULL && strstr(parser->context, "alias") != NULL) {
        return " (a value that begins with * needs quotes)";
    }
    return strstr(problem, "cannot start any token") != NULL ? " (is there a tab? lines must be indented with spaces)"
                                                             : "";
}

/* Returns the first of the file's first `lines` lines that has a no-break space in its key or directly behind the key's
 * colon, or 0. libyaml reads such a line as plain text, and reports an error only on a later line. */
static size_t no_break_space_find(FILE *f, size_t lines)
{
    char text[512];
    size_t line = 1;
    bool begins_line = true;
    if (fseek(f, 0, SEEK_SET) != 0) {
        return 0;
    }
    while (line <= lines && fgets(text, sizeof(text), f) != NULL) {
        const char *space = strstr(text, "\xc2\xa0");
        size_t key_end = strcspn(text, ":#");
        if (text[key_end] == ':') { /* The character after the colon counts too. */
            key_end += 2;
        }
        if (begins_line && space != NULL && (size_t)(space - text) < key_end) {
            return line;
        }
        begins_line = strchr(text, '\n') != NULL;
        line += begins_line;
    }
    return 0;
}

static void parser_explain(struct config_loader *l, const char *file, FILE *f, const yaml_parser_t *parser)
{
    char where[512];
    char text[300];
    const char *problem = parser->problem != NULL ? parser->problem : "not valid YAML";
    if (parser->error == YAML_READER_ERROR) { /* these errors have no line */
        snprintf(text, sizeof(text), "%s at octet %zu: save the file as UTF-8", problem, parser->problem_offset + 1);
        config_problem(l, file, text);
        return;
    }
    const size_t space_line = no_break_space_find(f, parser->problem_mark.line + 1);
    if (space_line != 0) {
        snprintf(where, sizeof(where), "%s:%zu", file, space_line);
        config_problem(l, where, "the line contains a no-break space (U+00A0); replace it with an ordinary space");
        return;
    }
    snprintf(where, sizeof(where), "%s:%zu", file, parser->problem_mark.line + 1);
    snprintf(text, sizeof(text), "%s%s", problem, mistake_of(parser, problem));
    config_problem(l, where, text);
}

static void file_walk(struct config_loader *l, const char *file, FILE *f, yaml_parser_t *parser)
{
    struct yaml_walk w = {0};
    char where[512];
    bool more = true;
    while (more) {
        yaml_event_t ev;
        if (!yaml_parser_parse(parser, &ev)) {
            parser_explain(l, file, f, parser);
            return;
        }
        walk_where(where, sizeof(where), file, &ev);
        more = walk_event(l, &w, where, &ev) && ev.type != YAML_STREAM_END_EVENT;
        yaml_event_delete(&ev);
    }
}

/* An empty file is refused. It means that a volume was not mounted, or that a full disk cut the file, and the
 * defaults would start another, empty server. */
static bool is_lost(struct config_loader *l, const char *file, FILE *f)
{
    struct stat st;
    if (fstat(fileno(f), &st) != 0) {
        config_problem(l, file, strerror(errno));
        return true;
    }
    if (S_ISDIR(st.st_mode)) {
        config_problem(l, file,
                       "a folder is there instead of the configuration file (is a volume missing from the container?)");
        return true;
    }
    if (S_ISREG(st.st_mode) && st.st_size == 0) {
        config_problem(l, file,
                       "the file is empty (is a volume missing from the container?); `pillarbox config` prints a "
                       "configuration file with all defaults");
        return true;
    }
    return false;
}

enum err config_file_load(struct config_loader *l, const char *file)
{
    yaml_parser_t parser;
    const int fd = file_open_read(file);
    FILE *f = fd < 0 ? NULL : fdopen(fd, "r");
    if (f == NULL) {
        config_problem(l, file, strerror(errno));
        return ERR_HERE(ERR_IO);
    }
    if (is_lost(l, file, f)) {
        fclose(f);
        return ERR_INVAL;
    }
    if (!yaml_parser_initialize(&parser)) {
        fclose(f);
        return ERR_NOMEM;
    }
    yaml_parser_set_input_file(&parser, f);
    file_walk(l, file, f, &parser);
    yaml_parser_delete(&parser);
    fclose(f);
    if (l->settings == 0) {
        config_warn(l, file, "the file sets nothing, so the defaults apply");
    }
    return OK;
}

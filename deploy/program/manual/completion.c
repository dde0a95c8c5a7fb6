#include "deploy/program/manual/completion.h"

#include <stdio.h>

#include "deploy/config/config_load.h"
#include "deploy/admin/ctl/ctl.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "deploy/admin/ctl/ctl_words.h"

#define TYPED_BYTES_MAX 4096

/* Bash splits words at "=", so the script splits the line itself, and offers only what follows the "=". */
static const char bash_script[] =
    "# Completes the commands of pillarbox(8) in bash.\n"
    "_pillarbox() {\n"
    "    local line=${COMP_LINE:0:COMP_POINT} words\n"
    "    read -ra words <<<\"$line\"\n"
    "    [[ $line == *[[:space:]] ]] && words+=(\"\")\n"
    "    mapfile -t COMPREPLY < <(\"${1/#\\~/$HOME}\" completion words \"${words[@]:1}\" 2>/dev/null)\n"
    "    if [[ ${words[-1]} == *=* && $COMP_WORDBREAKS == *=* ]]; then\n"
    "        COMPREPLY=(\"${COMPREPLY[@]#*=}\")\n"
    "    elif [[ ${COMPREPLY[0]-} == *= ]]; then\n"
    "        compopt -o nospace\n"
    "    fi\n"
    "}\n"
    "complete -o default -F _pillarbox pillarbox\n";

static const char zsh_script[] =
    "#compdef pillarbox\n"
    "# Completes the commands of pillarbox(8) in zsh.\n"
    "_pillarbox() {\n"
    "    local -a found\n"
    "    found=(${(f)\"$(${~words[1]} completion words \"${(@Q)words[2,CURRENT]}\" 2>/dev/null)\"})\n"
    "    if (( ! $#found )); then\n"
    "        compset -P '*='\n"
    "        _files\n"
    "    elif [[ $found[1] == *= ]]; then\n"
    "        compadd -Q -S '' -a found\n"
    "    else\n"
    "        compadd -Q -a found\n"
    "    fi\n"
    "}\n"
    "if [[ $zsh_eval_context[-1] == loadautofunc ]]; then\n"
    "    _pillarbox \"$@\"\n"
    "else\n"
    "    compdef _pillarbox pillarbox\n"
    "fi\n";

static const char fish_script[] =
    "# Completes the commands of pillarbox(8) in fish.\n"
    "function __pillarbox_words\n"
    "    set -l words (commandline -opc)\n"
    "    set -l word (commandline -ct)\n"
    "    set -l found ($words[1] completion words $words[2..-1] \"$word\" 2>/dev/null)\n"
    "    set -q found[1]; and printf '%s\\n' $found\n"
    "end\n"
    "complete -c pillarbox -n '__pillarbox_words >/dev/null' -f -a '(__pillarbox_words)'\n";

/* The line up to the cursor. */
struct typed {
    char **words; /* the finished ones, behind the command's name */
    int n;
    const char *previous;
    struct slice partial;
};

static bool begins_with(struct slice text, struct slice start)
{
    return slice_eq(slice_sub(text, 0, start.n), start);
}

static void word_offer(const struct typed *t, struct slice word)
{
    if (word.n > 0 && begins_with(word, t->partial)) {
        printf("%.*s\n", (int)word.n, (const char *)word.p);
    }
}

/* --- keys --- */

static void assignment_offer(const struct typed *t, const char *key, struct slice value)
{
    char text[200];
    snprintf(text, sizeof(text), "%s=%.*s", key, (int)value.n, (const char *)value.p);
    word_offer(t, slice_str(text));
}

static void keys_offer(const struct typed *t)
{
    bool has_key = slice_find(t->partial, '=') < t->partial.n;
    for (const struct config_key *k = config_keys; k < config_keys + config_keys_n; k++) {
        struct slice values = slice_str(k->choices);
        if (k->kind == CONFIG_BOOL) {
            values = slice_str("true|false");
        }
        if (!has_key) {
            assignment_offer(t, k->key, slice_str(""));
        }
        while (has_key && values.n > 0) {
            assignment_offer(t, k->key, piece_cut(&values, '|'));
        }
    }
}

/* --- options, as a command's arguments name them: "DOMAIN [--check] [--mx HOST]..." --- */

/* Finds the next option, and removes all up to its end from the text. Empty: there is none. */
static struct slice option_next(const char **io_args)
{
    const char *start = strstr(*io_args, "--");
    if (start == NULL) {
        return slice_str("");
    }
    *io_args = start + strcspn(start, " ])|");
    return slice_make(start, (size_t)(*io_args - start));
}

static bool option_takes_value(const char *args, const char *option)
{
    for (struct slice o = option_next(&args); o.n > 0; o = option_next(&args)) {
        if (slice_eq_str(o, option)) {
            return args[0] == ' ' && strchr("[(|-", args[1]) == NULL;
        }
    }
    return false;
}

static void options_offer(const struct typed *t, const char *args)
{
    if (begins_with(t->partial, slice_str("-")) && !option_takes_value(args, t->previous)) {
        for (struct slice o = option_next(&args); o.n > 0; o = option_next(&args)) {
            word_offer(t, o);
        }
    }
}

/* --- ctl --- */

/* The words without options and their values, each followed by a space: "user add alice@example.test ". */
static enum err verbs_gather(const struct typed *t, const char *args, struct buf *out)
{
    for (int i = 0; i < t->n; i++) {
        if (option_takes_value(args, t->words[i])) {
            i++;
        } else if (t->words[i][0] != '-' && (out->len > 0 || strcmp(t->words[i], "help") != 0)) {
            TRY(buf_printf(out, "%s ", t->words[i]));
        }
    }
    return OK;
}

static void ctl_offer(const struct typed *t, const char *args)
{
    const struct verb_def *chosen = NULL;
    struct slice offered = slice_str("");
    SCOPED_BUF(gathered, TYPED_BYTES_MAX);
    if (verbs_gather(t, args, &gathered) != OK) {
        return;
    }
    struct slice verbs = buf_slice(&gathered);
    for (const struct verb_def *p = ctl_command_next(NULL); p != NULL; p = ctl_command_next(p)) {
        struct slice name = slice_str(p->name);
        struct slice rest = slice_sub(name, verbs.n, name.n);
        struct slice next = piece_cut(&rest, ' ');
        if (begins_with(name, verbs) && !slice_eq(next, offered)) { /* the table is sorted */
            word_offer(t, next);
            offered = next;
        } else if (verbs.n > name.n && begins_with(verbs, name) && verbs.p[name.n] == ' ') {
            chosen = p;
        }
    }
    if (chosen != NULL) {
        char room[CTL_USAGE_BYTES];
        options_offer(t, ctl_usage(chosen, room));
    }
}

/* --- the line --- */

/* Offers the words of arguments that are only a choice: "bash|zsh|fish". */
static void choices_offer(const struct typed *t, const char *args)
{
    for (struct slice rest = slice_str(args); t->n == 0 && strchr(args, ' ') == NULL && rest.n > 0;) {
        word_offer(t, piece_cut(&rest, '|'));
    }
}

static void arguments_offer(const struct typed *t, const struct command *c)
{
    if (strcmp(t->previous, "--set") == 0) {
        keys_offer(t);
    } else if (!option_takes_value(c->args, t->previous)) {
        if (strcmp(c->name, "ctl") == 0) {
            ctl_offer(t, c->args);
        }
        choices_offer(t, c->args);
        options_offer(t, c->args);
    }
}

static void words_offer(int argc, char **argv)
{
    struct typed t = {.words = argv + 1, .n = argc - 2, .partial = slice_str(argv[argc - 1])};
    for (const struct command *c = commands; c->name != NULL; c++) {
        if (argc == 1) {
            word_offer(&t, slice_str(c->name));
        } else if (strcmp(c->name, argv[0]) == 0) {
            t.previous = argv[argc - 2];
            arguments_offer(&t, c);
        }
    }
}

int completion_run(const struct command *self, int argc, char **argv)
{
    static const struct {
        const char *shell;
        const char *script;
    } scripts[] = {{"bash", bash_script}, {"zsh", zsh_script}, {"fish", fish_script}};
    (void)self;
    if (argc > 1 && strcmp(argv[0], "words") == 0) {
        words_offer(argc - 1, argv + 1);
        return 0;
    }
    for (size_t i = 0; argc == 1 && i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        if (strcmp(argv[0], scripts[i].shell) == 0) {
            return fputs(scripts[i].script, stdout) < 0 || fflush(stdout) != 0;
        }
    }
    return COMMAND_USAGE;
}

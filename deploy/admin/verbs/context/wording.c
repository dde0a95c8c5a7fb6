#include "deploy/admin/verbs/context/wording.h"

#include <stdio.h>

#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/context/result.h"
#include "deploy/admin/verbs/context/text.h"

const char *verb_size_text(uint64_t bytes, char out[VERB_SIZE_TEXT_BYTES])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    double size = (double)bytes;
    size_t unit = 0;
    for (; size >= 1023.95; unit++) {
        size /= 1024;
    }
    snprintf(out, VERB_SIZE_TEXT_BYTES, "%.*f %s", unit > 0, size, units[unit]);
    return out;
}

/* NULL if the word is none of the verb's options. */
static const char *member_of_option(const struct verb_def *def, struct slice word)
{
    char option[64];
    for (const struct verb_param *p = def->params; p != NULL && p->name != NULL; p++) {
        if (slice_eq_str(word, verb_option_name(p->name, option))) {
            return verb_member_name(p);
        }
    }
    return NULL;
}

const char *verb_wording(const struct verb *v, const char *text, char out[VERB_WORDING_BYTES])
{
    if (verb_form(v) != FORM_DATA || v->def == NULL) {
        return text;
    }
    return verb_wording_for_api(v->def, text, out);
}

const char *verb_wording_for_api(const struct verb_def *def, const char *text, char out[VERB_WORDING_BYTES])
{
    if (strstr(text, "--") == NULL) {
        return text;
    }
    bool quoted = false; /* a whole command */
    for (size_t n = 0; *text != '\0' && n < VERB_WORDING_BYTES;) {
        size_t word = strcspn(text, " (),:;`");
        word += word == 0;
        quoted = quoted != (*text == '`');
        const char *member = member_of_option(def, slice_make(text, word - (word > 1 && text[word - 1] == '.')));
        if (member != NULL && !quoted) {
            n += (size_t)snprintf(out + n, VERB_WORDING_BYTES - n, "`%s`", member);
            word -= text[word - 1] == '.';
        } else {
            n += (size_t)snprintf(out + n, VERB_WORDING_BYTES - n, "%.*s", (int)word, text);
        }
        text += word;
    }
    return out;
}

#include "deploy/admin/verbs/directory/delimiters.h"

#include "deploy/admin/verbs/directory/setting.h"

enum err verb_delimiters_stored(struct verb *v, const char **out)
{
    Pb__Setting *setting = NULL;
    enum err e = verb_setting_get(v, PB__SETTING_KIND__SETTING_DELIMITERS, "*", &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    const bool stored = setting != NULL && setting->delimiters != NULL;
    *out = stored ? setting->delimiters->characters : NULL;
    return OK;
}

enum err verb_delimiters(struct verb *v, struct detail_delimiters *out)
{
    const char *stored;
    TRY(verb_delimiters_stored(v, &stored));
    *out = detail_delimiters_stored(stored);
    return OK;
}

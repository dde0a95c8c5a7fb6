#include "deploy/admin/migration/job/skipped_folders.h"

#include <inttypes.h>
#include <stdio.h>

/* By its stored name. */
static bool skipped_folders_have(const Pb__Source *source, const char *name)
{
    for (size_t i = 0; i < source->n_skip_folders; i++) {
        const size_t n = strlen(source->skip_folders[i]);
        if (strncmp(name, source->skip_folders[i], n) == 0 && (name[n] == '\0' || name[n] == '/')) {
            return true;
        }
    }
    return false;
}

void skipped_folders_drop(struct account_job *j, const struct reader_options *options)
{
    const Pb__Source *source = run_source(j->run, j->account->state.source);
    struct reader_account *a = &j->at_source;
    size_t kept = 0;
    for (size_t i = 0; i < a->n_folders; i++) {
        const struct reader_folder folder = a->folders[i];
        if (!skipped_folders_have(source, folder.name)) {
            a->folders[i] = a->folders[kept];
            a->folders[kept++] = folder;
        } else if (folder.messages > 0) {
            char text[JOB_WHY_BYTES_MAX];
            (void)snprintf(text, sizeof(text),
                           "%s: its %" PRIu32
                           " items are not imported, because --skip-folders of `source add` excludes the folder",
                           folder.name, folder.messages);
            options->report(options->user, READER_NOTE, text);
        }
    }
    j->skipped = a->folders + kept;
    j->n_skipped = a->n_folders - kept;
    a->n_folders = kept;
    kept = 0;
    for (size_t i = 0; i < a->n_subscriptions; i++) {
        if (!skipped_folders_have(source, a->subscriptions[i])) {
            a->subscriptions[kept++] = a->subscriptions[i];
        }
    }
    a->n_subscriptions = kept;
}

#include "storage/directory/invitations.h"

#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "storage/directory/settings.h"

#define MAIL_ID_BYTES_MAX 64

static bool failure_field_is_valid(const char *text, size_t bytes_max)
{
    return text[0] != '\0' && strlen(text) <= bytes_max;
}

bool dir_invitation_failure_is_valid(const Pb__InvitationFailure *failure)
{
    return failure_field_is_valid(failure->user, DIR_ADDRESS_BYTES_MAX) &&
           failure_field_is_valid(failure->mail_id, MAIL_ID_BYTES_MAX) &&
           failure_field_is_valid(failure->reason, QUEUE_REPLY_BYTES_MAX);
}

enum err dir_invitation_fail(const struct store *s, const Pb__InvitationFailure *failure, uint64_t index)
{
    Pb__Setting *setting = NULL;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(store_optional(dir_setting_get(s, PB__SETTING_KIND__SETTING_RECOVERY, failure->user, &arena, &setting)));
    Pb__Invitation *invitation = setting != NULL ? setting->recovery->invitation : NULL;
    if (invitation == NULL || strcmp(invitation->mail_id, failure->mail_id) != 0 || invitation->failure[0] != '\0') {
        return OK;
    }
    invitation->failure = failure->reason;
    setting->version = index;
    return dir_setting_put(s, setting);
}

#include "frontend/imap/mailboxes/imap_oldname.h"

#include "frontend/backend/dot_levels.h"
#include "frontend/imap/mailboxes/imap_list.h"
#include "proto/base/scope.h"
#include "proto/message/normal.h"

#define LINE_SEPARATOR "\xe2\x80\xa8"
#define PARAGRAPH_SEPARATOR "\xe2\x80\xa9"

/* NULL: the arena is full. */
static char *composed(const char *name, struct arena *arena)
{
    struct slice nfc;
    if (normal_stable(arena, slice_str(name), NORMAL_NFC, &nfc) != OK) {
        return NULL;
    }
    return arena_slice_str(arena, nfc);
}

bool imap_new_name(struct imap_cursor *c, char *given, char **out)
{
    char *name = given;
    /* RFC 9755, 3. Storage refuses the control characters. */
    bool separator = strstr(given, LINE_SEPARATOR) != NULL || strstr(given, PARAGRAPH_SEPARATOR) != NULL;
    if ((separator && (c->enabled & IMAP_ENABLED_UNICODE) != 0) || dot_level_is_in(given)) {
        name = arena_slice_str(c->arena, slice_str(IMAP_NO_NAME));
    } else if ((c->enabled & IMAP_ENABLED_REV2) != 0) {
        name = composed(given, c->arena);
    }
    *out = name;
    return name != NULL || imap_parse_nomem(c);
}

/* What storage says of the name, with the client's spelling of the account. */
static enum err describe(struct imap_session *s, const char *name, struct arena *arena, Pb__MailboxInfo *out)
{
    struct imap_location at;
    TRY(imap_locate(s, name, arena, &at));
    Pb__MailboxInfo *info;
    TRY(imap_mailbox_info(s, &at, RIGHTS_MYRIGHTS, arena, &info));
    *out = *info;
    out->has_children = out->has_children || out->noselect;
    return imap_client_info(s, at.account, out, arena);
}

void imap_oldname_announce(struct imap_session *s, const char *oldname, const char *name)
{
    if (!imap_enabled(s, IMAP_ENABLED_REV2)) {
        return;
    }
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    char *nfc = composed(name, &arena);
    if (nfc == NULL || strcmp(nfc, oldname) == 0) {
        return;
    }
    Pb__MailboxInfo info = PB__MAILBOX_INFO__INIT;
    enum err e = describe(s, name, &arena, &info);
    if (e == ERR_NOTFOUND) {
        info.name = nfc;
        info.nonexistent = true;
    } else if (e != OK) {
        return;
    }
    if (strcmp(info.name, oldname) != 0) {
        imap_list_write_one(&s->out, &info, oldname);
    }
}

void imap_oldname_selected(struct imap_session *s, const Pb__MailboxInfo *info, const char *given)
{
    if (!imap_enabled(s, IMAP_ENABLED_REV2)) {
        return;
    }
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    Pb__MailboxInfo listed = *info;
    if (imap_client_info(s, imap_selected_account(s), &listed, &arena) != OK) {
        listed.name = (char *)(uintptr_t)given;
    }
    listed.subscribed = false; /* nobody has asked, and a share's owner does not know it */
    imap_list_write_one(&s->out, &listed, strcmp(listed.name, given) == 0 ? NULL : given);
}

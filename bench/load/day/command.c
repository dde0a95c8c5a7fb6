#include "bench/load/day/command.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "bench/load/day/day.h"
#include "proto/base/b64.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

static enum err put_user(const struct session *s, struct buf *out)
{
    return buf_printf(out, "u%04" PRIu64 "@%s", s->account->number, s->day->o->domain);
}

static enum err put_auth_plain(const struct session *s, struct buf *out)
{
    SCOPED_BUF(plain, 1024);
    TRY(buf_append_u8(&plain, 0));
    TRY(put_user(s, &plain));
    TRY(buf_printf(&plain, "%c%s", 0, s->account->password));
    return b64_encode(out, buf_slice(&plain));
}

static enum err put_message(const struct session *s, size_t from_offset, struct buf *out)
{
    char date[64];
    struct tm tm;
    time_t now = (time_t)clock_wall_s(clock_system());
    (void)strftime(date, sizeof(date), "%a, %d %b %Y %H:%M:%S +0000", gmtime_r(&now, &tm));
    TRY(buf_printf(out, "Date: %s\r\nMessage-ID: <%" PRIx64 "@sender.example>\r\n", date, s->pick));
    return buf_append_slice(out, slice_sub(s->message->octets, from_offset, SIZE_MAX));
}

static enum err put_own_message(const struct session *s, struct buf *out)
{
    TRY(buf_append_str(out, "From: "));
    TRY(put_user(s, out));
    TRY(buf_append_str(out, "\r\n"));
    return put_message(s, s->message->from_bytes, out);
}

static enum err put_value(struct session *s, char which, struct buf *out)
{
    const struct inbox *inbox = &s->inbox;
    switch (which) {
    case 'u':
        return put_user(s, out);
    case 'p':
        return buf_append_str(out, s->account->password);
    case 'a':
        return put_auth_plain(s, out);
    case 'm':
        return put_message(s, 0, out);
    case 'o':
        return put_own_message(s, out);
    case 'w':
        return buf_append_str(out, s->message->word);
    case 'h':
        return buf_append_str(out, inbox->hits);
    case 's':
        return buf_append_u64_dec(out, inbox->exists - s->pick % SESSION_PAGE % u64_max(inbox->exists, 1));
    case 'f':
        return buf_append_str(out, inbox->flagged ? "-FLAGS" : "+FLAGS");
    case 'e':
        return buf_append_u64_dec(out, inbox->exists);
    case 'n':
        TRY(buf_printf(out, "%" PRIu64 ":%" PRIu64, s->fetched + 1, inbox->exists));
        s->fetched = inbox->exists;
        return OK;
    case 'q':
        return buf_printf(out, "%" PRIu64 " %" PRIu64, inbox->uidvalidity, inbox->modseq);
    default:
        return ERR_INVAL;
    }
}

enum err command_write(struct session *s)
{
    for (const char *p = s->step->text; *p != '\0';) {
        size_t plain = strcspn(p, "$");
        TRY(buf_append(&s->link.out, p, plain));
        p += plain;
        if (*p == '$') {
            TRY(put_value(s, p[1], &s->link.out));
            p += 2;
        }
    }
    return OK;
}

/* Leaves *io as it is unless the line is BEFORE, a number, AFTER and anything. */
static void learn_number(struct slice line, const char *before, const char *after, uint64_t *io)
{
    if (!slice_istarts_with(line, before)) {
        return;
    }
    struct slice rest = slice_sub(line, strlen(before), line.n);
    size_t end = slice_find(rest, (uint8_t)after[0]);
    uint64_t number;
    if (slice_istarts_with(slice_sub(rest, end, rest.n), after) && slice_u64(slice_sub(rest, 0, end), &number) == OK) {
        *io = number;
    }
}

static void learn_hits(struct inbox *inbox, struct slice uids)
{
    size_t n = 0;
    for (unsigned hits = 1; n < uids.n && n + 1 < sizeof(inbox->hits); n++) {
        if (uids.p[n] == ' ' && hits++ == SESSION_PAGE) {
            break;
        }
        inbox->hits[n] = (char)(uids.p[n] == ' ' ? ',' : uids.p[n]);
    }
    inbox->hits[n] = '\0';
}

void command_learn(struct session *s, struct slice line)
{
    struct inbox *inbox = &s->inbox;
    if (s->kind == KIND_POP3 && strcmp(s->step->text, "STAT\r\n") == 0) {
        learn_number(line, "+OK ", " ", &inbox->exists);
    }
    if (line.p[0] != '*') {
        return;
    }
    learn_number(line, "* ", " EXISTS", &inbox->exists);
    learn_number(line, "* OK [UIDVALIDITY ", "]", &inbox->uidvalidity);
    learn_number(line, "* OK [HIGHESTMODSEQ ", "]", &inbox->modseq);
    if (slice_istarts_with(line, "* SORT")) {
        learn_hits(inbox, slice_trim(slice_sub(line, strlen("* SORT"), line.n)));
    } else if (s->kind == KIND_READ && memmem(line.p, line.n, "BODYSTRUCTURE", 13) != NULL) {
        inbox->flagged = memmem(line.p, line.n, "\\Flagged", 8) != NULL;
    }
}

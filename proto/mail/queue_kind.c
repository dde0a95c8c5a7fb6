#include "proto/mail/queue_kind.h"

#include "proto/base/piece.h"
#include "proto/mail/queue.h"

static const char *const kind_names[QUEUE_KINDS_MAX + 1] = {[PB__QUEUE_KIND__KIND_UNKNOWN] = "",
                                                            [PB__QUEUE_KIND__KIND_OWN] = "own",
                                                            [PB__QUEUE_KIND__KIND_FORWARDED] = "forwarded",
                                                            [PB__QUEUE_KIND__KIND_NOTICE] = "notice",
                                                            [PB__QUEUE_KIND__KIND_JUNK] = "junk"};

Pb__QueueKind queue_kind_of(const Pb__QueueMessage *m)
{
    const bool expendable = (m->flags & QUEUE_FLAG_EXPENDABLE) != 0;
    if (m->kind >= PB__QUEUE_KIND__KIND_OWN && m->kind <= PB__QUEUE_KIND__KIND_JUNK) {
        return m->kind;
    }
    if (expendable && m->sender[0] != '\0') { /* Only a forward has a rewritten sender. */
        return PB__QUEUE_KIND__KIND_JUNK;
    }
    if (expendable || m->reverse_path[0] == '\0') {
        return PB__QUEUE_KIND__KIND_NOTICE;
    }
    if ((m->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REDIRECTED | QUEUE_FLAG_MX)) != 0) {
        return PB__QUEUE_KIND__KIND_FORWARDED;
    }
    return PB__QUEUE_KIND__KIND_OWN;
}

const char *queue_kind_name(Pb__QueueKind kind)
{
    return kind_names[kind];
}

static enum err kind_parse(struct slice word, uint32_t *io_kinds)
{
    for (Pb__QueueKind kind = PB__QUEUE_KIND__KIND_OWN; kind <= PB__QUEUE_KIND__KIND_JUNK; kind++) {
        if (slice_ieq_str(word, kind_names[kind])) {
            *io_kinds |= queue_kind_bit(kind);
            return OK;
        }
    }
    return ERR_INVAL;
}

enum err queue_kinds_parse(struct slice list, uint32_t *out)
{
    uint32_t kinds = 0;
    do {
        TRY(kind_parse(piece_take(&list, ','), &kinds));
    } while (list.n > 0);
    *out = kinds;
    return OK;
}

size_t queue_kinds_names(uint32_t kinds, const char *out[QUEUE_KINDS_MAX])
{
    size_t n = 0;
    for (Pb__QueueKind kind = PB__QUEUE_KIND__KIND_OWN; kind <= PB__QUEUE_KIND__KIND_JUNK; kind++) {
        if ((kinds & queue_kind_bit(kind)) != 0) {
            out[n++] = kind_names[kind];
        }
    }
    return n;
}

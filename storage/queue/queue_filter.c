#include "storage/queue/queue_filter.h"

#include "proto/mail/queue.h"
#include "proto/mail/queue_kind.h"
#include "proto/message/mail_address.h"

bool queue_filter_address(struct arena *arena, const char *wanted, const char *address)
{
    return mail_address_same(arena, slice_str(wanted), slice_str(address));
}

bool queue_filter_domain(struct arena *arena, const char *domain, const char *address)
{
    char *ascii;
    return mail_address_to_ascii(arena, slice_str(address), &ascii) == OK &&
           slice_ieq_str(slice_str(domain), mail_address_domain(ascii));
}

const char *queue_filter_sender(const Pb__QueueMessage *message)
{
    return message->sender[0] != '\0' ? message->sender : message->reverse_path;
}

bool queue_filter_from(struct arena *arena, const char *from, const char *address)
{
    if (mail_address_has_at(slice_str(from))) {
        return queue_filter_address(arena, from, address);
    }
    struct mail_address parts = mail_address_split_str(address);
    return parts.has_at && slice_ieq_str(parts.domain, from);
}

static bool journal_matches(const char *wanted, const Pb__QueueJournal *journal)
{
    return wanted[0] == '\0' || (journal != NULL && (strcmp(wanted, "*") == 0 || strcmp(wanted, journal->owner) == 0));
}

bool queue_filter_message(struct arena *arena, const Pb__QueueFilter *f, const Pb__QueueMessage *message)
{
    if ((f->id[0] != '\0' && strcmp(f->id, message->id) != 0) || !queue_kinds_match(f->kinds, queue_kind_of(message)) ||
        !journal_matches(f->journal, message->journal)) {
        return false;
    }
    if (f->from[0] == '\0') {
        return true;
    }
    if (strcmp(f->from, "<>") == 0) {
        return message->reverse_path[0] == '\0';
    }
    /* Mail that an account forwards was written to its owner, and must not go when the account's spam is dropped. */
    if ((message->flags & QUEUE_FLAG_REDIRECTED) != 0 &&
        strcmp(queue_filter_sender(message), message->originator) == 0) {
        return false;
    }
    bool submitted = (message->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REDIRECTED)) == 0;
    return queue_filter_from(arena, f->from, queue_filter_sender(message)) ||
           (submitted && queue_filter_from(arena, f->from, message->originator));
}

bool queue_filter_parcel(struct arena *arena, const Pb__QueueFilter *f, Pb__QueueParcel *parcel)
{
    if (f->domain[0] != '\0' && !slice_ieq_str(slice_str(f->domain), parcel->domain)) {
        return false;
    }
    if (f->to[0] == '\0') {
        return true;
    }
    size_t kept = 0;
    for (size_t i = 0; i < parcel->n_rcpts; i++) {
        if (queue_filter_address(arena, f->to, parcel->rcpts[i]->address)) {
            parcel->rcpts[kept++] = parcel->rcpts[i];
        }
    }
    parcel->n_rcpts = kept;
    return kept > 0;
}

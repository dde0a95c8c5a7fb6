/* Lists the messages of a folder, with their dates. */
extern "C" {
#include "proto/mail/flags.h"
}

#include "../storage/wire.h"
#include "post.h"

namespace post
{

uint64_t mailbox_of(const Account &a, const std::string &folder)
{
    for (const auto &[id, box] : a.boxes) {
        if (box.names.count(folder) != 0) {
            return id;
        }
    }
    return 0;
}

Pb__ReadFetch fetch_of_dates(const Account &a, const std::string &folder)
{
    static const std::string all = mail::pack_range(1, UINT32_MAX - 1);
    Pb__ReadFetch op = PB__READ_FETCH__INIT;
    op.account = a.id;
    op.mailbox = mailbox_of(a, folder);
    op.uids = mail::bytes_of(all);
    op.columns = FETCH_COL_INTERNAL;
    return op;
}

Listing listing_of(const Answer &fetched)
{
    auto r = mail::unpack<Pb__ReadFetchResult>(fetched.meta);
    Listing dates;
    for (size_t i = 0; i < r->rows; i++) {
        dates[get_le32(r->uid.data + 4 * i)] = get_le64(r->internal_s.data + 8 * i);
    }
    return dates;
}

} // namespace post

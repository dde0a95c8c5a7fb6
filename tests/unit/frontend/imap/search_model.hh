/* A mailbox of 63 messages in memory, against which imap_search_split is checked. Bit n of a mask stands for the
 * message with UID n, whose size and MODSEQ are also n. */
#pragma once

#include <algorithm>
#include <cstdint>

extern "C" {
#include "frontend/imap/session/imap_search_split.h"
#include "proto/mail/search_limits.h"
#include "proto/rpc/transport/frame.h"
}

struct SearchModel {
    uint64_t existing = ~UINT64_C(1);
    size_t requests = 0;
    size_t keys_sent = 0;

    static uint64_t mask_of(const uidset *uids)
    {
        uint64_t mask = 0;
        for (uint32_t uid = uidset_next(uids, 0); uid != 0 && uid < 64; uid = uidset_next(uids, uid)) {
            mask |= UINT64_C(1) << uid;
        }
        return mask;
    }

    /* Knows ALL, LARGER, SMALLER and UID. Any other key matches no message. */
    static uint64_t evaluate(const Pb__SearchKey *k)
    {
        uint64_t all = ~UINT64_C(0);
        uint64_t any = 0;
        for (size_t i = 0; i < k->n_children; i++) {
            const uint64_t child = evaluate(k->children[i]);
            all &= child;
            any |= child;
        }
        if (k->op == PB__SEARCH_KEY__OP__AND || k->op == PB__SEARCH_KEY__OP__ALL) {
            return all;
        }
        if (k->op == PB__SEARCH_KEY__OP__NOT) {
            return ~all;
        }
        if (k->op == PB__SEARCH_KEY__OP__LARGER) {
            return ~UINT64_C(1) << std::min<uint64_t>(k->number, 63);
        }
        if (k->op == PB__SEARCH_KEY__OP__SMALLER) {
            return ~(~UINT64_C(0) << std::min<uint64_t>(k->number, 63));
        }
        if (k->uids.len > 0) {
            uidset uids;
            uidset_init(&uids);
            any = uidset_decode(&uids, slice_make(k->uids.data, k->uids.len), SIZE_MAX) == OK ? mask_of(&uids) : 0;
            uidset_fini(&uids);
        }
        return any;
    }

    /* Runs a program through imap_search_split. ERR_LIMIT: storage would have refused one of its requests. */
    enum err search(Pb__SearchKey *key, uint64_t *out_mask, uint64_t *out_modseq)
    {
        uidset found;
        uidset_init(&found);
        enum err e = imap_search_split(key, answer, this, &found, out_modseq);
        *out_mask = uidset_max(&found) < 64 ? mask_of(&found) : 1;
        uidset_fini(&found);
        return e;
    }

  private:
    static bool fits(const Pb__SearchKey *k, size_t depth, size_t *io_keys)
    {
        bool ok = depth <= SEARCH_DEPTH_MAX && ++*io_keys <= SEARCH_KEYS_MAX;
        for (size_t i = 0; ok && i < k->n_children; i++) {
            ok = fits(k->children[i], depth + 1, io_keys);
        }
        return ok;
    }

    static enum err answer(void *ctx, Pb__SearchKey *key, uidset *out, uint64_t *out_modseq)
    {
        SearchModel *m = static_cast<SearchModel *>(ctx);
        size_t keys = 0;
        if (!fits(key, 1, &keys) || pb__search_key__get_packed_size(key) > RPC_FRAME_BYTES_MAX - 4096) {
            return ERR_LIMIT;
        }
        m->requests++;
        m->keys_sent += keys;
        const uint64_t mask = evaluate(key) & m->existing;
        uidset_clear(out);
        for (uint32_t uid = 1; uid < 64; uid++) {
            if ((mask >> uid & 1) != 0) {
                TRY(uidset_add(out, uid));
            }
        }
        *out_modseq = uidset_max(out);
        return OK;
    }
};

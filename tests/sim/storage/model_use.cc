/* The model of special uses: they follow the known names, and end below Trash. */
extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/special_use.h"
}

#include "model.h"

namespace mail
{

static unsigned rank_of(uint32_t use, const std::string &name)
{
    return special_use_rank(use, slice_str(name.c_str()));
}

static bool is_below_trash(const Account &a, const std::string &name)
{
    for (size_t at = name.find('/'); at != std::string::npos; at = name.find('/', at + 1)) {
        const std::string parent = name.substr(0, at);
        const MailboxRef &m = a.tree.at(parent);
        if (special_use_is_trash(slice_str(parent.c_str()), m == nullptr ? SPECIAL_USE_NONE : m->special_use)) {
            return true;
        }
    }
    return false;
}

/* Whether another folder keeps this one from the use of its name. */
static bool has_rival(const Account &a, const std::string &name, uint32_t use)
{
    const unsigned own = rank_of(use, name);
    bool holder = false;
    bool better_name = false;
    for (const auto &[other, m] : a.tree) {
        if (m == nullptr || is_below_trash(a, other)) {
            continue;
        }
        const unsigned rank = rank_of(use, other);
        if (m->special_use == use && (own != SPECIAL_RANK_USUAL || rank != SPECIAL_RANK_UNKNOWN)) {
            return true;
        }
        holder = holder || m->special_use == use;
        better_name = better_name || (m->special_use == SPECIAL_USE_NONE && rank < own);
    }
    return !holder && better_name;
}

void Model::use_set(Account &a, Mailbox &m, uint32_t use)
{
    if (m.special_use != use) {
        m.special_use = use;
        m.modseq = tick(a);
    }
}

void Model::use_by_name(const Entry &e, Account &a, const std::string &name)
{
    const uint32_t use = special_use_of_name(slice_str(name.c_str()));
    const MailboxRef named = a.tree.at(name);
    if (e.level < LEVEL_SPECIAL_FOLDERS || named == nullptr || use == SPECIAL_USE_NONE || named->special_use == use ||
        has_rival(a, name, use)) {
        return;
    }
    for (const auto &[other, m] : a.tree) {
        if (m != nullptr && m->special_use == use) {
            use_set(a, *m, SPECIAL_USE_NONE);
        }
    }
    use_set(a, *named, use);
}

void Model::use_after_rename(const Entry &e, Account &a, const std::string &name)
{
    if (e.level < LEVEL_SPECIAL_FOLDERS || !is_below_trash(a, name)) {
        use_by_name(e, a, name);
        return;
    }
    for (const auto &[other, m] : a.tree) {
        if (m != nullptr && (other + "/").compare(0, name.size() + 1, name + "/") == 0) {
            use_set(a, *m, SPECIAL_USE_NONE);
        }
    }
}

} // namespace mail

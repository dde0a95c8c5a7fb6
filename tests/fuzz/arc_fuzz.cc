/* Any bytes as a message with ARC sets: the work is bounded, and the parts of the result agree. */
extern "C" {
#include "frontend/verify/dkim/arc.h"
#include "frontend/verify/dkim/arc_sets.h"
}

#include "tests/unit/frontend/verify/signatures_fixture.hh"

using namespace signed_mail;

/* A relay gets the number of sets from another process, and accepts only one that the header has. */
static void check_restored(struct slice header, uint32_t instances)
{
    struct arena arena;
    struct arc_result one, next;
    arena_init(&arena, 1 << 20);
    ASSERT(arc_result_restore(header, instances, false, &arena, &one) == OK);
    ASSERT(arc_result_restore(header, instances + 1, false, &arena, &next) == OK);
    ASSERT(instances == 0 || !one.sealable || !next.sealable);
    arena_fini(&arena);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Keys keys;
    keys.records["*"] = {RSA_RECORD};
    const Checked c = check(std::string(data, data + size), keys);
    const bool passes = c.chain.verdict == VERDICT_PASS;
    ASSERT(c.begun == OK && keys.asked <= DKIM_SIGNATURES_MAX + DKIM_FORMS + ARC_SETS_MAX);
    ASSERT(passes || c.chain.verdict == VERDICT_FAIL || (c.chain.verdict == VERDICT_NONE && c.chain.instances == 0));
    ASSERT(passes == !c.sealer.empty() && passes == (c.chain.chain != nullptr));
    ASSERT(passes || !c.chain.dmarc_passed);
    ASSERT(!c.chain.sealable || c.chain.instances < ARC_SETS_MAX);
    check_restored(slice_make(data, size), c.chain.instances);
    struct slice author;
    (void)arc_results_dmarc_passed(slice_make(data, size), &author);
    return 0;
}

/* Any bytes as a source's responses to the search for a message. They read the same however they are cut, and no
 * folder's name makes a command of its own. */
#include <cstdlib>
#include <sstream>
#include <string>

extern "C" {
#include "frontend/source/source_search.h"
#include "proto/base/scope.h"
}

namespace
{

std::string commands_for(slice all, size_t step, bool *out_found)
{
    const header_search header = {"Field", slice_str("value"), 0};
    SCOPED_BUF(why, SOURCE_WHY_BYTES);
    SCOPED(source_search_fini) source_search_dialogue d = {};
    err e = source_search_begin(&d, &header, &why);
    size_t consumed = 0;
    for (size_t end = step; e == OK && end < all.n + step; end += step) {
        size_t n = 0;
        e = source_dialogue_feed(&d.dialogue, slice_sub(all, consumed, end), &n);
        consumed += n;
    }
    *out_found = d.found;
    const slice commands = buf_slice(&d.dialogue.commands);
    return {reinterpret_cast<const char *>(commands.p), commands.n};
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    bool found_whole;
    bool found_cut;
    const std::string whole = commands_for(slice_make(data, size), size + 1, &found_whole);
    if (whole != commands_for(slice_make(data, size), size / 512 + 1, &found_cut) || found_whole != found_cut) {
        abort();
    }
    std::istringstream lines(whole);
    for (std::string line; std::getline(lines, line) && !lines.eof();) {
        if (line.rfind("ps ", 0) != 0 || line.find('\r') != line.size() - 1) {
            abort();
        }
    }
    return 0;
}

/* Feeds a stream to the frame and the parser of ManageSieve, and writes down what they find: `atom` and `<string>` for
 * words, `!` for a syntax error, `long` and `large` for refusals, and `;` at each command's end. */
#pragma once

#include <string>

extern "C" {
#include "frontend/managesieve/managesieve_frame.h"
#include "frontend/managesieve/managesieve_parse.h"
#include "proto/base/assert.h"
}

class Transcript
{
  public:
    static constexpr uint64_t LITERAL_BYTES_MAX = 100;
    std::string text;

    Transcript()
    {
        managesieve_frame_init(&frame);
    }
    Transcript(const Transcript &) = delete;
    ~Transcript()
    {
        managesieve_frame_reset(&frame);
    }

    err feed(slice in)
    {
        while (in.n > 0) {
            size_t consumed;
            managesieve_frame_status status;
            TRY(managesieve_frame_feed(&frame, in, &consumed, &status));
            ASSERT(consumed <= in.n && frame.text.len <= MANAGESIEVE_LINE_BYTES_MAX + LITERAL_BYTES_MAX);
            in = slice_sub(in, consumed, in.n);
            note(status);
        }
        return OK;
    }

  private:
    managesieve_frame frame;

    void note(managesieve_frame_status status)
    {
        if (status == MANAGESIEVE_FRAME_LONG) {
            text += "long";
        } else if (status == MANAGESIEVE_FRAME_LITERAL && !frame.refused && frame.literal_bytes > LITERAL_BYTES_MAX) {
            text += "large";
            managesieve_frame_refuse(&frame);
        } else if (status == MANAGESIEVE_FRAME_DONE) {
            text += words() + ";";
            managesieve_frame_reset(&frame);
        }
    }

    std::string words()
    {
        managesieve_words found;
        std::string all;
        if (managesieve_parse(&frame.text, &found) != nullptr) {
            return "!";
        }
        for (size_t i = 0; i < found.n; i++) {
            std::string word(reinterpret_cast<const char *>(found.at[i].text.p), found.at[i].text.n);
            all += (i > 0 ? " " : "") + (found.at[i].is_string ? "<" + word + ">" : word);
        }
        return all;
    }
};

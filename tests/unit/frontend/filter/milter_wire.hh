/* What the test and the fuzzer of a milter's packets share. */
#pragma once

#include <string>
#include <vector>

extern "C" {
#include "frontend/filter/milter_packet.h"
}

inline std::string milter_words(const milter_packet &p)
{
    static const char *const names[] = {"",       "options",    "progress", "continue", "skip",   "accept", "discard",
                                        "refuse", "quarantine", "delete",   "insert",   "change", "body",   "envelope"};
    auto text = [](slice s) { return std::string(s.p, s.p + s.n); };
    std::string words = names[p.reply];
    if (p.reply == MILTER_OPTIONS) {
        return words + " " + std::to_string(p.version) + " " + std::to_string(p.steps);
    }
    if (p.reply == MILTER_REFUSE) {
        filter_outcome o = {};
        milter_packet_refusal(&p, &o);
        return (o.action == FILTER_DEFER ? "defer " : "reject ") + std::to_string(o.code) + " " + o.enhanced + " " +
               o.text;
    }
    if (p.reply == MILTER_FIELD_INSERT || p.reply == MILTER_FIELD_CHANGE) {
        words += " " + std::to_string(p.index) + " " + text(p.name);
    }
    return p.text.n == 0 ? words : words + " " + text(p.text);
}

/* Each packet in words, as the input arrives in pieces of this size. "bad" ends the list. */
inline std::vector<std::string> milter_parse(const std::string &input, size_t piece)
{
    std::vector<std::string> packets;
    std::string waiting;
    for (size_t at = 0; at < input.size(); at += piece) {
        waiting += input.substr(at, piece);
        slice rest = slice_make(waiting.data(), waiting.size());
        milter_packet p = {};
        err e = OK;
        while ((e = milter_packet_take(&rest, &p)) == OK && p.reply != MILTER_INCOMPLETE) {
            packets.push_back(milter_words(p));
        }
        if (e != OK) {
            packets.emplace_back("bad");
            break;
        }
        waiting.erase(0, waiting.size() - rest.n);
    }
    return packets;
}

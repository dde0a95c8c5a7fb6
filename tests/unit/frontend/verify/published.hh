/* DNS from a table, for the tests of SPF and DMARC. Questions and answers go through the resolver's own packet code, so
 * that names fare as they do in the program. */
#pragma once

#include <arpa/inet.h>
#include <map>
#include <set>
#include <string>
#include <vector>

extern "C" {
#include "frontend/dns/dns_packet.h"
#include "frontend/verify/resolver.h"
}

class Published : public resolver
{
  public:
    Published() : resolver{look_up, send_ahead}
    {
    }
    /* data: an address, a name or a text. */
    void add(const std::string &name, dns_type type, const std::string &data)
    {
        names_[key(name)].push_back({type, encode(type, data)});
    }
    /* Questions that find no record of the name time out. */
    void silence(const std::string &name)
    {
        silent_.insert(key(name));
    }

    std::set<std::string> asked; /* names, whether sent ahead or not */
    unsigned round_trips = 0;    /* that a cold cache would have waited for, one after the other */

  private:
    struct Record {
        dns_type type;
        std::string data;
    };

    static std::string key(std::string name)
    {
        for (char &c : name) {
            c = char(ascii_lower(uint8_t(c)));
        }
        return name.substr(0, name.find_last_not_of('.') + 1);
    }
    static std::string be16(size_t v)
    {
        return {char(v >> 8), char(v)};
    }
    static std::string labels(const std::string &name)
    {
        std::string wire;
        for (size_t at = 0; at < name.size(); at = wire.size()) {
            std::string label = name.substr(at, name.find('.', at) - at);
            wire += char(label.size()) + label;
        }
        return wire + '\0';
    }
    static std::string encode(dns_type type, const std::string &data)
    {
        std::string wire;
        if (type == DNS_A || type == DNS_AAAA) {
            wire.resize(type == DNS_A ? 4 : 16);
            inet_pton(type == DNS_A ? AF_INET : AF_INET6, data.c_str(), wire.data());
        } else if (type == DNS_TXT) {
            for (size_t at = 0; at <= data.size(); at += 255) {
                wire += char(data.substr(at, 255).size()) + data.substr(at, 255);
            }
        } else {
            wire = type == DNS_CNAME ? key(data) : (type == DNS_MX ? be16(10) : "") + labels(key(data));
        }
        return wire;
    }
    static std::string resource(const std::string &name, dns_type type, const std::string &data)
    {
        return labels(name) + be16(type) + be16(1) + be16(0) + be16(300) + be16(data.size()) + data;
    }

    err answer(const std::string &question, dns_type type, arena *memory, dns_answer *out)
    {
        std::string name = key(question), records;
        size_t n = 0;
        for (; n < 20 && names_.count(name) > 0 && names_[name][0].type == DNS_CNAME; n++) {
            records += resource(name, DNS_CNAME, labels(names_[name][0].data));
            name = names_[name][0].data;
        }
        bool exists = names_.count(name) > 0;
        for (size_t i = 0; exists && i < names_[name].size(); i++) {
            if (names_[name][i].type == type) {
                records += resource(name, type, names_[name][i].data);
                n++;
            }
        }
        if (n == 0 && silent_.count(name) > 0) {
            return ERR_TIMEOUT;
        }
        uint8_t query[DNS_QUERY_BYTES_MAX];
        size_t options_at = dns_packet_query(0, question.c_str(), type, query) - 11;
        std::string packet = be16(0) + be16(exists ? 0x8180 : 0x8183) + be16(1) + be16(n) + be16(0) + be16(0) +
                             std::string(query + 12, query + options_at) + records;
        return dns_packet_parse(slice_make(packet.data(), packet.size()), type, memory, out);
    }

    static void send_ahead(resolver *a, const char *name, dns_type type)
    {
        Published *p = static_cast<Published *>(a);
        if (dns_name_askable(slice_str(name), type)) {
            p->asked.insert(key(name));
            p->sent_in_.insert({key(name) + be16(type), p->round_trips});
        }
    }
    static err look_up(resolver *a, const char *name, dns_type type, arena *memory, dns_answer *out)
    {
        Published *p = static_cast<Published *>(a);
        if (!dns_name_askable(slice_str(name), type)) {
            return ERR_INVAL;
        }
        send_ahead(a, name, type);
        p->round_trips += p->sent_in_[key(name) + be16(type)] == p->round_trips;
        return p->answer(name, type, memory, out);
    }

    std::map<std::string, std::vector<Record>> names_;
    std::set<std::string> silent_;
    std::map<std::string, unsigned> sent_in_;
};
